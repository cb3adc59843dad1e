package raftwire

import "runtime/debug"

// LimitStack makes an infinite recursion end quickly in a stack overflow, which the checks can explain. With Go's default
// limit of 1 GB, a lab's program would run out of time or memory first. Correct code needs a few kilobytes.
func LimitStack() { debug.SetMaxStack(16 << 20) }
