package job

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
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
	lockGroup := map[int]int{} // for each nested raftkv lock and its descendants: the process group of that raftkv
	for _, p := range processTree(d.foreign) {
		inner, below := lockGroup[p.PPID]
		if below {
			lockGroup[p.PID] = inner
		} else if isLockCommand(p) {
			lockGroup[p.PID] = p.PGRP
		}
		if p.Session == session && p.PGRP != group {
			found = append(found, descendant{pid: p.PID, started: p.Starttime, suspended: p.State == "T", nested: below && p.PGRP != inner})
		}
	}
	return found
}

// isLockCommand reports whether a process runs raftkv lock: from the same file as this process, or from
// another program with the name raftkv.
func isLockCommand(stat procfs.ProcStat) bool {
	p, err := procfs.NewProc(stat.PID)
	if err != nil {
		return false
	}
	program, _ := p.Executable()                        // after an error it is empty, and matches nothing
	program = strings.TrimSuffix(program, " (deleted)") // an upgrade has replaced the file
	if own, err := os.Executable(); err != nil || program != own && filepath.Base(program) != "raftkv" {
		return false
	}
	args, err := p.CmdLine()
	return err == nil && slices.Contains(args, "lock")
}

// detached returns the value for [Ending.Detached].
func (d descendants) detached() (names []string) {
	session, err := unix.Getsid(0)
	if err != nil || !d.visible() {
		return nil
	}
	for _, p := range processTree(d.foreign) {
		if p.Session != session && p.State != "Z" {
			names = append(names, fmt.Sprintf("%d (%s)", p.PID, p.Comm))
		}
	}
	return names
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
