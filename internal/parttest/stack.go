package parttest

import (
	"path"
	"regexp"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
)

// Call is a function on a stack, and the line that it is at.
type Call struct {
	Function string // with the path of its package
	File     string // as the compiler knows it, with slashes
	Line     int
}

// call matches the two lines of a call in a stack. The path of a file can have spaces.
var call = regexp.MustCompile(`(?m)^(\S+)\([^()\n]*\)\n\t(.+\.go):(\d+)`)

// Calls returns the calls in the stack of a goroutine, the innermost first. It leaves out the calls in
// Go's standard library and in the modules that the program depends on.
func Calls(stack string) (calls []Call) {
	for _, m := range call.FindAllStringSubmatch(stack, -1) {
		if !inLibrary(m[2]) {
			line, _ := strconv.Atoi(m[3]) // the pattern has only digits
			calls = append(calls, Call{m[1], m[2], line})
		}
	}
	return calls
}

// downloaded matches the folder of a module in Go's module cache, such as testify@v1.11.1.
var downloaded = regexp.MustCompile(`@v\d+\.\d+\.\d+[^/]*/`)

// inLibrary reports whether a file of this program belongs to Go or to a downloaded module.
func inLibrary(file string) bool {
	var pc [1]uintptr
	runtime.Callers(0, pc[:])
	frame, _ := runtime.CallersFrames(pc[:]).Next() // in the file runtime/extern.go
	if root := path.Dir(path.Dir(frame.File)); root != "." {
		return strings.HasPrefix(file, root+"/") || downloaded.MatchString(file)
	}
	// With -trimpath, the path of a file begins with that of its package. Go's packages have no dot in
	// their first element, but the main module need not have one either.
	first, _, _ := strings.Cut(file, "/")
	info, ok := debug.ReadBuildInfo()
	inMain := ok && strings.HasPrefix(file, info.Main.Path+"/")
	return !inMain && first != "" && !strings.Contains(first, ".") || downloaded.MatchString(file)
}

// Line returns the innermost call in the stack of a goroutine that is neither in a library nor an
// assertion, as in "election.go:42, in startElection". If the goroutine panics, Line begins at the
// panic. It returns "" if there is no such call.
func Line(stack string) string {
	// A library can recover a panic and start another one. The last "panic(" is the first of them.
	for _, c := range Calls(stack[max(strings.LastIndex(stack, "\npanic("), 0):]) {
		function := strings.ReplaceAll(c.Function, "[...]", "") // these dots stand for type arguments
		if name := function[strings.LastIndex(function, ".")+1:]; name != "assertf" {
			return path.Base(c.File) + ":" + strconv.Itoa(c.Line) + ", in " + name
		}
	}
	return ""
}
