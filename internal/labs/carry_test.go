package labs

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// solved returns a folder with our solution of a lab.
func solved(t *testing.T, part string) string {
	t.Helper()
	m, err := load(t, part).published()
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, m.write(dir))
	return dir
}

func carry(t *testing.T, part, from string) (dir string, notes []string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "next")
	notes, err := load(t, part).Carry(from, dir)
	require.NoError(t, err)
	return dir, notes
}

// withoutGo keeps a test quick, because Carry then cannot type-check the student's tests.
func withoutGo(t *testing.T) {
	t.Helper()
	t.Setenv("PATH", t.TempDir())
}

// finish completes a lab with our version of each hole and of each function that must change, apart from
// the function named except.
func finish(t *testing.T, l Lab, dir, except string) {
	t.Helper()
	functions := map[string]bool{}
	for _, d := range l.drops {
		functions[d.name] = true
	}
	for _, c := range l.changes {
		functions[c.Function] = true
	}
	delete(functions, except)
	for function := range functions {
		_, err := l.Take(dir, function)
		require.NoError(t, err)
	}
}

func readFile(t *testing.T, dir, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, filepath.FromSlash(name)))
	require.NoError(t, err)
	return string(text)
}

// edit replaces a text in a student's file.
func edit(t *testing.T, dir, name, old, changed string) {
	t.Helper()
	text := readFile(t, dir, name)
	require.Contains(t, text, old)
	require.NoError(t, module{name: []byte(strings.Replace(text, old, changed, 1))}.write(dir))
}

// restyle renames the receivers and some parameters in a student's files, as a student with another
// style would.
func restyle(t *testing.T, l Lab, dir string) {
	t.Helper()
	ours := regexp.MustCompile(`\b(cm|kvs|event|peerID)\b`)
	theirs := map[string]string{"cm": "node", "kvs": "svc", "event": "input", "peerID": "other"}
	for _, file := range l.Files {
		name := path.Join(l.Dir, file)
		text := regexp.MustCompile(`//.*|".*"|\w+`).ReplaceAllStringFunc(readFile(t, dir, name), func(word string) string {
			if ours.FindString(word) == word {
				return theirs[word]
			}
			return word
		})
		require.NoError(t, module{name: []byte(text)}.write(dir))
	}
}

func snapshotOf(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	require.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			files[name] = readFile(t, dir, name)
		}
		return err
	}))
	return files
}

// codeOf returns the tokens of each declaration, by its package and name.
func codeOf(files module) map[string][]string {
	code := map[string][]string{}
	eachDecl(files, func(file string, _ int, d *decl) { code[path.Dir(file)+" "+d.names[0]] = tokens(d.code) })
	return code
}

// cut.txt must have a change line for exactly those carried functions that differ in our next part. If
// the student then writes these functions and the holes as we do, the result must equal our solution.
func TestCarryOurSolution(t *testing.T) {
	for i, part := range Parts()[1:] {
		l := load(t, part)
		dir, notes := carry(t, part, solved(t, Parts()[i]))
		if part != "part8" {
			require.Empty(t, notes, part)
		}
		files, err := l.Read(dir)
		require.NoError(t, err)
		solution, err := l.Solution()
		require.NoError(t, err)
		mine, ours := codeOf(files), codeOf(solution)
		var differ, asked []string
		eachDecl(files, func(file string, _ int, d *decl) {
			if key := path.Dir(file) + " " + d.names[0]; !d.isHole() && !slices.Equal(mine[key], ours[key]) {
				differ = append(differ, d.shortName())
			}
		})
		readme := readFile(t, dir, "README.md")
		for _, todo := range l.Todos(dir) {
			asked = append(asked, todo.Function[strings.Index(todo.Function, ".")+1:])
			file, _, _ := strings.Cut(filepath.ToSlash(strings.TrimPrefix(todo.Where, filepath.Join(dir, l.Dir)))[1:], ":")
			item := regexp.MustCompile("- Update `" + todo.Function + "` in " + file + ".*\n  - " + regexp.QuoteMeta(todo.Text)).FindStringIndex(readme)
			require.NotNil(t, item, "the README of %s lacks %s, or has it out of order", part, todo.Function)
			readme = readme[item[1]:]
			require.True(t, strings.HasSuffix(todo.Text, "?"), todo.Text)
			for _, id := range todo.Checks {
				require.True(t, slices.ContainsFunc(l.Checks, func(c Check) bool { return c.ID == id }), "%s has no check %s", part, id)
			}
		}
		require.ElementsMatch(t, differ, asked, part)
		require.Len(t, l.changes, len(asked), part)
		if all {
			finish(t, l, dir, "")
			files, err = l.Read(dir)
			require.NoError(t, err)
			require.Equal(t, ours, codeOf(files), part)
		}
	}
}

// Each lab must list the files and allow the imports of the earlier labs. Otherwise a check would
// compile our file instead of the student's, or refuse carried code.
func TestLabsAcceptEarlierFilesAndImports(t *testing.T) {
	for _, part := range Parts() {
		l := load(t, part)
		earlier, err := l.Earlier()
		require.NoError(t, err)
		for _, e := range earlier {
			if !l.StandsOn(e) || e.Part != "part3" { // labs 4 and 5 are marked on our Raft
				ours := func(file string) bool { return !slices.Contains(l.Folders(), path.Dir(file)) }
				require.Subset(t, l.Files, slices.DeleteFunc(e.Files, ours), part)
			}
			require.Subset(t, l.Allowed, slices.DeleteFunc(e.Allowed, func(p string) bool { return strings.HasPrefix(p, "raftkv/") }), part)
		}
	}
	require.Equal(t, []string{".", "kvservice"}, load(t, "part8").Folders())
}

const myHelpers = `package raft

import "strings"

// A note that belongs to nothing.

// reads is my own counter.
type reads struct{ round int }

func (c *ConsensusModule) checkQuorum() string {
	c.preVote.round++ // my field
	return strings.ToUpper("checkQuorum")
}
`

func TestCarryKeepsTheStudentsWork(t *testing.T) {
	withoutGo(t)
	old := solved(t, "part6")
	restyle(t, load(t, "part6"), old)
	const dir = "part6-snapshots/"
	_, moved, _ := strings.Cut(readFile(t, old, dir+"election.go"), "// quorum reports")
	edit(t, old, dir+"election.go", "// quorum reports"+moved, "// The end.\n")
	edit(t, old, dir+"election.go", "node.votesReceived = nil\n", "node.votesReceived = nil\n\tnode.checkQuorum() // mine\n")
	edit(t, old, dir+"raft.go", "\tout Effects", "\tpreVote reads // my field\n\n\tout Effects")
	edit(t, old, dir+"raft.go", "\t// ALL-2, here", "\tprintln(node.id)\n\t// ALL-2, here")
	edit(t, old, dir+"raft.go", `"candidate", "leader"`, `"C", "L"`)
	edit(t, old, dir+"server.go", "package raft", "package raft // changed")
	edit(t, old, dir+"log.go", "\n", " // mine\r\n")
	require.NoError(t, module{
		dir + "read.go":              []byte(myHelpers + "\n// quorum reports" + moved),
		dir + "kvservice/my_test.go": []byte("package kvservice\n\nimport raft \"raftkv/part6-snapshots\"\n\nvar _ raft.Index\n"),
		"notes.md":                   []byte("my notes"),
		"README.md":                  []byte("more notes"),
		"1.data":                     []byte("state"),
	}.write(old))
	before := snapshotOf(t, old)

	next, notes := carry(t, "part7", filepath.Join(old, dir))
	require.Equal(t, before, snapshotOf(t, old))
	for name, wanted := range map[string][]string{
		"part7-reads/my_read.go": {
			`import "strings"`, "// A note that belongs to nothing.", "type readsMine struct{ round int }", "checkQuorumMine() string",
			"c.preVoteMine.round++ // my field", `ToUpper("checkQuorum")`, "func (node *ConsensusModule) quorum(",
		},
		"part7-reads/election.go": {"node.checkQuorumMine()", "// The end.", "// TODO(part7): Who has replied"},
		"part7-reads/raft.go": {
			"preVoteMine readsMine // my field", "preVote preVote", "println(node.id)", "if node.ignoresVoteRequest(m) {",
			`"C", "L"`, `//		return [...]string{"follower", "precandidate"`, "Step(input Event)",
		},
		"part7-reads/prevote.go":           {"func (cm *ConsensusModule) checkQuorum() {\n\tpanic("},
		"part7-reads/log.go":               {"package raft // mine\n"},
		"part7-reads/kvservice/my_test.go": {`"raftkv/part7-reads"`},
		"notes.md":                         {"my notes"},
		"README.md":                        notes,
	} {
		for _, text := range wanted {
			require.Contains(t, readFile(t, next, name), text, name)
		}
	}
	require.NotContains(t, readFile(t, next, "part7-reads/election.go"), ") quorum(")
	for _, told := range []string{"1.data", "README.md", "server.go", "my_read.go", "`readsMine`", "merge `CMState.String` by hand", "`ConsensusModule.handleMessage` has both"} {
		require.Contains(t, strings.Join(notes, "\n"), told)
	}
	_, err := load(t, "part7").Take(next, "CMState.String")
	require.NoError(t, err)
	require.NotContains(t, readFile(t, next, "part7-reads/raft.go"), mergeByHand)
}

// The student's Raft goes unchanged through labs 4 and 5, and joins the student's service in lab 6.
func TestRaftIsCarriedThroughTheService(t *testing.T) {
	dir := solved(t, "part3")
	edit(t, dir, "part3-persistence/log.go", "func (l log) lastIndex", "func (l log) at(i Index) Term { return l[i].Term }\n\nfunc (l log) lastIndex")
	require.NoError(t, module{"part3-persistence/mine.go": []byte("package raft\n\nvar _ = log{}.at\n")}.write(dir))
	raft := readFile(t, dir, "part3-persistence/log.go")
	dir, _ = carry(t, "part4", dir)
	edit(t, dir, "part4-kvservice/kvservice/datastore.go", "panic(", "// my store\n\tpanic(")
	dir, _ = carry(t, "part5", dir)
	require.Equal(t, raft, readFile(t, dir, "part3-persistence/log.go"))
	dir, notes := carry(t, "part6", dir)
	require.Contains(t, readFile(t, dir, "part6-snapshots/log.go"), "func (l log) atMine(i Index) Term")
	require.Contains(t, readFile(t, dir, "part6-snapshots/mine.go"), "log{}.atMine")
	require.Contains(t, readFile(t, dir, "part6-snapshots/kvservice/datastore.go"), "// my store")
	require.Contains(t, notes, "`carryOut` is still a hole from an earlier lab.")
	require.Contains(t, readFile(t, dir, "part6-snapshots/kvservice/kvservice.go"), "not higher than the highest", "lab 5 hides this comment")
	require.NotContains(t, readFile(t, dir, "part6-snapshots/log.go"), "always matches", "lab 6 hides this comment")
	require.NoDirExists(t, filepath.Join(dir, "part3-persistence"))
}

func TestCarryRefuses(t *testing.T) {
	old, out := solved(t, "part1"), filepath.Join(t.TempDir(), "new")
	for _, c := range []struct{ part, from, out, why string }{
		{"part1", old, out, "the first lab"},
		{"part3", old, out, "needs your part2 folder"},
		{"part3", old, out, "If you have skipped that lab, leave out --from"},
		{"part2", solved(t, "part2"), out, "already has part2-commands"},
		{"part2", old, filepath.Join(old, "new"), "is inside"},
		{"part2", old, solved(t, "part1"), "is not empty"},
	} {
		_, err := load(t, c.part).Carry(c.from, c.out)
		require.ErrorContains(t, err, c.why)
	}
	edit(t, old, "part1-election/election.go", "func ", "fun ")
	_, err := load(t, "part2").Carry(old, out)
	require.ErrorContains(t, err, "part1-election/election.go:")
	require.NoDirExists(t, out)
}

func TestTake(t *testing.T) {
	l := load(t, "part8")
	old := solved(t, "part7")
	restyle(t, load(t, "part7"), old)
	dir, _ := carry(t, "part8", old)
	require.Contains(t, readFile(t, dir, "part8-membership/election.go"), "//\tfunc (node *ConsensusModule) quorum(n int)")
	file, err := l.Take(dir, "handleAppendEntriesReply")
	require.NoError(t, err)
	require.Equal(t, filepath.Join(dir, l.Dir, "replication.go"), file)
	text := readFile(t, file, "")
	require.Contains(t, text, "\nfunc (cm *ConsensusModule) handleAppendEntriesReply(")
	require.Contains(t, text, "//\tfunc (node *ConsensusModule) handleAppendEntriesReply(")
	require.Contains(t, text, "\nfunc (node *ConsensusModule) handleAppendEntries(")
	require.Contains(t, text, `"slices"`)
	require.Len(t, l.Todos(dir), len(l.changes)-1)
	_, err = l.Take(dir, "lead")
	require.ErrorContains(t, err, `no function "lead"`)
}

func TestMerge(t *testing.T) {
	const base = "type t struct {\n\ta int // old\n\tb int\n}"
	for _, c := range []struct{ base, mine, next, want string }{
		{base, "type t struct {\n\ta int // old\n\tb int\n\tmine int\n}", "type t struct {\n\tb int\n\tours int\n}", "type t struct {\n\tb int\n\tmine int\n\tours int\n}"},
		{base, "type t struct{ b, a int }", "type t struct {\n\ta int // new\n\tb int\n\tc int // ours\n}", "type t struct{ b, a int \nc int // ours\n}"},
		{"func f(a int) {\n\tg(a)\n}", "func f(n int) {\n\tg(n)\n}", "func f(a int) {\n\th(T{a: a}.a)\n}", "func f(n int) {\n\th(T{a: n}.a)\n}"},
		{"func f() {\n\tg()\n}", "func f() {\n\tg() // mine\n}", "func f() {\n\tours()\n}", "func f() {\n// mine\n\tours()\n}"},
		{"func f() {\n\tg()\n}", "func f() {\n\tmine()\n}", "func f() {\n\tours()\n}", ""},
	} {
		merged, ok := mergeCode(c.base, c.mine, c.next)
		if require.Equal(t, c.want != "", ok, c.mine); ok {
			require.Equal(t, c.want, merged)
		}
	}
	require.Equal(t, "func f(me ID, founders []ID) {}",
		withNewParameters("func f(id ID, peers []ID) {}", "func f(me ID, others []ID) {}", "func f(id ID, founders []ID) {}"))
}

func TestAddedImportJoinsItsGroup(t *testing.T) {
	const api, errs, maps, raft = "\t\"raftkv/part5-dedup/api\"\n", "\t\"errors\"\n", "\t\"maps\"\n", "\traft \"raftkv/part3-persistence\"\n"
	block := func(lines string) string { return "import (\n" + lines + ")\n" }
	ours, err := parsePackage(module{"ours.go": []byte("package p\n" + block(api+errs+maps+raft))})
	require.NoError(t, err)
	for _, c := range []struct{ imports, uses, want string }{
		{block(errs + "\n" + raft), "errors.A, raft.A, api.A", errs + "\n" + raft + api},
		{block(errs), "errors.A, maps.A, api.A", errs + maps + "\n" + api},
		{block(raft), "raft.A, errors.A, maps.A", errs + maps + "\n" + raft},
		{"import \"errors\" // mine\n", "errors.A, api.A", "\t\"errors\" // mine\n\n" + api},
		{"", "errors.A, maps.A, raft.A, api.A", errs + maps + "\n" + raft + api},
	} {
		code := "\nvar _ = f(" + c.uses + ")\n"
		f, err := parseGoFile("mine.go", "package p\n\n"+c.imports+code)
		require.NoError(t, err)
		text, err := f.render("mine.go", ours)
		require.NoError(t, err)
		require.Equal(t, "package p\n\n"+block(c.want)+code, string(text))
	}
}

func TestFileOfALaterLabIsNamed(t *testing.T) {
	err := load(t, "part6").checkImports("kvservice/kvservice.go", []byte(`package kvservice; import raft "raftkv/part7-reads"`))
	require.ErrorContains(t, err, "so it belongs to the lab part7; use your part6 folder")
}
