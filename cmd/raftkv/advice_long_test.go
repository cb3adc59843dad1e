//go:build long && unix

package main

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/kvservice/store"
	"raftkv/raft/storage"
)

// advised returns the command in a refusal that begins with these words, with FILE and DIR filled in.
func advised(t *testing.T, refusal, words, file, dir string) []string {
	t.Helper()
	m := regexp.MustCompile("`raftkv (" + words + "[^`]*)`").FindStringSubmatch(refusal)
	require.NotNil(t, m, refusal)
	return strings.Fields(strings.NewReplacer("FILE", file, "DIR", dir).Replace(m[1]))
}

// refusal runs a command that must be refused with these texts, and returns the line. A section of the manual
// that the line names must exist.
func (f *fleet) refusal(args []string, texts ...string) string {
	f.t.Helper()
	f.launch(0, args)
	p := f.running[0]
	f.eventually("the command ends", func() bool {
		select {
		case <-p.exited:
			return true
		default:
			return false
		}
	})
	line := p.output.String()
	require.Equal(f.t, 1, p.cmd.ProcessState.ExitCode(), line)
	for _, text := range texts {
		require.Contains(f.t, line, text)
	}
	for _, m := range regexp.MustCompile(`(docs/\w+\.md)#([a-z-]+)`).FindAllStringSubmatch(line, -1) {
		page, err := os.ReadFile("../../" + m[1])
		require.NoError(f.t, err)
		require.Contains(f.t, strings.ToLower(string(page)), "# "+strings.ReplaceAll(m[2], "-", " ")+"\n")
	}
	return line
}

func (f *fleet) restoreArgs(file, dir string) []string {
	return []string{"snapshot", "restore", file, "--data", dir, "--id", "1", "--raft", f.raft(1)}
}

func (f *fleet) write(name string, content []byte) {
	require.NoError(f.t, os.WriteFile(f.path(name), content, 0o600))
}

func (f *fleet) read(name string) []byte {
	content, err := os.ReadFile(f.path(name))
	require.NoError(f.t, err)
	return content
}

// newestSnapshot returns the path of a server's newest snapshot within the shell's folder.
func (f *fleet) newestSnapshot(dir string) string {
	names, _ := fs.Glob(os.DirFS(f.dir), dir+"/snapshot-0*")
	require.NotEmpty(f.t, names)
	return names[len(names)-1]
}

func TestSystemLostDataWithAMajorityByTheAdvice(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3)
	f.begin(3)
	f.must("put", "paid", "yes")
	f.awaitConnections()
	f.kill(2)
	require.NoError(t, os.Truncate(f.path("node-2/log-0000000001"), 8192))
	line := f.refusal(f.serveArgs(2), "cut short", "do not move", "--join on a new directory")
	f.refusal(f.serveArgs(2, "--data", "new"), "--cluster is required", "add neither", lostDataRunbook)
	f.refusal(f.serveArgs(2, "--data", "new", "--cluster", f.members(3)), "member remove 2", lostDataRunbook)
	f.refusal(f.serveArgs(2, "--data", "new", "--join", f.http(1), "--join-wait", "20s"), "new has no data", "member remove 2")
	require.NoError(t, os.Remove(f.path("node-2/identity")))
	f.refusal(f.serveArgs(2, "--cluster", f.members(3)), "node-2 has data but no identity file", "member remove 2")
	f.refusal(f.serveArgs(2, "--join", f.http(1), "--join-wait", "20s"), "node-2 has data but no identity file", "member remove 2")

	f.knows(1, 3)
	f.must(advised(t, line, "member remove", "", "")...)
	f.start(2, "--data", "new", "--join", f.http(1), "--join-wait", "20s")
	f.must("member", "add", "2="+f.raft(2))
	f.knows(2)
	require.Equal(t, "yes\n", f.must("get", "paid"))
	f.kill(2)
	f.refusal(f.serveArgs(2, "--data", "new", "--cluster", f.members(3)), "has joined cluster", "omit --cluster")
}

// restore restores night.snap for a server whose disk is lost, and returns the warning.
func (f *fleet) restore(id int) string {
	f.t.Helper()
	f.wipe(id)
	got := f.run("snapshot", "restore", "night.snap", "--data", fmt.Sprint("node-", id), "--id", strconv.Itoa(id), "--raft", f.raft(id))
	require.Zero(f.t, got.code, got.stderr)
	require.Contains(f.t, got.stderr, "a restore creates a separate cluster")
	return got.stderr
}

// joinEmpty starts a server on an empty directory, and adds it to the cluster of the server at.
func (f *fleet) joinEmpty(id, at int) {
	f.t.Helper()
	f.wipe(id)
	f.start(id, "--join", f.http(at), "--join-wait", "20s")
	f.must("member", "add", fmt.Sprintf("%d=%s", id, f.raft(id)))
}

func TestSystemMistakenRestoresByTheAdvice(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3)
	f.begin(3)
	f.must("put", "k", "old")
	f.must("snapshot", "save", "night.snap")
	f.must("put", "k", "new")
	requireOneCluster := func(value string) {
		f.knows(1, 2, 3)
		f.eventually("all have the same state", func() bool { return strings.HasPrefix(f.run("check").stdout, "OK: servers 1, 2, 3 ") })
		require.Equal(t, value+"\n", f.must("get", "k"))
	}

	// The operator restores the backup on the one server that has lost its disk.
	f.kill(1)
	warning := f.restore(1)
	line := f.refusal(f.serveArgs(1, "--cluster", f.members(3)), "separate cluster", "do not use this directory", "--join on an empty directory")
	require.NotContains(t, line, "omit")
	require.Equal(t, advised(t, warning, "member remove", "", ""), advised(t, line, "member remove", "", ""))
	f.knows(2, 3)
	f.must(advised(t, line, "member remove", "", "")...)
	f.joinEmpty(1, 2)
	requireOneCluster("new")

	// The operator restores the backup on all servers.
	f.kill(1, 2, 3)
	for id := 1; id <= 3; id++ {
		require.Contains(t, f.restore(id), "start a server on only one restored directory")
		f.refusal(f.serveArgs(id, "--cluster", f.members(3)), "stop all old servers", "start a server on only one restored directory")
	}
	f.refusal(f.serveArgs(2, "--data", "node-1"), "started with only server 1", "member remove 2")
	f.start(1)
	f.start(2, "--join", f.http(1))
	f.eventually("server 2 warns", func() bool { return strings.Contains(f.running[2].output.String(), "--join has no effect") })
	f.knows(1, 2)
	f.refusal([]string{"put", "k", "split"}, splitRunbook)
	f.kill(2)
	f.knows(1)
	f.joinEmpty(2, 1)
	f.joinEmpty(3, 1)
	requireOneCluster("old")
}

func TestSystemLostDataWithoutAMajorityByTheAdvice(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 1)
	f.begin(1)
	f.must("put", "paid", "yes")
	f.must("put", "last", "zero from here")
	f.must("snapshot", "take")
	f.kill(1)
	const log = "/log-0000000001"
	for dir, damage := range map[string]func(dir string){
		"cut-log":     func(dir string) { f.write(dir+log, f.read(dir + log)[:8192]) },
		"wrong-log":   func(dir string) { f.write(dir+log, append([]byte("junk"), f.read(dir + log)[4:]...)) },
		"no-log":      func(dir string) { require.NoError(t, os.Remove(f.path(dir+log))) },
		"no-peers":    func(dir string) { require.NoError(t, os.Remove(f.path(dir+"/peers"))) },
		"no-identity": func(dir string) { require.NoError(t, os.Remove(f.path(dir+"/identity"))) },
		"identity":    func(dir string) { f.write(dir+"/identity", []byte("junk")) },
		"lost-end": func(dir string) {
			b := f.read(dir + log)
			clear(b[bytes.Index(b, []byte("zero from here")):])
			f.write(dir+log, b)
			f.write(f.newestSnapshot(dir), f.read(f.newestSnapshot(dir))[:120])
		},
	} {
		require.NoError(t, os.CopyFS(f.path(dir), os.DirFS(f.path("node-1"))))
		damage(dir)
		line := f.refusal(f.serveArgs(1, "--data", dir), "do not move", "member remove 1", lostDataRunbook)
		saved := f.run(advised(t, line, "snapshot save", dir+".snap", dir)...)
		require.Zero(t, saved.code, saved.stderr)
		if dir == "lost-end" {
			require.Contains(t, line, "writes may be missing")
			require.Contains(t, saved.stderr, "may be missing")
			require.Contains(t, saved.stdout, "1 key")
		} else {
			require.Contains(t, saved.stdout, "2 keys", dir)
		}
		f.must(f.restoreArgs(dir+".snap", dir+"-restored")...)
	}

	script := f.serveArgs(1, "--data", "lost-end-restored", "--cluster", f.members(1))
	f.refusal(script, "separate cluster", "needs --id 1 and no --cluster")
	f.serve(1, script[:len(script)-2])
	require.Equal(t, "yes\n", f.must("get", "paid"))
}

func TestSystemWrongStartsByTheAdvice(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 2)
	f.begin(1)
	f.must("put", "paid", "yes")
	f.refusal(f.serveArgs(1, "--http", f.http(2), "--raft", f.raft(2)), "stop that process", "do not delete the lock file")
	f.kill(1)

	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	for _, flag := range []string{"--http", "--raft", "--metrics-http"} {
		f.refusal(f.serveArgs(1, flag, taken.Addr().String()), "cannot listen", startRunbook)
	}
	f.refusal(f.serveArgs(1, "--id", "2"), "correct --id or --data")
	f.refusal(f.serveArgs(1, "--id", "2", "--cluster", f.members(2)), "belongs to server 1", "Never start a copy")
	f.refusal(f.serveArgs(2, "--cluster", f.members(1)), "is not in --cluster", "use --join")
	f.refusal(f.serveArgs(1, "--cluster-name", "other"), "correct --data or --cluster-name")
	f.refusal(f.serveArgs(1, "--cluster-name", "other", "--cluster", f.members(1)), "correct --data or --cluster-name")
	f.refusal(f.serveArgs(1, "--cluster", f.members(2)), "created with --cluster "+f.members(1)+", not", "`raftkv member`", "Otherwise correct --data")
	f.refusal(f.serveArgs(1, "--data", ".", "--cluster", f.members(1)), "holds other files", "correct --data")
	f.refusal(f.serveArgs(1, "--data", "node-1/peers"), "not a directory", startRunbook)
	f.start(1)
	require.Equal(t, "yes\n", f.must("get", "paid"))
}

// A test cannot fill the disk, change the user or install a later release.
func TestAdviceForErrorsOfTheEnvironment(t *testing.T) {
	for err, advice := range map[error]string{
		syscall.ENOSPC:          "or inodes (see df -h and df -i), but in the data directory delete only files that end in .tmp",
		syscall.EACCES:          startRunbook,
		storage.ErrNewerVersion: "install the release that wrote the data",
		store.ErrNewerVersion:   "install the release that wrote the data",
	} {
		require.ErrorContains(t, cannotStart(1, &fs.PathError{Op: "open", Path: "d", Err: err}), advice)
	}
}

func TestSystemRestoreOfOtherFilesByTheAdvice(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 1)
	f.begin(1)
	f.must("put", "paid", "yes")
	f.must("snapshot", "take")
	f.must("snapshot", "save", "good")
	good := f.read("good")
	f.write("export", []byte(f.must("export")))
	f.must("delete", "paid")
	f.refusal(f.restoreArgs("export", "d"), "it is an export", "`raftkv import`")
	require.Zero(t, f.runWith(string(f.read("export")), "import").code)
	require.Equal(t, "yes\n", f.must("get", "paid"))

	for content, what := range map[string]string{
		`{"RespStatus":"NotLeader","Error":"…"}` + "\n": "an error response",
		"<html>502 Bad Gateway</html>":                  "an error response",
		"HTTP/1.1 200 OK\r\n":                           "HTTP headers",
		"":                                              "it is empty",
		"anything else":                                 "use a file written by",
	} {
		f.write("wrong", []byte(content))
		line := f.refusal(f.restoreArgs("wrong", "d"), what)
		require.NotContains(t, line, "version")
		require.Contains(t, f.must(advised(t, line, "snapshot save", "wrong", "")...), "1 key")
	}
	f.kill(1)

	own := filepath.Join("kept", filepath.Base(f.newestSnapshot("node-1")))
	require.NoError(t, os.Mkdir(f.path("kept"), 0o700))
	f.write(own, f.read(f.newestSnapshot("node-1")))
	for file, dir := range map[string]string{own: "kept", "node-1/log-0000000001": "node-1", "node-1": "node-1"} {
		f.must(advised(t, f.refusal(f.restoreArgs(file, "d")), "snapshot save", "made", dir)...)
		require.Contains(t, f.must(f.restoreArgs("made", filepath.Join(t.TempDir(), "d"))...), "with 1 key")
	}

	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write(good)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	for content, advice := range map[string]string{
		packed.String():            "(gzip); unpack it first",
		string(good[:20]):          "use another copy",
		string(good[:len(good)-1]): "use another copy",
		strings.Replace(string(good), "snapshot-1", "snapshot-2", 1): "use a newer raftkv",
	} {
		f.write("wrong", []byte(content))
		f.refusal(f.restoreArgs("wrong", "d"), advice)
	}
	f.refusal(f.restoreArgs("absent", "d"), "check the path")
	f.refusal(f.restoreArgs("good", "node-1"), "use a new directory")
	f.refusal(f.restoreArgs("good", "good"), "use a new directory")
	f.refusal(append(f.restoreArgs("good", "d"), "--skip-versions", "18446744073709551615"), "use a smaller number")
	require.NoDirExists(t, f.path("d"))
	f.must(f.restoreArgs("good", "d")...)
}
