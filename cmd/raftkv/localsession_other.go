//go:build !unix

package main

import "io/fs"

// ownedByUser always returns true, because these systems protect files with access control lists.
func ownedByUser(fs.FileInfo) bool { return true }
