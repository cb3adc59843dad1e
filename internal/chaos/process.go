package chaos

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"raftkv/api"
	"raftkv/internal/kv/setting"
	"raftkv/internal/userfile"
)

// server is one server of the cluster: its proxies, its files, and its process if one runs.
type server struct {
	id         int
	binary     string
	args       []string
	dir        string
	capMiB     int // of its memory; 0 for none
	raft, http *proxy
	crashed    func(error) // called when a process ends, if it has served and ended by itself, or has logged a panic or an accusation

	process  *exec.Cmd
	logStart int64 // where the lines of this process begin in the log, which a restart continues
	exited   chan struct{}
	// These are set before the run sends the signal, so that the end of the process is not taken for a crash.
	killed, terminated atomic.Bool
}

// startTimeout limits the start of a process.
const startTimeout = 20 * time.Second

// stopTimeout limits the stop of a process, which hands over leadership and finishes open
// requests.
const stopTimeout = 15 * time.Second

// start runs the process and waits until it serves.
func (s *server) start() error {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	log, err := os.OpenFile(filepath.Join(s.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close() // the process has its own
	if s.logStart, err = log.Seek(0, io.SeekEnd); err != nil {
		return err
	}
	process := exec.Command(s.binary, s.args...)
	if s.capMiB > 0 {
		capped := fmt.Sprintf(`ulimit -d %d && exec "$0" "$@"`, s.capMiB<<10)
		process = exec.Command("sh", append([]string{"-c", capped, s.binary}, s.args...)...)
	}
	process.Env = setting.Without(os.Environ())
	process.Stderr = log
	stdout, err := process.StdoutPipe()
	if err != nil {
		return err
	}
	if err := process.Start(); err != nil {
		return err
	}
	s.process, s.exited = process, make(chan struct{})
	s.killed.Store(false)
	s.terminated.Store(false)
	serving := make(chan string, 1)
	go func() {
		defer close(s.exited)
		served := false
		lines := bufio.NewScanner(stdout)
		for lines.Scan() {
			switch line := lines.Text(); {
			case strings.HasPrefix(line, "founding: "):
				// founding: server 1 at ADDR …: it serves as soon as the others reach it there
				s.raft.lead(strings.Fields(line)[4])
			case strings.HasPrefix(line, "serving: "):
				served = true
				serving <- line
			}
		}
		io.Copy(io.Discard, stdout)
		process.Wait()
		if served && !s.endedAsOrdered() {
			s.crashed(fmt.Errorf("server %d has crashed (%v): %s", s.id, process.ProcessState, s.fatalLine()))
		} else if line := recovered.FindString(s.logged()); line != "" {
			s.crashed(fmt.Errorf("server %d has recovered from a panic: %.400s", s.id, line))
		} else if line := accusation.FindString(s.logged()); line != "" {
			s.crashed(fmt.Errorf("server %d has refused a true data directory: %.400s", s.id, line))
		}
	}()
	select {
	case line := <-serving:
		// serving: server 1, clients at http://ADDR, servers at ADDR
		fields := strings.Fields(strings.NewReplacer(",", "", "http://", "").Replace(line))
		if len(fields) != 9 {
			return fmt.Errorf("server %d said %q where it should have said where it serves", s.id, line)
		}
		s.http.lead(fields[5])
		s.raft.lead(fields[8])
		return nil
	case <-s.exited:
		return fmt.Errorf("server %d ended at its start: %s", s.id, s.fatalLine())
	case <-time.After(startTimeout):
		return fmt.Errorf("server %d does not serve after %v: %s", s.id, startTimeout, s.fatalLine())
	}
}

// endedAsOrdered reports whether the run has ended the process. The exit code counts too, because a
// process can crash just before the kill reaches it. After SIGTERM, terminate checks the exit code.
func (s *server) endedAsOrdered() bool {
	return s.terminated.Load() || s.killed.Load() && s.process.ProcessState.ExitCode() == killedExitCode
}

var fatal = regexp.MustCompile(`(?m)^(fatal|panic|runtime|SIG[A-Z]+:).*`)

// fatalLine returns the line with which Go's runtime has explained the end of the process, or else the
// last line that the process has logged. The two differ, because Go prints all stacks after its explanation.
func (s *server) fatalLine() string {
	text := s.logged()
	return cmp.Or(fatal.FindString(text), text[strings.LastIndex(text, "\n")+1:])
}

// recovered matches what kvservice and net/http log when they survive a handler's panic.
var recovered = regexp.MustCompile(`(a request has failed because of a bug|http: panic serving).*`)

// accusation matches what a witness logs. No fault puts back a copy of a data directory.
var accusation = regexp.MustCompile(`.*(older|another) copy.*`)

// logged returns what the latest process has logged.
func (s *server) logged() string {
	log, _ := os.ReadFile(filepath.Join(s.dir, "log"))
	return strings.TrimSpace(string(log[min(s.logStart, int64(len(log))):]))
}

func (s *server) running() bool {
	if s.process == nil {
		return false
	}
	select {
	case <-s.exited:
		return false
	default:
		return true
	}
}

// kill ends the process at once and waits until it is gone.
func (s *server) kill() {
	if s.process == nil {
		return
	}
	s.killed.Store(true)
	s.process.Process.Kill()
	<-s.exited
}

func (s *server) pause() error { return stopProcess(s.process.Process) }

func (s *server) resume() error {
	if !s.running() {
		return nil
	}
	return continueProcess(s.process.Process)
}

// close ends the process and its proxies.
func (s *server) close() {
	s.kill()
	s.raft.close()
	s.http.close()
}

// terminate sends SIGTERM and waits until the process has stopped with exit code 0.
func (s *server) terminate() error {
	s.terminated.Store(true)
	if err := s.process.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-s.exited:
	case <-time.After(stopTimeout):
		return fmt.Errorf("server %d has not stopped %v after SIGTERM", s.id, stopTimeout)
	}
	if code := s.process.ProcessState.ExitCode(); code != 0 {
		return fmt.Errorf("server %d stopped with exit code %d after SIGTERM: %s", s.id, code, s.fatalLine())
	}
	return nil
}

// status asks the server directly, without the proxy.
func (s *server) status(ctx context.Context) (st api.StatusResponse, err error) {
	ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.http.target()+api.PathStatus, nil)
	if err != nil {
		return st, err
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return st, err
	}
	defer resp.Body.Close()
	return st, json.NewDecoder(resp.Body).Decode(&st)
}

// tearTail writes garbage after the last record of the log, like a write during a power cut. It
// does not damage earlier records: a synced record must survive (docs/formats.md).
func (s *server) tearTail(random *rand.Rand) error {
	segments, err := userfile.Glob(s.dir, "data/log-*")
	if err != nil || len(segments) == 0 {
		return errors.Join(err, fmt.Errorf("server %d has no log segments", s.id))
	}
	slices.Sort(segments)
	file, err := os.OpenFile(segments[len(segments)-1], os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	data, err := io.ReadAll(file)
	if err != nil {
		return err
	}
	end := len(data)
	for end > 0 && data[end-1] == 0 {
		end--
	}
	// A record ends at a multiple of 8, and its own last bytes may be zeros: 32
	// bytes on there is nothing of it any more.
	at := (end+7)/8*8 + 32
	garbage := make([]byte, 8+random.IntN(3000))
	for i := range garbage {
		garbage[i] = byte(random.Uint32())
	}
	if at+len(garbage) > len(data) {
		return nil // the segment is full to the end
	}
	_, err = file.WriteAt(garbage, int64(at))
	return err
}
