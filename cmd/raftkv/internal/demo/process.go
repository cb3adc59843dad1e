package demo

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"raftkv/internal/kv/setting"
)

// endTimeout is how long a child may take to stop: a little more than kvservice.Node's Stop.
const endTimeout = 7 * time.Second

// child is one server of the demo. It keeps its place while no process runs.
type child struct {
	id   int
	args []string // of raftkv serve
	log  string   // the file with its output

	process *exec.Cmd      // nil while none runs
	control io.WriteCloser // its standard input; the child stops when it is closed
	exited  chan struct{}  // closed when process has ended
	stderr  *errorLog      // of process
	paused  bool
}

// start runs the child. On another goroutine it calls ended when the process has ended, and report
// with each line that the child prints. If that returns false, the line goes to the log.
func (c *child) start(executable string, report func(line []byte) bool, ended func(c *child, process *exec.Cmd)) error {
	process := exec.Command(executable, c.args...)
	process.Env = setting.Without(os.Environ())
	c.stderr = &errorLog{path: c.log}
	process.Stderr = c.stderr
	process.SysProcAttr = childAttributes()
	control, err := process.StdinPipe()
	if err != nil {
		return err
	}
	output, err := process.StdoutPipe()
	if err != nil {
		return err
	}
	if err := process.Start(); err != nil {
		return err
	}
	c.process, c.control, c.paused = process, control, false
	exited := make(chan struct{})
	c.exited = exited
	go func() {
		for lines := bufio.NewScanner(output); lines.Scan(); {
			if !report(lines.Bytes()) {
				appendToLog(c.log, []byte(lines.Text()+"\n"))
			}
		}
		process.Wait()
		close(exited)
		ended(c, process)
	}()
	return nil
}

// appendToLog adds text to a log. If that fails, only the text is lost.
func appendToLog(path string, text []byte) {
	if log, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600); err == nil {
		log.Write(text)
		log.Close()
	}
}

// errorLog is the standard error of a process. It also keeps the last bytes in memory, because on a full
// disk the log cannot say why the process has ended.
type errorLog struct {
	path string
	tail []byte
}

func (l *errorLog) Write(b []byte) (int, error) {
	appendToLog(l.path, b)
	l.tail = append(l.tail[max(len(l.tail)-4096, 0):], b...)
	return len(b), nil
}

// lastLine returns the last line. The process must have ended.
func (l *errorLog) lastLine() string {
	lines := bytes.Split(bytes.TrimSpace(l.tail), []byte("\n"))
	return string(bytes.TrimPrefix(lines[len(lines)-1], []byte("raftkv: ")))
}

func (c *child) running() bool { return c.process != nil }

// order sends a command to the child. A stopped child gets the commands at its next start.
func (c *child) order(format string, args ...any) {
	if c.running() {
		fmt.Fprintf(c.control, format+"\n", args...)
	}
}

// kill ends the child like a crash, and waits for the end of the process.
func (c *child) kill() {
	c.process.Process.Kill()
	<-c.exited
}

// end lets the child stop by itself, but not for long.
func (c *child) end() {
	if !c.running() {
		return
	}
	if c.paused {
		c.process.Process.Kill() // a paused process cannot stop by itself
	}
	c.control.Close()
	select {
	case <-c.exited:
	case <-time.After(endTimeout):
		c.kill()
	}
}

// signal pauses the child or lets it continue. Windows cannot do that.
func (c *child) signal(pause bool) error {
	if !c.running() {
		return fmt.Errorf("server %d is down; try restart %[1]d", c.id)
	}
	if c.paused == pause {
		if pause {
			return fmt.Errorf("server %d is already paused; try resume %[1]d", c.id)
		}
		return fmt.Errorf("server %d is not paused", c.id)
	}
	if err := pauseProcess(c.process.Process, pause); err != nil {
		return err
	}
	c.paused = pause
	return nil
}

// demoFolder returns the folder for the servers' files, and a function that removes a temporary
// one.
func demoFolder(dir string) (path string, remove func() error, err error) {
	if dir == "" {
		path, err = os.MkdirTemp("", "raftkv-demo-")
		return path, func() error { return os.RemoveAll(path) }, err
	}
	path, err = filepath.Abs(dir)
	return path, func() error { return nil }, errors.Join(err, os.MkdirAll(path, 0o700))
}
