package internal

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/kv/pages"
)

var repository = os.DirFS("..")

// Every go, make and .ci command on a page, in a code block or in running text, must name only
// packages, tests, flags, targets and stages that exist. The tests of the same name in cmd/ check the
// commands of raftkv and raftlab.
func TestCommandsOfThePages(t *testing.T) {
	all, err := pages.Commands(pages.Project(t, ".."))
	require.NoError(t, err)
	checked := 0
	for _, c := range all {
		var err error
		switch {
		case c.Program == "go":
			err = checkGo(t, c)
		case c.Program == "make":
			err = allOccurIn(t, "Makefile", `(?m)^%s:`, c.Args)
		case c.Program == ".ci/run":
			err = allOccurIn(t, ".ci/run", `(?m)^(run_%s\(\)|%[1]s=\()`, c.Args)
		case strings.HasPrefix(c.Program, ".ci/"):
			_, err = fs.Stat(repository, path.Clean(c.Program))
		default:
			continue
		}
		checked++
		if err != nil {
			t.Errorf("%s: %v", c, err)
		}
	}
	require.NotZero(t, checked)
	t.Logf("%d commands", checked)
}

// A reader has installed nothing but Go. So a page that tells the reader to type raftlab must say how
// to get that program, either earlier or within the next few lines.
func TestPagesSayHowToGetRaftlab(t *testing.T) {
	all, err := pages.Commands(pages.Project(t, ".."))
	require.NoError(t, err)
	seen := map[string]bool{"CHANGELOG.md": true}
	how := regexp.MustCompile("install\\.md|go install |`go run \\./cmd/raftlab`")
	onlyNames := regexp.MustCompile(`^( [a-z]+| --[a-z-]+)*$`) // matches the name of a command and of flags, without arguments
	for _, c := range all {
		isName := c.Inline && onlyNames.MatchString(" "+strings.Join(c.Args, " "))
		if c.Program != "raftlab" || !c.Bare || isName || seen[c.Page] {
			continue
		}
		seen[c.Page] = true
		lines := strings.Split(read(t, "../"+c.Page), "\n")
		if !how.MatchString(strings.Join(lines[:min(len(lines), c.Line+5)], " ")) {
			t.Errorf("%s: write go run ./cmd/raftlab, or link to install.md before this line", c)
		}
	}
}

// A student opens a chapter from a lab's folder, where most go commands fail or find no test. So a chapter
// must send the reader to the clone before its first such command.
func TestChaptersSayWhereTheirCommandsRun(t *testing.T) {
	all, err := pages.Commands(pages.Project(t, ".."))
	require.NoError(t, err)
	seen := map[string]bool{}
	for _, c := range all {
		if c.Bare && c.Program != "go" || len(c.Args) == 0 || !strings.HasPrefix(c.Page, "docs/chapters/") || seen[c.Page] {
			continue
		}
		seen[c.Page] = true
		before := strings.Split(read(t, "../"+c.Page), "\n")[:c.Line]
		require.Contains(t, strings.Join(before, " "), "[clone of the repository]", "%s", c)
	}
	require.Greater(t, len(seen), 12)
}

// allOccurIn returns an error unless, for each of the names, the file matches the pattern with that
// name filled in.
func allOccurIn(t *testing.T, file, pattern string, names []string) error {
	for _, name := range names {
		if !pages.Placeholder(name) && !regexp.MustCompile(fmt.Sprintf(pattern, regexp.QuoteMeta(name))).MatchString(read(t, "../"+file)) {
			return fmt.Errorf("%s has no %s", file, name)
		}
	}
	return nil
}

// The flags of the go command that pages can use. Any other flag must be one of the tests' own.
var (
	goSwitches = []string{"v", "race", "short", "cover", "benchmem", "failfast"}
	goOptions  = []string{"C", "o", "run", "tags", "count", "timeout", "modfile", "overlay", "bench", "benchtime", "fuzz", "fuzztime", "cpu", "shuffle"}
)

// goCall is a command line of go test, run, build, install or vet.
type goCall struct {
	packages []string
	options  map[string]string
	ownFlags []string
}

func goCallOf(args []string) goCall {
	call := goCall{options: map[string]string{}}
	for i := 0; i < len(args); i++ {
		name, value, hasValue := strings.Cut(strings.TrimLeft(args[i], "-"), "=")
		switch {
		case strings.HasPrefix(args[i], "."):
			call.packages = append(call.packages, args[i])
		case !strings.HasPrefix(args[i], "-"), slices.Contains(goSwitches, name):
		case !slices.Contains(goOptions, name):
			call.ownFlags = append(call.ownFlags, name)
		case hasValue || i+1 == len(args):
			call.options[name] = value
		default:
			i++
			call.options[name] = args[i]
		}
	}
	return call
}

func checkGo(t *testing.T, c pages.Command) error {
	if slices.Contains([]string{"mod", "env", "get", "tool", "version", "doc", "work"}, c.Args[0]) {
		return nil // these commands name no package of this repository
	}
	if !slices.Contains([]string{"test", "run", "build", "install", "vet"}, c.Args[0]) {
		return fmt.Errorf("go has no command %s that this test knows", c.Args[0])
	}
	call := goCallOf(c.Args[1:])
	var folders []string
	for _, p := range slices.DeleteFunc(call.packages, pages.Placeholder) {
		found := foldersOf(path.Join(cmp.Or(call.options["C"], moduleOf(c.Page)), p))
		if len(found) == 0 {
			found = foldersOf(path.Clean(p)) // a page in another module can also name a package of the root module
		}
		if len(found) == 0 {
			return fmt.Errorf("there is no package %s", p)
		}
		folders = append(folders, found...)
	}
	if len(folders) == 0 {
		return nil // the command runs in the reader's own folder
	}
	for _, name := range call.ownFlags {
		if !definesFlag(t, slices.Concat(folders, []string{"rafttest"}, foldersOf(path.Dir(c.Page)+"/...")), name) {
			return fmt.Errorf("no code in %v defines the flag -%s", folders, name)
		}
	}
	pattern := call.options["run"]
	if story, ok := strings.CutPrefix(pattern, "TestScenarios/"); ok && !pages.Placeholder(story) {
		if _, err := fs.Stat(repository, "docs/stories/"+story+".txt"); err != nil {
			return err
		}
	}
	if pattern == "" || strings.Contains(read(t, "../"+c.Page), "func "+pattern+"(") { // the reader adds this test
		return nil
	}
	return pages.HasTest(repository, folders, pattern, strings.Split(call.options["tags"], ","))
}

// moduleOf returns the folder of the module that a page belongs to.
func moduleOf(page string) string {
	folder := path.Dir(page)
	if _, err := fs.Stat(repository, path.Join(folder, "go.mod")); err == nil || folder == "." {
		return folder
	}
	return moduleOf(folder)
}

// foldersOf returns the folders with Go files that a pattern such as raft/... means.
func foldersOf(pattern string) (folders []string) {
	folder, below := strings.CutSuffix(pattern, "...")
	folder = path.Clean(folder)
	if files, _ := fs.Glob(repository, path.Join(folder, "*.go")); len(files) > 0 {
		folders = append(folders, folder)
	}
	if entries, err := fs.ReadDir(repository, folder); below && err == nil {
		for _, e := range entries {
			if e.IsDir() && !strings.HasPrefix(e.Name(), ".") {
				folders = append(folders, foldersOf(path.Join(folder, e.Name(), "..."))...)
			}
		}
	}
	return folders
}

func definesFlag(t *testing.T, folders []string, name string) bool {
	definition := regexp.MustCompile(`flags?\.\w+\((&[\w.]+, )?"` + regexp.QuoteMeta(name) + `"`)
	return slices.ContainsFunc(folders, func(folder string) bool {
		files, _ := fs.Glob(repository, path.Join(folder, "*.go"))
		return slices.ContainsFunc(files, func(file string) bool { return definition.MatchString(read(t, "../"+file)) })
	})
}
