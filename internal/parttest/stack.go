package parttest

import (
	"path"
	"regexp"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
)

// Call is a function on a stack, and the line that it is at.
type Call struct {
	Function string // with the path of its package
	File     string // as the compiler knows it, with slashes
	Line     int
}

// call matches the two lines of a call in a stack. The path of a file can have spaces.
var call = Pattern(`(?m)^(\S+)\([^()\n]*\)\n\t(.+\.go):(\d+)`)

// Calls returns the calls in the stack of a goroutine, the innermost first. It leaves out the calls in
// Go's standard library and in the modules that the program depends on.
func Calls(stack string) (calls []Call) {
	for _, m := range call().FindAllStringSubmatch(stack, -1) {
		if !inLibrary(m[2]) {
			line, _ := strconv.Atoi(m[3]) // the pattern has only digits
			calls = append(calls, Call{m[1], m[2], line})
		}
	}
	return calls
}

// downloaded matches the folder of a module in Go's module cache, such as testify@v1.11.1.
var downloaded = Pattern(`@v\d+\.\d+\.\d+[^/]*/`)

// inLibrary reports whether a file of this program belongs to Go or to a downloaded module.
func inLibrary(file string) bool { return downloaded().MatchString(file) || inStandardLibrary(file) }

func inStandardLibrary(file string) bool {
	// Go's sources are two levels above the file of runtime.Callers, which is GOROOT/src/runtime/extern.go.
	var pc [1]uintptr
	runtime.Callers(0, pc[:])
	frame, _ := runtime.CallersFrames(pc[:]).Next()
	if sources := path.Dir(path.Dir(frame.File)); sources != "." {
		return strings.HasPrefix(file, sources+"/")
	}
	// The program was built with -trimpath, so a file's path begins with that of its package, as in
	// net/http/server.go. Among the libraries, only Go's have no dot in the first element. But the main
	// module can lack a dot, too.
	if info, ok := debug.ReadBuildInfo(); ok && strings.HasPrefix(file, info.Main.Path+"/") {
		return false
	}
	first, _, _ := strings.Cut(file, "/")
	return first != "" && !strings.Contains(first, ".")
}

// header matches the first line of a stack, as in "goroutine 7 [sleep (durable), synctest bubble 3]:". The
// goroutine's labels follow the brackets, and can hold any text.
var header = Pattern(`^goroutine [^[]*\[(.*?)\]`)

// Header returns the state of a goroutine, such as "sleep", and the number of its synctest bubble.
// A result is "" if the stack does not have it.
func Header(stack string) (state, bubble string) {
	m := header().FindStringSubmatch(stack)
	if m == nil {
		return "", ""
	}
	state, _, _ = strings.Cut(m[1], ",")
	state, _, _ = strings.Cut(state, " (")
	_, bubble, _ = strings.Cut(m[1], "synctest bubble ")
	return state, bubble
}

// Line returns the innermost call in the stack of a goroutine that is neither in a library nor an
// assertion, as in "election.go:42, in startElection". If the goroutine panics, Line begins at the
// panic. It returns "" if there is no such call.
func Line(stack string) string {
	// A library can recover a panic and start another one. The last "panic(" is the first of them.
	for _, c := range Calls(stack[max(strings.LastIndex(stack, "\npanic("), 0):]) {
		function := strings.ReplaceAll(WithoutClosures(c.Function), "[...]", "") // these dots stand for type arguments
		if name := function[strings.LastIndex(function, ".")+1:]; name != "assertf" {
			return path.Base(c.File) + ":" + strconv.Itoa(c.Line) + ", in " + name
		}
	}
	return ""
}

// Pattern returns a function that compiles a regular expression when it is first called. A check starts a lab's
// program hundreds of times, and the patterns that explain a failure are rarely needed.
func Pattern(expression string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
}

// closure matches the suffix that Go gives to the name of a function literal or a range-over-func body.
var closure = Pattern(`(\.(func|deferwrap|gowrap)\d+|-range\d+)(\.\d+)*`)

// WithoutClosures replaces names such as "apply.func1" with that of the enclosing function, which a reader can
// find in the source.
func WithoutClosures(names string) string { return closure().ReplaceAllString(names, "") }
