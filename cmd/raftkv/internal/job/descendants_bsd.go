//go:build unix && !linux

package job

import "syscall"

// dieWithParent does nothing: these systems let the child run on if raftkv is killed.
func dieWithParent(*syscall.SysProcAttr) {}

// descendants finds no process on these systems, so the job is the command's process group.
type descendants struct{}

// adoptDescendants does nothing: on these systems, an orphaned process of the job becomes a child of init.
func adoptDescendants() descendants { return descendants{} }

func (descendants) visible() bool { return false }

func (descendants) outside(int) []descendant { return nil }

func (descendants) detached() []string { return nil }

func (descendant) signal(syscall.Signal) {}
