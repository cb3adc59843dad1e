// Package job runs the command of raftkv lock. A job is that command and the processes that it starts.
// The package stops or suspends the whole job when the lock requires it, and shares the terminal with
// the job as a shell does. Start reading at [Run] in run_unix.go.
//
// The job has the terminal while it is the terminal's foreground process group. If standard input and
// output are both the terminal, it has the terminal from the start, and otherwise from its first read.
// Ctrl-C then goes to the job alone, and if SIGINT ends the command, raftkv concludes that the user has
// pressed Ctrl-C. At other times Ctrl-C goes to raftkv, and the job gets SIGTERM. In both cases raftkv
// stops the rest of the job, frees the lock, and ends by SIGINT; see [CtrlC].
//
// This differs from flock of util-linux, whose lock is a file descriptor that each process of the job
// inherits. There a process that is left behind keeps the lock, and flock need not wait for it or stop it.
// Here only raftkv renews the lock, so raftkv must outlive every process that relies on the lock.
package job

import "time"

// Options are the settings of [Run].
type Options struct {
	AfterSignal, AfterLoss time.Duration // how long the job can clean up after SIGTERM, before it gets SIGKILL
	StillHeld              func() bool   // asks the cluster whether raftkv still holds the lock
	Warn                   func(text string)
	Keyboard               *CtrlC
}

// Ending says how a job has ended.
type Ending struct {
	Code int    // the command's exit code, as a shell would report it
	Text string // the same in words

	Stopped  string // what raftkv has stopped, such as "the job"; empty if the command ended by itself
	Survived bool   // a process was still there a second after SIGKILL

	// Detached names the descendants that still run in another Unix session, such as "4711 (sleep)".
	// They have got no signal, because they could be daemons. Only Linux can find them.
	Detached []string
}
