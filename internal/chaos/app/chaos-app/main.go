// Command chaos-app is a client process for package chaos; see package app. Its arguments are the
// addresses of the servers.
package main

import (
	"fmt"
	"os"

	"raftkv/internal/chaos/app"
)

func main() {
	if err := app.Serve(os.Args[1:], os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "chaos-app:", err)
		os.Exit(1)
	}
}
