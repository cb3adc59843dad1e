package drive

import (
	"io"
	"log"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"runtime/debug"
	"time"
)

// The standard output and the standard error of the process are the same file, so that file also gets
// what the builtin println and the runtime write. Only one server runs at a time. So the journal only
// records the file's size each time before a server runs. From these sizes, package anyraft can tell
// which server has printed each line.

const (
	// OutputFile is the name of that file in the working directory. The parent process must create it,
	// and pass it as the standard output and the standard error.
	OutputFile = "raftlab-output.txt"

	// ExitFile has the stack of the goroutine that has called os.Exit, log.Fatal or the like.
	ExitFile = "raftlab-exit.txt"

	// OutputLimit is how many bytes at the end of the output are always kept. Older output can be
	// dropped.
	OutputLimit = 8 << 20
)

// Position is an offset in the output that the tested code has printed during the run of one seed.
type Position struct {
	Offset  int64 // bytes printed so far
	Dropped int64 // how many of those bytes have been removed from the beginning of OutputFile
}

// output keeps [OutputFile] small.
type output struct {
	file    *os.File // the standard error, even if the tested code assigns to os.Stderr
	dropped int64
	used    bool // a seed has begun

	// The server and the time of the latest event, if it is of the kind Printed.
	server *server
	at     time.Duration
}

// stderr is the original standard error. It is saved before the Raft's own package is initialised,
// which could assign to os.Stderr.
var stderr = os.Stderr

func openOutput() output {
	// The default prefix of package log would show the date of the fake clock, which differs
	// from server to server. The report puts the virtual time before each line.
	if log.Flags() == log.LstdFlags {
		log.SetFlags(0)
	}
	return output{file: stderr}
}

// clear removes the output of the previous seed. The first seed keeps what init functions have printed.
func (o *output) clear() {
	if o.used && o.position().Offset != math.MaxInt64 {
		o.replace(nil)
	}
	*o = output{file: o.file, used: true}
}

func (o *output) replace(text []byte) {
	must(o.file.Truncate(0))
	_, err := o.file.Seek(0, io.SeekStart)
	must(err)
	_, err = o.file.Write(text)
	must(err)
}

// position returns where the next output will begin. If the file has grown large, it first drops
// the older part. Otherwise the file could reach the size limit of the process, and the message of
// a later panic would be lost.
func (o *output) position() Position {
	size, err := o.file.Seek(0, io.SeekCurrent)
	if err != nil { // the tested code has closed its standard error, which is legal
		return Position{Offset: math.MaxInt64, Dropped: o.dropped}
	}
	offset := o.dropped + size
	if size > 4*OutputLimit {
		latest := make([]byte, OutputLimit)
		_, err := o.file.ReadAt(latest, size-OutputLimit)
		must(err)
		o.replace(latest)
		o.dropped = offset - OutputLimit
	}
	return Position{Offset: offset, Dropped: o.dropped}
}

// recordOutput records that the output from here on belongs to this server or clerk.
func (s *server) recordOutput() {
	j := s.c.journal
	if exitNoted { // the statement after NoteExit has not ended the process, so its stack is obsolete
		exitNoted = false
		must(os.Remove(exitFile))
	}
	o, dropped := &j.output, j.output.dropped
	at := o.position()
	if !j.Prints || o.server == s && o.at == s.c.now && at.Dropped == dropped {
		return
	}
	o.server, o.at = s, s.c.now
	e := Event{Kind: Printed, Server: s.id, Output: at}
	if s.clerk != nil {
		e.Clerk = s.clerk.letter
	}
	s.c.write(e)
}

var (
	exitFile, _ = filepath.Abs(ExitFile) // if this fails, reading the job's file fails too, and reports the error
	exitNoted   bool
)

// NoteExit writes the caller's stack to [ExitFile]. The copy of the tested code calls it before
// each statement that can end the process without a stack, such as log.Fatalf.
func NoteExit() {
	exitNoted = true
	must(os.WriteFile(exitFile, debug.Stack(), 0o600))
}

// newSlog returns the logger for a Raft that takes one. It prints all levels, and leaves out the
// time of the fake clock.
func newSlog() *slog.Logger {
	dropTime := func(groups []string, a slog.Attr) slog.Attr {
		if len(groups) == 0 && a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}
	return slog.New(slog.NewTextHandler(stderr, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: dropTime}))
}
