// Package initprints sends whatever a student's code prints during package initialisation to standard error.
// A lab's program replies to the checks on standard output, where such a print would be mistaken for a reply.
//
// Go initialises packages in the order of their import paths, as far as their own imports allow. This package
// imports only os, and its path sorts before those of the parts, so it comes before any part that uses fmt.
package initprints

import "os"

var stdout = os.Stdout

func init() { os.Stdout = os.Stderr }

// Done restores standard output. A lab's program must call it at the start of main.
func Done() { os.Stdout = stdout }
