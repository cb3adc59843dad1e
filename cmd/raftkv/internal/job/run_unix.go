//go:build unix

package job

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"syscall"
	"time"
)

// jobPoll is how often raftkv checks whether any process of the job still runs.
const jobPoll = 20 * time.Millisecond

// killPolls is how many polls a process gets to end after SIGKILL. A process that still exists after that
// belongs to another user, or hangs in the kernel.
const killPolls = int(time.Second / jobPoll)

// job is the command of raftkv lock and all that it starts: the command's process group, and the
// descendants in other groups that the system lets raftkv find.
type job struct {
	Options
	group      int  // the ID of the command's process group, and also of the command's process
	groupEnded bool // once true, the group must get no signal, because the system can reuse its number
	others     descendants
	terminal   tty

	pauses, continued, children chan os.Signal // signals that raftkv itself receives

	ended  bool               // the command has ended
	status syscall.WaitStatus // of the command, once it has ended
	killAt time.Time          // zero until the job is asked to stop
}

// descendant is one process of the job.
type descendant struct {
	pid       int
	started   uint64 // distinguishes the process from a later process with the same ID
	suspended bool
	nested    bool // the process also belongs to the job of another raftkv lock, which this job has started
}

func (d descendant) is(other descendant) bool {
	return d.pid == other.pid && d.started == other.started
}

// Run runs child until its whole job has ended. The context interrupt ends when raftkv is told to
// stop, and the context held ends when the lock may be lost. In both cases Run asks the job to stop,
// and later kills it.
//
// Run reaps every child of this process, so no other code in the process may wait for a child.
func Run(interrupt, held context.Context, child *exec.Cmd, s Options) (Ending, error) {
	// dieWithParent asks Linux to kill the child when its parent ends. For Linux, the parent is the thread
	// that started the child, not the whole process. So this goroutine must keep its thread alive.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	j := &job{
		Options: s, terminal: openTTY(),
		pauses: make(chan os.Signal, 1), continued: make(chan os.Signal, 1), children: make(chan os.Signal, 1),
	}
	defer j.terminal.close()
	fatal := make(chan os.Signal, 1)
	catch(fatal, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGABRT, syscall.SIGILL, syscall.SIGTRAP,
		syscall.SIGSYS, syscall.SIGSEGV, syscall.SIGBUS, syscall.SIGFPE)
	catch(j.pauses, syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU)
	signal.Notify(j.continued, syscall.SIGCONT)
	signal.Notify(j.children, syscall.SIGCHLD)
	defer signal.Stop(j.children)
	defer signal.Stop(fatal)
	defer signal.Stop(j.pauses)
	defer signal.Stop(j.continued)

	child.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if j.terminal.isFor(child) {
		child.SysProcAttr.Foreground, child.SysProcAttr.Ctty = true, int(j.terminal)
	}
	dieWithParent(child.SysProcAttr)
	j.others = adoptDescendants()
	child.WaitDelay = time.Second
	if err := child.Start(); err != nil {
		if child.SysProcAttr.Foreground { // the child takes the terminal before it tries to run the command
			j.giveTerminal(syscall.Getpgrp())
		}
		return Ending{}, err
	}
	j.group = child.Process.Pid
	survived := j.follow(interrupt.Done(), held.Done(), fatal)
	_ = child.Wait() // follow has collected the status; this call only ends the copying of the streams
	end := Ending{Code: j.status.ExitStatus(), Text: fmt.Sprint("exit status ", j.status.ExitStatus()), Survived: survived}
	end.Detached = j.others.detached()
	if j.status.Signaled() {
		end.Code, end.Text = 128+int(j.status.Signal()), "signal: "+j.status.Signal().String()
	}
	if j.stopping() {
		end.Stopped = "the command's process group"
		if j.others.visible() {
			end.Stopped = "the job"
		}
	}
	return end, nil
}

// catch is like signal.Notify, but skips the signals that the process ignores, such as SIGHUP under nohup.
func catch(c chan<- os.Signal, signals ...os.Signal) {
	for _, s := range signals {
		if !signal.Ignored(s) {
			signal.Notify(c, s)
		}
	}
}

// follow handles signals and the loss of the lock until the job has ended. It reports whether a process
// has survived SIGKILL. It waits for the command in any case, but not for other processes that survive
// SIGKILL.
func (j *job) follow(interrupted, lost <-chan struct{}, fatal <-chan os.Signal) (survived bool) {
	poll := time.NewTicker(jobPoll)
	defer poll.Stop()
	var note <-chan time.Time
	kills := 0
	for !j.ended || kills <= killPolls && j.runs() {
		select {
		case <-j.children:
			if j.reap() {
				note = time.After(time.Second)
			}
		case <-note:
			if !j.stopping() {
				j.Warn(fmt.Sprint("the command has ended; keeping the lock for the rest of its process group ", j.group))
			}
		case s := <-j.pauses:
			j.pause(s)
		case <-fatal:
			j.stop(j.AfterSignal)
		case <-interrupted:
			interrupted = nil
			j.stop(j.AfterSignal)
		case <-lost:
			lost = nil
			j.stop(j.AfterLoss)
		case <-poll.C:
			if j.stopping() && time.Now().After(j.killAt) {
				j.signal(syscall.SIGKILL)
				kills++
			}
		}
	}
	return kills > killPolls
}

// reap collects the exit status of every child that has ended, and reports whether the command was among
// them. It collects adopted orphans too, because a zombie would look alive to a script that waits for it
// to end. reap also notices when the command is suspended, which [exec.Cmd.Wait] does not report.
func (j *job) reap() (commandEnded bool) {
	for {
		var status syscall.WaitStatus
		pid, _ := syscall.Wait4(-1, &status, syscall.WNOHANG|syscall.WUNTRACED, nil) // fails if there is no child
		switch {
		case pid <= 0:
			return commandEnded
		case pid != j.group || j.ended: // an orphan
		case !status.Exited() && !status.Signaled(): // on macOS and the BSDs, Stopped is false for SIGSTOP
			j.commandStopped(status.StopSignal())
		default:
			commandEnded, j.ended, j.status = true, true, status
			hadTerminal := j.takeTerminal()
			if status.Signaled() {
				j.Keyboard.wentToJob = hadTerminal && status.Signal() == syscall.SIGINT
				j.stop(j.AfterSignal)
			}
		}
	}
}

// runs reports whether a process is left that raftkv has to wait for.
func (j *job) runs() bool {
	j.signalGroup(0)
	return !j.groupEnded || j.stopping() && len(j.others.outside(j.group)) > 0
}

func (j *job) signalGroup(s syscall.Signal) {
	if !j.groupEnded {
		j.groupEnded = errors.Is(syscall.Kill(-j.group, s), syscall.ESRCH)
	}
}

// signal sends s to the whole job.
func (j *job) signal(s syscall.Signal) { j.signalExcept(s, func(descendant) bool { return false }) }

// signalExcept sends s to the command's process group, and to the other processes that are not spared. It
// lists the processes first, so that SIGTERM does not reach the programs that the job starts in order to
// clean up.
func (j *job) signalExcept(s syscall.Signal, spared func(descendant) bool) {
	others := slices.DeleteFunc(j.others.outside(j.group), spared)
	j.signalGroup(s)
	for _, p := range others {
		p.signal(s)
	}
}

// freeze suspends the whole job. A process can start a child just before it is suspended, so freeze
// repeats until it finds no new process. The number of rounds is limited because a process that raftkv is
// not allowed to signal could start children for ever.
func (j *job) freeze() {
	j.signalGroup(syscall.SIGSTOP)
	var frozen []descendant
	for range 10 {
		found := j.others.outside(j.group)
		if slices.EqualFunc(found, frozen, descendant.is) {
			return
		}
		for _, p := range found {
			p.signal(syscall.SIGSTOP)
		}
		frozen = found
	}
}

func (j *job) stopping() bool { return !j.killAt.IsZero() }

// stop sends SIGTERM to the job, unless an earlier call has done so, and schedules SIGKILL for the end of
// the grace period. An earlier deadline stays in force.
func (j *job) stop(grace time.Duration) {
	at := time.Now().Add(grace)
	if !j.stopping() {
		// A nested raftkv lock passes SIGTERM on to its job. A second SIGTERM would end that job's cleanup.
		j.signalExcept(syscall.SIGTERM, func(p descendant) bool { return p.nested })
		j.signal(syscall.SIGCONT)
	} else if j.killAt.Before(at) {
		return
	}
	j.killAt = at
}
