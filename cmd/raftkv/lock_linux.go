package main

import (
	"os"
	"syscall"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// dieWithParent makes the kernel kill the child if raftkv is killed, because then the lock expires.
func dieWithParent(attributes *syscall.SysProcAttr) { attributes.Pdeathsig = syscall.SIGKILL }

// descendants finds the processes of the job in /proc. The job is the command of raftkv lock and the
// processes that it starts.
type descendants struct {
	// The set foreign has the process groups that do not belong to the job: raftkv's own group, and the
	// groups of children that raftkv has inherited from the shell, such as tee in `raftkv lock … > >(tee
	// log)`. The set is nil if there is no usable /proc.
	foreign map[int]bool
}

// adoptDescendants must be called before the command starts. It makes raftkv a subreaper: an orphaned
// process of the job becomes a child of raftkv, and so can still be found. Otherwise the orphan would go
// to init. In a container, init may never reap it, and then the job would seem to run for ever.
func adoptDescendants() descendants {
	_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) // if this fails, init adopts the orphans
	if self, err := procfs.Self(); err != nil || self.PID != os.Getpid() {
		return descendants{} // /proc is missing, or shows another PID namespace
	}
	foreign := map[int]bool{syscall.Getpgrp(): true}
	for _, p := range processTree(nil) {
		foreign[p.PGRP] = true
	}
	return descendants{foreign}
}

func (d descendants) visible() bool { return d.foreign != nil }

// outside lists the processes of the job that are not in the given process group. It leaves out a process
// that has started its own Unix session (setsid), because such a process is a daemon and not part of the
// job.
func (d descendants) outside(group int) (found []descendant) {
	session, err := unix.Getsid(0)
	if err != nil || !d.visible() {
		return nil
	}
	for _, p := range processTree(d.foreign) {
		if p.Session == session && p.PGRP != group {
			found = append(found, descendant{p.PID, p.Starttime})
		}
	}
	return found
}

// processTree lists the descendants of raftkv, parents first. It leaves out the processes in the
// skipped groups, with their descendants.
func processTree(skipped map[int]bool) []procfs.ProcStat {
	all, _ := procfs.AllProcs() // after an error, raftkv still reaches the process group
	children := map[int][]procfs.ProcStat{}
	for _, p := range all {
		if stat, err := p.Stat(); err == nil && p.PID != os.Getpid() && !skipped[stat.PGRP] {
			children[stat.PPID] = append(children[stat.PPID], stat)
		}
	}
	tree := children[os.Getpid()]
	for i := 0; i < len(tree); i++ {
		tree = append(tree, children[tree[i].PID]...)
	}
	return tree
}

// descendant is one process. Its start time distinguishes it from a later process with the same ID.
type descendant struct {
	pid     int
	started uint64
}

// signal sends s to the process, unless another process has got its ID. It opens a handle to the process
// before it checks the start time. Since Linux 5.3 the handle is a pidfd, so the signal cannot reach a
// process that gets the ID after the check.
func (d descendant) signal(s syscall.Signal) {
	handle, err := os.FindProcess(d.pid)
	if err != nil {
		return
	}
	defer func() { _ = handle.Release() }() // an error here loses no data
	p, err := procfs.NewProc(d.pid)
	if err != nil {
		return
	}
	if stat, err := p.Stat(); err == nil && stat.Starttime == d.started {
		_ = handle.Signal(s) // this fails if the process has ended or belongs to another user
	}
}
