package anyraft

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/anyraft/drive"
)

func builtService(t *testing.T, dir ...string) *Program {
	t.Helper()
	r, err := FindService(filepath.Join(dir...))
	require.NoError(t, err)
	p, err := r.Build(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, p.Close()) })
	return p
}

// serviceOutcomes tests a service of testdata. planted names a bug or a legal variation that the
// service then has.
func serviceOutcomes(t *testing.T, p *Program, planted string, o Options, late bool) (all []Outcome) {
	t.Helper()
	t.Setenv("PLANTED", planted)
	below := Outcome{Status: OK}
	below.Found = drive.Found{Leader: true, Commands: true, Disk: true, Snapshots: true}
	require.NoError(t, p.TestService(t.Context(), o, below, late, func(o Outcome) { all = append(all, o) }))
	return all
}

func TestFindService(t *testing.T) {
	dir := ours(t)
	for folder, file := range map[string]string{".": "kv.go", "kv": "kv.go", "kv1": "kv1.go"} {
		r, err := FindService(filepath.Join(dir, folder))
		require.NoError(t, err)
		require.Equal(t, filepath.Join(dir, "lab"), r.Dir)
		require.Equal(t, file, filepath.Base(r.Service))
	}
	r, err := FindService(filepath.Join(dir, "lab"))
	require.NoError(t, err)
	require.Nil(t, r, "the folder of the Raft names only the Raft")

	r, err = FindService(ours(t, `"ours/lab"`, `"sort"`))
	require.NoError(t, err)
	require.Nil(t, r, "a service on one server has no Raft")
}

// The folders around a module can have the Rafts of other students.
func TestServiceGetsNoRaftFromAnotherModule(t *testing.T) {
	class, mine := t.TempDir(), ours(t)
	require.NoError(t, os.Rename(filepath.Join(mine, "lab"), filepath.Join(class, "lab")))
	require.NoError(t, os.Rename(mine, filepath.Join(class, "mine")))
	r, err := FindService(filepath.Join(class, "mine"))
	require.NoError(t, err)
	require.Nil(t, r)

	require.NoError(t, os.Remove(filepath.Join(class, "mine", "go.mod")))
	r, err = FindService(filepath.Join(class, "mine"))
	require.NoError(t, err)
	require.Equal(t, filepath.Join(class, "lab"), r.Dir, "without a go.mod, the source tree can begin anywhere")
}

// The copy has only those declarations of the tester that the service needs, so it needs no other
// module.
func TestServiceCopy(t *testing.T) {
	r, err := FindService(filepath.Join(ours(t), "kv1"))
	require.NoError(t, err)
	files, outside, err := r.sources()
	require.NoError(t, err)
	require.False(t, outside)
	original, err := os.ReadFile(filepath.Join("testdata", "kv1", "kv1.go"))
	require.NoError(t, err)
	require.Equal(t, strings.Count(string(original), "\n"), strings.Count(files["kv1/kv1.go"], "\n"))
}

// In each history the calls run one after the other. If says is not empty, the history is wrong, and
// the failure must name the call with the index blame.
func TestWhichRequestIsToBlame(t *testing.T) {
	write := func(method drive.Method, value, err string, version uint64, entries ...int) *drive.Call {
		return &drive.Call{Method: method, Value: value, Err: err, Version: version, Entries: entries, Copies: 2, Answer: "ErrVersion"}
	}
	get := func(result, err string, version uint64) *drive.Call {
		return &drive.Call{Method: drive.Get, Result: result, Err: err, Version: version}
	}
	add := func(value string, entries ...int) *drive.Call { return write(drive.Append, value, "", 0, entries...) }
	for _, c := range []struct {
		says  string
		blame int
		calls []*drive.Call
	}{
		{"executed twice", 0, []*drive.Call{add("(a1)", 1, 3), add("(a2)", 2), get("(a1)(a2)(a1)", "", 0)}},
		{"executed twice", 0, []*drive.Call{write(drive.Put, "(a1)", "", 0, 1, 3), add("(a2)", 2), get("(a1)", "", 0)}},
		{"never committed", 1, []*drive.Call{add("(a1)", 1), add("(a2)"), get("(a1)", "", 0)}},
		{"never executed", 1, []*drive.Call{add("(a1)", 1), add("(a2)", 2), get("(a1)", "", 0)}},
		{"never executed", 1, []*drive.Call{add("(a1)", 1), add("(a1)", 2), get("(a1)", "", 0)}},
		{"had returned before", 1, []*drive.Call{add("(a1)", 1), get("", "", 0), get("(a1)", "", 0)}},
		{"no order", 1, []*drive.Call{add("(a1)", 1), get("(a1)?", "", 0)}},
		{"must return ErrMaybe", 0, []*drive.Call{write(drive.Put, "(a1)", "ErrVersion", 0, 1, 2), get("(a1)", "OK", 1)}},
		{"no order", 1, []*drive.Call{write(drive.Put, "(a1)", "OK", 0, 1), get("(a1)", "OK", 0)}},
		{"must return ErrNoKey", 0, []*drive.Call{get("", "OK", 0)}},
		{`written to key "y"`, 1, []*drive.Call{{Method: drive.Put, Key: "y", Value: "(a1)"}, get("(a1)", "", 0)}},
		{"returns ErrWrongLeader", 0, []*drive.Call{write(drive.Put, "(a1)", "ErrWrongLeader", 0)}},
		{"", 0, []*drive.Call{write(drive.Put, "(a1)", "ErrMaybe", 0, 1), get("(a1)", "OK", 1)}},
		{"", 0, []*drive.Call{write(drive.Put, "(a1)", "ErrMaybe", 0), get("", "ErrNoKey", 0)}},
	} {
		var o Outcome
		o.History = drive.History{Calls: c.calls, Versions: c.calls[0].Err != ""}
		for i, call := range c.calls {
			call.Called, call.Returned = int64(2*i+1), int64(2*i+2)
		}
		if o.checkHistory(); c.says == "" {
			require.Empty(t, o.Rule)
			continue
		}
		require.Contains(t, o.Text, c.says)
		require.Same(t, c.calls[c.blame], o.Request.Call, o.Text)
	}
}

// The calls follow each other on one key, in a run without a fault.
func TestRulesOfTheHandout(t *testing.T) {
	put := func(value string, version uint64, err string) *drive.Call {
		return &drive.Call{Method: drive.Put, Value: value, Version: version, Err: err, Copies: 2, Answer: err}
	}
	get := func(result string, version uint64, err string) *drive.Call {
		return &drive.Call{Method: drive.Get, Result: result, Version: version, Err: err, Copies: 1}
	}
	maybe := func(version uint64, copies int, answer string) *drive.Call {
		return &drive.Call{Method: drive.Put, Value: "(m1)", Version: version, Err: "ErrMaybe", Copies: copies, Answer: answer}
	}
	check := func(faultless bool, calls []*drive.Call) Outcome {
		var o Outcome
		o.History = drive.History{Calls: calls, Versions: true}
		for i, call := range calls {
			call.Called, call.Returned, call.Faultless = int64(2*i+1), int64(2*i+2), faultless
		}
		o.checkHistory()
		return o
	}
	for says, calls := range map[string][]*drive.Call{
		`no effect, although nothing has failed and no other clerk has written: Get`: {maybe(0, 2, "ErrVersion"), get("", 0, "ErrNoKey")},
		`no effect, although nothing has failed and no other clerk has written: Put`: {maybe(0, 2, "ErrVersion"), put("(a2)", 0, "OK")},
		"although the key has version 0":                                             {put("(a1)", 0, "ErrNoKey")},
		"although the key has version 1":                                             {put("(a1)", 0, "OK"), put("(a2)", 1, "ErrVersion")},
		"the version must be 1":                                                      {put("(a1)", 0, "OK"), get("(a1)", 2, "OK")},
		"Get must return ErrNoKey":                                                   {get("", 0, "OK")},
		"returns ErrVersion, but the key does":                                       {put("(a1)", 3, "ErrVersion")},
		"returns ErrMaybe, but the key does":                                         {maybe(3, 2, "ErrVersion")},
		"returns OK, but the key has version 1":                                      {put("(a1)", 0, "OK"), put("(a2)", 3, "OK")},
		"returns ErrNoKey, but the key has":                                          {put("(a1)", 0, "OK"), put("(a2)", 0, "ErrNoKey")},
		"its only request was answered":                                              {put("(a1)", 0, "OK"), maybe(0, 1, "ErrVersion")},
		"no server has answered":                                                     {maybe(0, 9, "")},
		"returns an empty error":                                                     {put("(a1)", 0, "")},
		"has returned without sending a request":                                     {put("(a1)", 0, "OK"), {Method: drive.Get}},
	} {
		require.Contains(t, check(true, calls).Text, says)
	}
	for _, legal := range [][]*drive.Call{
		{get("", 0, "ErrNoKey"), put("(a1)", 3, "ErrNoKey"), put("(a2)", 0, "OK"), put("(a3)", 0, "ErrVersion"), get("(a2)", 1, "OK")},
		{maybe(0, 2, "ErrVersion"), put("(a2)", 0, "ErrVersion"), get("(m1)", 1, "OK")},
		{put("(a1)", 0, "OK"), maybe(0, 2, "ErrVersion"), get("(a1)", 1, "OK")},
		{maybe(3, 2, "ErrNoKey"), get("", 0, "ErrNoKey")},
	} {
		require.Empty(t, check(true, legal).Text)
	}
	require.Empty(t, check(false, []*drive.Call{maybe(0, 1, "ErrMaybe"), get("", 0, "ErrNoKey")}).Text, "after a fault, ErrMaybe leaves the effect open")
}

func TestClerkOfTheHandoutBreaksNoRule(t *testing.T) {
	var o Outcome
	o.History = drive.History{Versions: true, Unwritten: true, Calls: []*drive.Call{{Method: drive.Put, Called: 1, Returned: 2}}}
	o.checkHistory()
	require.Empty(t, o.Rule)
}

func TestChaptersOfFailuresExist(t *testing.T) {
	for _, link := range []string{readWaiting, readVersions, readResults, readMoments, readOldValue, readNames, readRemembers, readSnapshot, readMissed, readPanic, readSecondTerm, readShared} {
		name, anchor, _ := strings.Cut(link, "#")
		text, err := os.ReadFile(filepath.Join("..", "..", name))
		require.NoError(t, err)
		require.True(t, regexp.MustCompile(`(?im)^#+ `+strings.ReplaceAll(anchor, "-", ":?[ -]")+`$`).Match(text), link)
	}
}

func TestAFailureLinksToItsCause(t *testing.T) {
	for failedCommits, link := range map[int]string{0: readWaiting, 1: readWaiting, 50: readResults} {
		call := &drive.Call{Method: drive.Append, Copies: 60, FailedCommits: failedCommits}
		var o Outcome
		o.Rule, o.History = "Each call returns", drive.History{Posts: true, Stuck: call, Calls: []*drive.Call{call}}
		o.checkHistory()
		require.Equal(t, link, o.Reading())
	}
	require.Equal(t, readSecondTerm, Outcome{Story: drive.Story{Name: drive.SecondTerm}}.Reading())
	require.Empty(t, Outcome{Story: drive.Story{Name: drive.Calm}}.Reading())
}
