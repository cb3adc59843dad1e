//go:build long

package anyraft

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/anyraft/drive"
)

func builtPostsService(t *testing.T, dir ...string) *Program {
	t.Helper()
	p, err := chosen(t, dir...).Service.Build(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, p.Close()) })
	return p
}

// postsOutcomes is like [serviceOutcomes], for a Raft without snapshots.
func postsOutcomes(t *testing.T, p *Program, planted string, o Options) (all []Outcome) {
	t.Helper()
	t.Setenv("PLANTED", planted)
	below := Outcome{Status: OK}
	below.Found = drive.Found{Leader: true, Commands: true, Disk: true}
	require.NoError(t, p.TestService(t.Context(), o, below, false, func(o Outcome) { all = append(all, o) }))
	return all
}

func TestPlantedBugsOfThePostsService(t *testing.T) {
	p := builtPostsService(t, postsOnly(t), "web")
	for _, c := range []serviceBug{
		{"no-table", "kv-lost-answer", "executed twice"},
		{"new-number-for-a-retry", "kv-lost-answer", "executed twice"},
		{"duplicate-has-failed", "kv-lost-answer", "the service has answered StatusFailedCommit"},
		{"reads-without-the-log", "kv-old-leader", "had returned before"},
		{"answers-before-the-commit", drive.ServiceCalm, "had returned before"},
		{"one-waiter", "kv-two-entries", "panics: a second waiter"},
		{"equal-to-the-last", "kv-late-write", "executed twice"},
		{"put-returns-an-error", drive.ServiceCalm, `returns the error "no idea" after StatusOK`},
	} {
		bad := firstBad(postsOutcomes(t, p, c.bug, Options{Only: c.story}))
		assert.Equal(t, Fail, bad.Status, c.bug)
		assert.Contains(t, bad.Text, c.says, c.bug)
		assert.Empty(t, bad.History.Below, c.bug)
		assert.Contains(t, strings.Join(bad.RequestStory(), "\n"), "Its first request was POST /v1.0/orders {", c.bug)
	}

	bad := firstBad(postsOutcomes(t, p, "duplicate-has-failed", Options{Only: "kv-lost-answer"}))
	assert.Regexp(t, `(?s)copy \d+: StatusOK .* is lost.*copy \d+: StatusFailedCommit .*so the clerk calls \w+ again`, strings.Join(bad.RequestStory(), "\n"))
	picture := draw(t, bad)
	assert.Positive(t, picture.lostAnswers)
	assert.Contains(t, strings.Join(picture.logs, "\n"), "x+(a3) by clerk A")

	// The panic has ended only its request.
	bad = firstBad(postsOutcomes(t, p, "one-waiter", Options{Only: "kv-two-entries"}))
	assert.Regexp(t, `web\.go:\d+  web\.\(\*Shop\)\.submit`, bad.Goroutines)
	assert.Greater(t, bad.History.Calls[len(bad.History.Calls)-1].To, bad.History.Panic.Call.To)
}

func TestRightPostsService(t *testing.T) {
	p := builtPostsService(t, inTwoModules(t))
	for _, o := range postsOutcomes(t, p, "", Options{Seeds: Seeds(*seeds)}) {
		if o.Story.Needs != drive.NeedsSnapshots {
			wantReached(t, "web", o)
			assert.True(t, o.History.HasStatus, o.Story.Name)
		}
	}
	// This client's error says "please retry", but comes with no status, so the write must not be repeated.
	assert.Equal(t, OK, firstBad(postsOutcomes(t, p, "gives-up", Options{Only: "kv-lost-answer"})).Status)
}

func TestRepeatedWriteOfAPart4IsANote(t *testing.T) {
	p := builtPostsService(t, postsOnly(t, ") Append(ctx", ") unused(ctx", `case isNew, planted == "no-table"`, "case isNew, true"), "web")
	notes := 0
	for _, o := range postsOutcomes(t, p, "", Options{}) {
		assert.NotContains(t, []Status{Fail, Limit}, o.Status, "%s: %s", o.Story.Name, o.Text)
		if o.Status == Remark {
			notes++
			assert.Contains(t, o.Text, "part 5")
		}
	}
	assert.Positive(t, notes)
	assert.Equal(t, Fail, firstBad(postsOutcomes(t, p, "reads-without-the-log", Options{Only: "kv-old-leader"})).Status)
}

func TestWriteIsNotRepeatedWithoutAStatus(t *testing.T) {
	p := builtPostsService(t, postsOnly(t, "StatusFailedCommit", "Lost"), "web")
	o := postsOutcomes(t, p, "duplicate-has-failed", Options{Only: "kv-lost-answer"})[0]
	assert.Equal(t, OK, o.Status, o.Text)
	assert.False(t, o.History.HasStatus)
}

func TestLimitsOfThePostsService(t *testing.T) {
	for says, replace := range map[string][]string{
		"calls net.Dial":            {"go rpcs.Accept()", `go rpcs.Accept(); new(Shop).Join("127.0.0.1:70000")`},
		"calls http.ListenAndServe": {"server.ListenAndServe()", "http.ListenAndServe(server.Addr, routes)"},
		"has sent no request":       {"(&http.Client{Timeout: 300 * time.Millisecond}).Do(request)", "(*http.Response)(nil), errors.New(request.Host); time.Sleep(time.Second)"},
	} {
		bad := firstBad(postsOutcomes(t, builtPostsService(t, postsOnly(t, replace...), "web"), "", Options{}))
		assert.Equal(t, Limit, bad.Status, says)
		assert.Contains(t, bad.Text, says)
	}
}

func TestRaftBelowThePostsServiceIsBlamed(t *testing.T) {
	p := builtPostsService(t, postsOnly(t, "CommitEntry struct{ Command any }", "CommitEntry struct{ Command any; Index int }",
		`"ours/core"`, `"ours/core"; "os"`, "func(_ int, command any", "func(index int, command any", "CommitEntry{command}",
		`CommitEntry{command, map[string]int{"constant": 7, "by-server": index + id, "gaps": 2 * index}[os.Getenv("PLANTED")]}`), "web")
	history := func(planted string) drive.History {
		return postsOutcomes(t, p, planted, Options{Only: drive.ServiceCalm})[0].History
	}
	assert.Contains(t, history("constant").Below, "an entry with Index 7 after one with Index 7")
	assert.Contains(t, history("by-server").Below, "was first applied with Index")
	gaps := history("gaps")
	assert.Empty(t, gaps.Below)
	assert.Equal(t, "Index 4 follows Index 2", gaps.Gap)
}

func TestVariationsOfThePostsService(t *testing.T) {
	const (
		wait    = "\tselect {\n\tcase answer := <-s.submit(order):"
		answer  = "json.NewEncoder(w).Encode(answer)"
		timeout = "Timeout: 300 * time.Millisecond"
		serve   = "log.Fatal(server.ListenAndServe())"
		inTurns = `slot, _ := s.turns.LoadOrStore(order.Client, make(chan bool, 1))
			select {
			case slot.(chan bool) <- true: defer func() { <-slot.(chan bool) }()
			case <-r.Context().Done(): return
			}
		`
	)
	oneAtATime := []string{"type Shop struct {", "type Shop struct { turns sync.Map", wait, inTurns + wait}
	for name, c := range map[string]struct {
		story   string
		status  Status
		says    string
		replace []string
	}{
		"late request is cancelled": {"kv-late-chaos", OK, "", oneAtATime},
		"late request of unknown length": {"kv-late-chaos", OK, "", append([]string{`"errors"
	"net/http"`, `"errors"; "io"; "net/http"`, "bytes.NewReader(body))", "io.NopCloser(bytes.NewReader(body)))"}, oneAtATime...)},
		"long timeout on a broken connection": {"kv-two-entries", Limit, "long timeout", []string{timeout, "Timeout: time.Minute",
			`"log"`, `"log"; "time"`, "case <-r.Context().Done():", "case <-time.After(time.Second):"}},
		"deadline ends between two copies": {"kv-lost-answer", OK, "", []string{`case planted == "duplicate-has-failed":`, "case true:",
			"for c.number++; ;", "ctx, cancel := context.WithTimeout(ctx, 2*time.Second); defer cancel(); for c.number++; ;",
			`planted == "gives-up"`, "ctx.Err() != nil", `return "", false, errors.New("already completed")`, "time.Sleep(500 * time.Millisecond)"}},
		"BaseContext reports the address": {drive.ServiceCalm, OK, "", []string{`"log"`, `"log"; "context"`, serve, `address := make(chan net.Addr)
			server.BaseContext = func(l net.Listener) context.Context { address <- l.Addr(); return context.Background() }
			go server.ListenAndServe(); <-address`}},
		"ConnState undoes ConnContext": {drive.ServiceCalm, OK, "", []string{`"log"`, `"log"; "context"`, serve, `slots := make(chan bool, 8)
			server.ConnContext = func(ctx context.Context, _ net.Conn) context.Context { slots <- true; return ctx }
			server.ConnState = func(c net.Conn, state http.ConnState) { if state == http.StateClosed { <-slots } else { _ = c.(*net.TCPConn) } }
			` + serve}},
		"retry replaces a slow request": {"kv-pauses", OK, "", []string{timeout, "Timeout: 100 * time.Millisecond", `"log"`, `"log"; "time"`,
			"\ts.apply(order)", "if order.Number > s.latest[order.Client] { time.Sleep(120 * time.Millisecond) }; s.apply(order)"}},
		"closed body":  {drive.ServiceCalm, Fail, "has not returned", []string{"defer response.Body", "response.Body"}},
		"long timeout": {"kv-lost-answer", Limit, "long timeout", []string{timeout, "Timeout: time.Minute"}},
		"stream":       {drive.ServiceCalm, Limit, "only complete responses", []string{answer, answer + "; w.(http.Flusher).Flush(); <-r.Context().Done()"}},
		"hooks of the server": {drive.ServiceCalm, OK, "", []string{`"log"`, `"log"; "context"`,
			"type identity", `var base, _ = context.WithCancel(context.WithValue(context.Background(), "k", 1)); type identity`,
			answer, `_ = r.Context().Value("k").(int); ` + answer,
			"Handler: routes", `Handler: http.TimeoutHandler(routes, 1e9, ""), BaseContext: func(net.Listener) context.Context { return base },
				ConnContext: func(ctx context.Context, c net.Conn) context.Context { c.(*net.TCPConn).SetNoDelay(true); return ctx }`}},
		"registers late": {"kv-pauses", Remark, "Hold one lock", []string{"switch _, _, leads := s.cm.Node.Submit(string(text)); {",
			"s.mu.Unlock(); _, _, leads := s.cm.Node.Submit(string(text)); s.mu.Lock(); switch {"}},
		"slower than its client": {"kv-pauses", OK, "", []string{`"log"`, `"log"; "time"`,
			answer, `if answer.Verdict == webapi.StatusOK && order.Verb != "get" { time.Sleep(500 * time.Millisecond) }; ` + answer}},
		"takes a struct": {drive.ServiceCalm, Limit, "such as id int, peers []int", []string{"func Open(id int, peers []int,", "func Open(c struct{ ID int; Peers []int },",
			"NewConsensusModule(id, peers,", "NewConsensusModule(c.ID, c.Peers,"}},
	} {
		t.Run(name, func(t *testing.T) {
			o := postsOutcomes(t, builtPostsService(t, postsOnly(t, c.replace...), "web"), "", Options{Only: c.story, Seeds: Seeds(6)})[0]
			assert.Equal(t, c.status, o.Status, o.Text)
			assert.Contains(t, o.Text, c.says)
		})
	}
}

// A client without a timeout is correct if the service has one. A lost message must not make it wait for ever.
func TestClientWithoutATimeout(t *testing.T) {
	p := builtPostsService(t, postsOnly(t, "Timeout: 300 * time.Millisecond", "Timeout: 0 * time.Second",
		"\t\"net/http\"\n\t\"os\"\n\t\"sync\"", "\t\"net/http\"\n\t\"os\"\n\t\"sync\"\n\t\"time\"",
		"case <-r.Context().Done():", "case <-time.After(time.Second):"), "web")
	bad := firstBad(postsOutcomes(t, p, "", Options{Seeds: Seeds(2)}))
	assert.Equal(t, OK, bad.Status, "%s: %s", bad.Story.Name, bad.Text)
}

func TestInitializationOpensNoSocket(t *testing.T) {
	var requests atomic.Int64
	outside := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
	defer outside.Close()
	// Package early needs nothing that raftlab replaces, and by its name it is initialized before package drive.
	withEarly := func(replace ...string) string {
		dir := postsOnly(t, append(replace, `"ours/core"`, `"ours/core"; "ours/early"`, "\t<-ready\n", "\t<-ready; early.Announce()\n")...)
		require.NoError(t, writeFiles(dir, map[string]string{"early/early.go": `package early
import ("net/http"; "os")
var client, url = &http.Client{Transport: http.DefaultTransport}, "` + outside.URL + `"
func init() { if os.Getenv("PLANTED") == "in-init" { http.Get(url) } }
func Announce() { if os.Getenv("PLANTED") == "captured" { client.Get(url) } }`}))
		return dir
	}
	service := builtPostsService(t, withEarly(), "web")
	for planted, says := range map[string]string{"in-init": "uses HTTP outside of the service", "captured": "let only the client use HTTP"} {
		o := postsOutcomes(t, service, planted, Options{Only: drive.ServiceCalm})[0]
		assert.Equal(t, Limit, o.Status, planted)
		assert.Contains(t, o.Text, says)
	}
	assert.Zero(t, requests.Load())

	// A Raft with a renamed constructor opens no socket either. One with the posts' own constructor keeps its verdict.
	t.Setenv("PLANTED", "in-init")
	for constructor, want := range map[string]Status{"Make": Limit, "NewConsensusModule": OK} {
		requests.Store(0)
		p, err := chosen(t, withEarly("NewConsensusModule", constructor)).Raft.Build(t.Context())
		require.NoError(t, err)
		assert.NoError(t, p.Test(t.Context(), Options{Only: drive.Calm}, func(o Outcome) { assert.Equal(t, want, o.Status, o.Text) }))
		assert.True(t, want == OK || requests.Load() == 0, constructor)
		require.NoError(t, p.Close())
	}
}

func TestServiceWithItsOwnListenAndServe(t *testing.T) {
	p := builtPostsService(t, postsOnly(t, "func (s *Shop) Run(", "func (s *Shop) Start(port int) { go s.ListenAndServe(port) }\nfunc (s *Shop) ListenAndServe("), "web")
	o := postsOutcomes(t, p, "", Options{Only: drive.ServiceCalm})[0]
	assert.Equal(t, OK, o.Status, o.Text)
}

func TestMissingModuleOfTheService(t *testing.T) {
	_, err := chosen(t, postsOnly(t, `"ours/webapi"`, `"ours/webapi"; _ "example.invalid/checker"`)).Service.Build(t.Context())
	require.ErrorContains(t, err, "The service imports other modules")
}
