package main

import "syscall"

// dieWithParent makes the kernel kill the child if raftkv is killed, because then the lock expires.
func dieWithParent(attributes *syscall.SysProcAttr) { attributes.Pdeathsig = syscall.SIGKILL }
