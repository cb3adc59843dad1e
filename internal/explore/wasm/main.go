// Command wasm prints the run of a link as JSON. The static site runs it in the browser, and
// package viewer runs it with a bug or a student's files. With a student's files, the link is
// followed by the argument "inspect".
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"

	"raftkv/internal/explore"
)

func main() {
	time.AfterFunc(20*time.Second, func() {
		fmt.Fprintln(os.Stderr, explore.Stuck())
		os.Exit(1)
	})
	out := os.Stdout
	var run explore.Run
	if len(os.Args) == 3 && os.Args[2] == "inspect" {
		run = inspect(os.Args[1])
	} else {
		run = explore.Follow(strings.Join(os.Args[1:], "&"))
	}
	fmt.Fprintln(out) // a student's code can have printed half a line
	if json.NewEncoder(out).Encode(run) != nil {
		os.Exit(1)
	}
}

// mostLines is how many of the latest lines of each step are kept.
const mostLines = 50

// endOfStep is the line that follows the prints of each step.
const endOfStep = "\x00end of step"

// inspect runs a link with the standard output in a pipe.
func inspect(link string) explore.Run {
	r, w, err := os.Pipe()
	if err != nil {
		return explore.Run{Error: err.Error()}
	}
	os.Stdout = w
	steps := make(chan []string)
	go func() {
		var lines []string
		for in := bufio.NewReader(r); ; {
			line, _, _ := in.ReadLine() // the pipe is never closed; a long line comes in pieces
			if string(line) == endOfStep {
				steps <- lines
				lines = nil
			} else if len(line) > 0 {
				lines = append(lines[max(len(lines)+1-mostLines, 0):], string(line))
			}
		}
	}()
	return explore.Inspect(link, func() []string {
		fmt.Fprintln(w, "\n"+endOfStep)
		return <-steps
	})
}
