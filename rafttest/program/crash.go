package program

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"raftkv/internal/parttest"
)

// This file explains a crash from the message and the stacks that Go prints.

// panicStart matches a line up to the message of a panic or a fatal error, which can follow an unfinished line of the
// program's own. It skips indented lines, because that is how Go prints a second panic during the first.
var panicStart = parttest.Pattern(`(?m)^(?:[^\t\n].*?)??(?:panic|fatal error): `)

// lastPanic returns the message with which a program has crashed, followed by its stacks. It takes the last such
// message, because the program's own prints can look the same.
func lastPanic(printed string) (dump string, found bool) {
	beforeStacks := printed[:max(strings.LastIndex(printed, "\ngoroutine "), 0)]
	if starts := panicStart().FindAllStringIndex(beforeStacks, -1); starts != nil {
		return printed[starts[len(starts)-1][1]:], true
	}
	_, dump, found = strings.Cut(printed, "panic: ")
	return dump, found
}

// describePanic returns a panic's message and place, and explains the message if a student may need that.
func describePanic(dump string) string {
	message, stack, _ := strings.Cut(dump, "\n")
	text := shorten(message) + place(stack, strings.HasPrefix(message, "runtime error"))
	if explanation := explainPanic(message, stack); explanation != "" {
		text += ". " + explanation
	}
	return text
}

// explainPanic returns "" for a message that speaks for itself.
func explainPanic(message, stack string) string {
	switch message {
	case "assignment to entry in nil map":
		return "Was the map never created with make, or has it been set to nil since?"
	case "runtime error: invalid memory address or nil pointer dereference":
		return "If that line is not yours, has one of your functions returned or stored nil?"
	case "sync: unlock of unlocked mutex":
		return "Has a function released its caller's lock, is Unlock both called and deferred, or is a Lock missing?"
	}
	return outsideTheLog(message, stack)
}

var (
	// logAccess matches the two methods with which parts 6 to 8 turn a log index into a position in a slice.
	logAccess = parttest.Pattern(`\nraftkv/part\d[^./]*\.log\.(at|from)\(`)

	// outOfRange matches the position and the slice's length, in Go's messages about s[i] and s[i:].
	outOfRange = parttest.Pattern(`out of range \[(-?\d+)(?:\] with length |:)(\d+)`)
)

// outsideTheLog explains a read outside a log that begins at log.base, where the number in Go's message is easily
// mistaken for a log index. It returns "" for any other panic.
func outsideTheLog(message, stack string) string {
	numbers := outOfRange().FindStringSubmatch(parttest.Signed(message))
	if numbers == nil || !logAccess().MatchString(stack) {
		return ""
	}
	position, _ := strconv.Atoi(numbers[1]) // the pattern matches only numbers
	length, _ := strconv.Atoi(numbers[2])
	switch {
	case length == 0:
		return "log.entries is empty, but it must always begin with the placeholder for index log.base"
	case position < 0:
		return fmt.Sprintf("It reads entry log.base-%d, but the log begins at log.base, which is the snapshot's last index "+
			"(or 0 without a snapshot)", -position)
	}
	return fmt.Sprintf("It reads entry log.lastIndex()+%d, which is past the end of the log", position-(length-1))
}

// repeatedPlace returns the first place that occurs twice in a stack that Go prints.
func repeatedPlace(stack string) string {
	seen := map[string]bool{}
	for _, call := range goLine().FindAllStringSubmatch(stack, -1) {
		if seen[call[2]] {
			return " (" + call[2] + ")"
		}
		seen[call[2]] = true
	}
	return ""
}

// failure matches what Go prints if an adapter has panicked with a [rafttest.Failure] or a [parttest.Harm].
var failure = parttest.Pattern(`^(rafttest\.Failure|parttest\.Harm)\("(.*)"\)`)

// place returns where a stack that Go prints leaves the runtime, and on request the two callers.
// An index that is out of range, for example, often comes from a caller. In a lab, place skips
// every library that the student's code has called.
func place(stack string, withCallers bool) string {
	stack = parttest.WithoutClosures(stack[max(strings.Index(stack, "\nraftkv/part"), 0):])
	calls := slices.DeleteFunc(goLine().FindAllStringSubmatch(stack, -1), func(call []string) bool {
		return runtimeFile().MatchString(call[0])
	})
	if len(calls) > 1 && calls[0][1] == "assertf" { // every assertion panics on the same line
		calls, withCallers = calls[1:], true
	}
	if len(calls) == 0 {
		return ""
	}
	var text strings.Builder
	text.WriteString(calls[0][2])
	if withCallers && calls[0][1] != "" {
		text.WriteString(", in " + calls[0][1])
	}
	for _, call := range calls[1:min(len(calls), 3)] {
		if harnessFile().MatchString(call[0]) {
			break
		}
		if withCallers && call[1] != "" {
			text.WriteString(", called by " + call[1])
		}
	}
	return " (" + text.String() + ")"
}

// runtimeFile matches the files in which Go itself detects a mistake.
var runtimeFile = parttest.Pattern(`/src/(internal/)?(runtime|sync)/`)

// harnessFile matches the files that run a lab's code, whose functions mean nothing to a student.
var harnessFile = parttest.Pattern(`/(rafttest/part\d|internal/labs)/`)

// goLine matches a call in a stack that Go prints: the function, if it has a plain name, and the place.
var goLine = parttest.Pattern(`(?:\.([\pL\w]+)\([^()\n]*\))?\n\t.*?([^/\n]+/[^/\n]+\.go:\d+)`)

// outOfMemory matches what programs in Go and Python print if they get no more memory. The
// last one comes from Go's garbage collector.
var outOfMemory = parttest.Pattern(`out of memory|cannot allocate memory|MemoryError|SIGSEGV: segmentation violation\nPC=`)
