// Command wasm prints the run of a link as JSON. The static site runs it in the browser, and
// package viewer runs it with a bug or a student's files.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"

	"raftkv/internal/explore"
)

func main() {
	time.AfterFunc(20*time.Second, func() {
		fmt.Fprintln(os.Stderr, "the run has not ended after 20 s; look for a loop without an end")
		os.Exit(1)
	})
	run := explore.Follow(strings.Join(os.Args[1:], "&"))
	fmt.Println() // a student's code can have printed half a line
	if json.NewEncoder(os.Stdout).Encode(run) != nil {
		os.Exit(1)
	}
}
