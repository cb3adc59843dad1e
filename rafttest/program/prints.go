package program

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"raftkv/internal/parttest"
)

// What a process prints while it handles one event is kept up to these limits.
const (
	mostPrintedLines = 50      // how many of the latest lines are kept
	mostPrintedBytes = 2 << 10 // how many bytes at the beginning of each line are kept
)

// printed is what a process has printed while it handled one event.
type printed struct {
	node  *Node // nil if the process is not a server
	lines []string
}

// Prints returns the lines that the processes have written to their standard error since the last
// call. Each line begins with the server and the current virtual time, if these are known. So call it
// after each step. It returns nothing unless KeepPrints is set.
func (p *Program) Prints() (lines []string) {
	for _, some := range p.prints {
		prefix := "  your code prints | "
		if n := some.node; n != nil {
			prefix = fmt.Sprintf("  server %d prints | ", n.id)
			if n.now != nil {
				prefix = fmt.Sprintf("%7.3f s  %s", n.now().Seconds(), prefix)
			}
		}
		for _, line := range some.lines {
			lines = append(lines, prefix+line)
		}
	}
	p.prints = nil
	return lines
}

// printPipe is the standard error of a process whose prints are kept.
//
// The answer to an event comes through another pipe, and can be read before the lines that were
// printed ahead of it. So after each answer, the test's own process writes a marker into the
// printPipe. All lines since the previous marker belong to that event.
type printPipe struct {
	w      *os.File
	marker string
	lines  chan []string // gets the lines before each marker
}

// newPrintPipe returns a pipe that also copies all lines to raw.
func newPrintPipe(raw io.Writer) (*printPipe, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	p := &printPipe{w: w, marker: rand.Text() + "\n", lines: make(chan []string, 1)}
	go p.read(r, raw)
	return p, nil
}

// goCrash matches the line with which Go begins to print its stacks.
var goCrash = parttest.Pattern(`^(goroutine .*\[running\]:$|fatal error: all goroutines|runtime: goroutine stack exceeds)`)

func (p *printPipe) read(r *os.File, raw io.Writer) {
	defer close(p.lines)
	defer r.Close()
	in := bufio.NewReaderSize(r, mostPrintedBytes)
	var lines []string
	leftOut, inLongLine, inPanic := 0, false, false
	for {
		line, more, err := in.ReadLine()
		switch {
		case err != nil:
			return
		case string(line) == p.marker[:len(p.marker)-1]:
			if leftOut > 0 {
				lines = slices.Insert(lines, 0, fmt.Sprintf("(%d earlier lines of this step are left out)", leftOut))
			}
			p.lines <- lines
			lines, leftOut, inPanic = nil, 0, false
			continue
		case len(line) == 0 && !inLongLine:
			continue
		}
		_, _ = raw.Write(line) // raw is a buffer in memory, so a write cannot fail
		if !more {
			_, _ = io.WriteString(raw, "\n")
		}
		// The failure says where a Go program has panicked or is stuck, so the stack is not repeated.
		inPanic = inPanic || goCrash().Match(line)
		if !inLongLine && !inPanic && !bytes.HasPrefix(line, []byte("panic: ")) {
			text := strings.ToValidUTF8(string(line), "?")
			if more {
				text += "…"
			}
			if lines = append(lines, text); len(lines) > mostPrintedLines {
				lines, leftOut = lines[1:], leftOut+1
			}
		}
		inLongLine = more
	}
}

// collectPrints stores the lines that the process has printed so far, for [Program.Prints].
func (p *Process) collectPrints() {
	if p.pipe == nil {
		return
	}
	if _, err := p.pipe.w.WriteString("\n" + p.pipe.marker); err != nil {
		return // the process was stopped, and its pipe is closed
	}
	if lines := <-p.pipe.lines; len(lines) > 0 {
		p.program.prints = append(p.program.prints, printed{p.node, lines})
	}
}

// closePrints must be called when the process has ended.
func (p *Process) closePrints() {
	if p.pipe != nil {
		p.collectPrints()
		p.pipe.w.Close()
	}
}
