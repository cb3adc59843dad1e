package anyraft

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/anyraft/drive"
)

// postsOnly is like [ours], but leaves out the Raft and the services of MIT's course.
func postsOnly(t *testing.T, replace ...string) string {
	t.Helper()
	dir := ours(t, replace...)
	for _, folder := range []string{"lab", "kv", "kv1"} {
		require.NoError(t, os.RemoveAll(filepath.Join(dir, folder)))
	}
	return dir
}

// inTwoModules moves the Raft into a module of its own, as in the posts, and returns the service's module.
func inTwoModules(t *testing.T) string {
	t.Helper()
	dir := postsOnly(t, `"ours/web`, `"example.invalid/kv/web`)
	kv := filepath.Join(filepath.Dir(dir), "kv")
	require.NoError(t, writeFiles(kv, map[string]string{
		"go.mod": "module example.invalid/kv\n\ngo 1.22\n\nrequire ours v0.0.0\n\nreplace ours => ../" + filepath.Base(dir) + "/\n",
	}))
	for _, folder := range []string{"web", "webapi", "webclient"} {
		require.NoError(t, os.Rename(filepath.Join(dir, folder), filepath.Join(kv, folder)))
	}
	return kv
}

func chosen(t *testing.T, dir ...string) Choice {
	t.Helper()
	c, err := Choose(filepath.Join(dir...))
	require.NoError(t, err)
	return c
}

func TestPostsServiceIsFoundByItsShape(t *testing.T) {
	dir := behindLink(t, postsOnly(t))
	for folder, optional := range map[string]bool{".": true, "web": false} {
		c := chosen(t, dir, folder)
		require.Equal(t, optional, c.ServiceIsOptional, folder)
		require.Equal(t, filepath.Join(dir, "posts"), c.Raft.Dir)
		require.Equal(t, "Open in "+filepath.Join(dir, "web", "web.go"), c.Service.Service)
		require.Equal(t, "Connect in "+filepath.Join(dir, "webclient", "webclient.go"), c.Service.Client)
	}
	require.Nil(t, chosen(t, dir, "posts").Service, "the folder of the Raft names only the Raft")
	require.Contains(t, chosen(t, ours(t)).Service.Service, "StartKVServer", "the course's service comes first")

	c := chosen(t, inTwoModules(t))
	require.False(t, c.ServiceIsOptional)
	require.Equal(t, "ours", c.Raft.module)
	require.NotContains(t, c.Service.copyOfGoMod(c.Service.module, "go1.26", true), "require")
}

func TestRenamedConstructor(t *testing.T) {
	dir := postsOnly(t, "NewConsensusModule", "Make")
	c := chosen(t, dir)
	require.Equal(t, "Make in "+filepath.Join(dir, "posts", "posts.go"), c.Raft.Start)
	require.Equal(t, Posts, c.Raft.Style)
	require.False(t, c.ServiceIsOptional)
	require.True(t, c.Raft.noSockets)

	// A Raft with the posts' name wins, even over one at the top of the folder.
	top := filepath.Join(dir, "posts")
	require.NoError(t, os.CopyFS(filepath.Join(top, "old"), os.DirFS(filepath.Join("testdata", "posts"))))
	require.Equal(t, filepath.Join(top, "old"), chosen(t, top).Raft.Dir)
	require.Equal(t, filepath.Join(top, "old"), chosen(t, dir).Raft.Dir)
	require.Nil(t, chosen(t, dir).Service, "the service uses the other Raft")
	require.Len(t, chosen(t, dir).Others, 1)
}

func TestSeveralServicesOfThePosts(t *testing.T) {
	dir := postsOnly(t)
	require.NoError(t, os.CopyFS(filepath.Join(dir, "web5"), os.DirFS(filepath.Join(dir, "web"))))
	c := chosen(t, dir)
	require.Equal(t, filepath.Join(dir, "web5"), c.Service.ServiceDir)
	require.Equal(t, filepath.Join(dir, "web"), c.Others[0].ServiceDir)

	require.NoError(t, os.CopyFS(filepath.Join(dir, "part1"), os.DirFS(filepath.Join(dir, "posts"))))
	_, err := Choose(dir)
	require.ErrorContains(t, err, "has 2 Rafts; name one")
	require.ErrorContains(t, err, "raftlab test "+Quote(filepath.Join(dir, "web5")))
}

func TestCopyOfThePostsServiceOpensNoSocket(t *testing.T) {
	copied := func(replace ...string) (string, error) {
		files, _, err := chosen(t, postsOnly(t, replace...), "web").Service.sources()
		return files["web/web.go"], err
	}
	text, err := copied()
	require.NoError(t, err)
	for _, want := range []string{`raftlab_net.Listen("tcp"`, `raftlab_net.ServerOf(server).ListenAndServe()`, `raftlab_net.Refused("net.Dial", net.Dial)("tcp"`} {
		require.Contains(t, text, want)
	}
	text, err = copied("\t\"net\"\n", "\tsocket \"net\"\n", "net.Listen(", "socket.ListenPacket(")
	require.NoError(t, err)
	require.Contains(t, text, `Refused("socket.ListenPacket", socket.ListenPacket)`)

	for says, replace := range map[string][]string{
		"uses net.ListenConfig":           {"net.Listen(", "new(net.ListenConfig).Listen(nil, "},
		"uses http.Transport":             {"http.Client{", "http.Client{Transport: &http.Transport{}, "},
		"uses a dot import of net":        {"\t\"net\"\n", "\t. \"net\"\n"},
		"uses server.ListenAndServeTLS":   {"go rpcs.Accept()", `server.ListenAndServeTLS("", "")`},
		"does not listen as in the posts": {"server.ListenAndServe()", "server.Serve(nil)"},
	} {
		_, err := copied(replace...)
		require.ErrorContains(t, err, says)
	}
}

// In each history the calls run one after the other, and the first call is the one to blame.
func TestWhichRetryIsToBlame(t *testing.T) {
	write := func(method drive.Method, value, before string, entries ...int) drive.Call {
		return drive.Call{Method: method, Value: value, Result: before, Found: before != "", Entries: entries}
	}
	get := func(result string) drive.Call { return write(drive.Get, "", result) }
	again := func(c drive.Call) drive.Call { c.Again = true; return c }
	failed := func(duplicate bool) drive.Call {
		return drive.Call{Method: drive.Append, Value: "(a1)", Err: "an error", Duplicate: duplicate}
	}
	putTwice := []drive.Call{write(drive.Put, "(a1)", "", 1, 3), write(drive.Put, "(b2)", "(a1)", 2), get("(a1)")}
	for name, c := range map[string]struct {
		rule           string
		part4, isANote bool
		calls          []drive.Call
	}{
		"append again":     {rule: "StatusFailedCommit means not executed", calls: []drive.Call{again(write(drive.Append, "(a1)", "(a1)", 1, 2)), get("(a1)(a1)")}},
		"put again":        {rule: "StatusFailedCommit means not executed", calls: []drive.Call{again(write(drive.Put, "(a1)", "(a1)", 1, 2))}},
		"no deduplication": {rule: "Exactly once", calls: putTwice},
		"part 4":           {rule: "Exactly once", part4: true, isANote: true, calls: putTwice},
		"false duplicate":  {rule: "Exactly once", calls: []drive.Call{failed(true), get("")}},
		"unknown, lost":    {calls: []drive.Call{failed(false), get("")}},
		"unknown, done":    {calls: []drive.Call{failed(false), get("(a1)")}},
		"part 4, and a lost write": {rule: "Exactly once", part4: true,
			calls: append([]drive.Call{write(drive.Put, "(a0)", "", 1), get("")}, putTwice...)},
	} {
		var o Outcome
		o.History = drive.History{Posts: true, NoAppend: c.part4}
		for i, call := range c.calls {
			call.Called, call.Returned = int64(2*i+1), int64(2*i+2)
			o.History.Calls = append(o.History.Calls, &call)
		}
		o.checkHistory()
		require.Equal(t, c.rule, o.Rule, name)
		require.Equal(t, c.isANote, o.onlyNote, name)
		require.Equal(t, c.isANote, strings.Contains(o.Text, "part 5"), name)
		if c.rule != "" {
			require.Same(t, o.History.Calls[0], o.Request.Call, name)
		}
	}
}

func TestStatusPageIsNotTheService(t *testing.T) {
	const page = `
import ("net/http"; "ours/posts")
type Page struct{ cm *posts.ConsensusModule }
func NewPage(cm *posts.ConsensusModule, peers []int, disk *posts.Storage) *Page { return &Page{cm} }
func (p *Page) Serve(addr string) error { return (&http.Server{Addr: addr}).ListenAndServe() }
`
	for _, folder := range []string{"status", "web", "zpages"} { // before the service by name, in its package, and after it
		dir := postsOnly(t)
		require.NoError(t, writeFiles(dir, map[string]string{folder + "/page.go": "package " + folder + page}))
		c := chosen(t, dir)
		require.Equal(t, "Open in "+filepath.Join(dir, "web", "web.go"), c.Service.Service, folder)
		require.Empty(t, c.Others, folder)
	}

	// If nothing else fits, a service that does not start its Raft is chosen, so that its limit is reported.
	require.NotNil(t, chosen(t, postsOnly(t, "posts.NewConsensusModule(", "elsewhere(")).Service)
}

func TestOwnListenAndServeIsKept(t *testing.T) {
	copied := func(statement string) (string, error) {
		dir := postsOnly(t, "go rpcs.Accept()", "go more()")
		require.NoError(t, writeFiles(dir, map[string]string{
			"front/front.go": `package front
import "net/http"
type Own struct{ *http.Server }
type Embeds struct{ *http.Server }
func New(http.Handler) *Own { return nil }
func (*Own) ListenAndServe() error { return nil }
func (*Own) ListenAndServeTLS() error { return nil }
func ListenAndServe() {}`,
			"web/more.go": `package web
import ("log"; "net/http"; "ours/front")
func (*Shop) ListenAndServe(int) error { return nil }
func more() { ` + statement + ` }`,
		}))
		files, _, err := chosen(t, dir, "web").Service.sources()
		return files["web/more.go"], err
	}
	for statement, want := range map[string]string{
		"log.Fatal(new(Shop).ListenAndServe(1))":                 "",
		"(*Shop).ListenAndServe(nil, 1)":                         "",
		"s := front.New(http.NewServeMux()); s.ListenAndServe()": "",
		"new(front.Own).ListenAndServeTLS()":                     "",
		"front.ListenAndServe()":                                 "",
		"new(front.Own).Server.ListenAndServe()":                 "raftlab_net.ServerOf(new(front.Own).Server).ListenAndServe()",
		"new(front.Embeds).ListenAndServe()":                     "raftlab_net.ServerOf(new(front.Embeds)).ListenAndServe()",
	} {
		text, err := copied(statement)
		require.NoError(t, err, statement)
		require.Contains(t, text, " "+cmp.Or(want, statement)+" }")
	}
	_, err := copied("var s interface{ ListenAndServe() error } = &http.Server{}; s.ListenAndServe()")
	require.ErrorContains(t, err, "uses s.ListenAndServe of an interface")
}

func TestMissingPackageOfTheService(t *testing.T) {
	_, _, err := chosen(t, postsOnly(t, `"ours/webapi"`, `"ours/missing"`)).Service.sources()
	require.ErrorContains(t, err, "the service imports ours/missing")
}

func TestNearMissIsNamed(t *testing.T) {
	for lacks, replace := range map[string][]string{needsClient: {") Put(", ") Set("}, needsConstructor: {"func Open(", "func open("}} {
		dir := postsOnly(t, replace...)
		misses := chosen(t, dir).NearMisses
		require.Len(t, misses, 1)
		require.Contains(t, misses[0], filepath.Join(dir, "web"))
		require.Contains(t, misses[0], lacks)
		_, err := Choose(filepath.Join(dir, "web"))
		require.ErrorContains(t, err, lacks)
		require.Empty(t, chosen(t, dir, "posts").NearMisses)
	}
	require.Empty(t, chosen(t, postsOnly(t)).NearMisses)

	// A Raft with a status page has the shape of a service that lacks its constructor, so the sentence must not call it one.
	dir := postsOnly(t, `"ours/core"`, `"ours/core"; "net/http"`, "// Report returns", "func (cm *ConsensusModule) Status(http.ResponseWriter, *http.Request) {}\n// Report returns")
	require.Contains(t, strings.Join(chosen(t, dir, "posts").NearMisses, ""), "If it is a key/value service")
}

// In each history, call 0 writes (a1). Then call 1 writes (a2), and call 2 is a Get that runs during that write.
func TestWhichResultIsWrong(t *testing.T) {
	for name, c := range map[string]struct {
		method         drive.Method
		previous, read string
		blamed         int
		says           string
	}{
		"wrong previous value": {drive.Append, "", "(a1)(a2)", 1, `returns the previous value "", false`},
		"no evidence":          {drive.Put, "", "(a2)", 1, "cannot tell"},
		"its own value":        {drive.Put, "(a2)", "(a2)", 1, "executed twice"},
		"lost write":           {drive.Append, "", "(a2)", 0, "its effect is lost"},
		"wrong Get":            {drive.Append, "(a1)", "(a1)?", 2, "no order"},
	} {
		var o Outcome
		o.History = drive.History{Posts: true, Calls: []*drive.Call{
			{Method: drive.Append, Value: "(a1)", Called: 1, Returned: 2},
			{Method: c.method, Value: "(a2)", Result: c.previous, Found: c.previous != "", Called: 3, Returned: 6},
			{Method: drive.Get, Result: c.read, Found: true, Called: 4, Returned: 5},
		}}
		o.checkHistory()
		require.Contains(t, o.Text, c.says, name)
		require.Same(t, o.History.Calls[c.blamed], o.Request.Call, name)
	}
}
