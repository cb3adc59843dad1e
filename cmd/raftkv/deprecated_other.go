//go:build !unix

package main

import "io/fs"

// ownedByUser trusts the access lists of the system.
func ownedByUser(fs.FileInfo) bool { return true }
