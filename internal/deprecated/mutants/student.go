package mutants

import (
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"raftkv/internal/scenario"
	"raftkv/internal/userfile"
)

// testImports are the packages that a student's tests can import. The list has no package for
// random numbers or files, because a test must give the same result each time.
var testImports = []string{
	"cmp", "errors", "fmt", "maps", "math", "slices", "sort", "strconv", "strings", "testing", "time",
	"github.com/stretchr/testify/assert", "github.com/stretchr/testify/require",
	"raftkv/rafttest",
}

// The lab skeletons of release 0.1 (commit 88035eb) have a small substitute for testify. The
// function read replaces its import with the real testify.
const (
	shippedRequire = `"raftkv/internal/require"`
	testify        = `"github.com/stretchr/testify/require"`
)

// student is a student's submission.
type student struct {
	files   map[string][]byte // test files, by name
	stories map[string]string // scripted runs in the format of package scenario, by name
	tests   []string          // the names of all tests, including a subtest for each story
}

// storyTest is the name of the generated test that plays the student's stories.
const storyTest = "TestStudentStory"

// read reads the tests (*_test.go) and the stories (*.txt) in a folder, and the stories in its
// subfolder "scenarios". It skips files that have the name of one of the part's own tests, because
// the student has not written those.
func read(dir string, p part) (student, error) {
	s := student{files: map[string][]byte{}, stories: map[string]string{}}
	for _, pattern := range []string{"*_test.go", "*.txt", "scenarios/*.txt"} {
		paths, err := userfile.Glob(dir, pattern)
		if err != nil {
			return student{}, err
		}
		for _, path := range paths {
			name := filepath.Base(path)
			if slices.Contains(p.ownTests, name) {
				continue
			}
			info, err := os.Lstat(path)
			if err != nil {
				return student{}, err
			}
			if !info.Mode().IsRegular() || info.Size() > 256<<10 {
				return student{}, fmt.Errorf("%s is no file of at most 256 kB", name)
			}
			text, err := userfile.ReadText(path)
			if err != nil {
				return student{}, err
			}
			if story, ok := strings.CutSuffix(name, ".txt"); ok {
				s.stories[strings.Join(strings.Fields(story), "_")] = string(text)
			} else {
				s.files[name] = bytes.ReplaceAll(text, []byte(shippedRequire), []byte(testify))
			}
		}
	}
	if why := inspect(s.files, slices.Concat(testImports, p.imports)); why != "" {
		return student{}, errors.New(why)
	}
	if err := s.findTests(); err != nil {
		return student{}, err
	}
	if len(s.stories) > 0 && p.core == "" {
		return student{}, errors.New("scenarios are about a core, and this part is a service: write tests")
	}
	for name, text := range s.stories {
		if _, err := scenario.Parse(name+".txt", text); err != nil {
			return student{}, err
		}
		s.tests = append(s.tests, storyTest+"/"+name)
	}
	slices.Sort(s.tests)
	if len(s.tests) == 0 {
		return student{}, fmt.Errorf("%s has no tests of its own: files *_test.go with functions TestX, or scenarios *.txt", dir)
	}
	return s, nil
}

func (s *student) findTests() error {
	for name, text := range s.files {
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, decl := range file.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if ok && fn.Recv == nil && strings.HasPrefix(fn.Name.Name, "Test") && fn.Name.Name != "TestMain" {
				s.tests = append(s.tests, fn.Name.Name)
			}
		}
	}
	return nil
}

// storyFile returns the source of a test file that plays the student's stories on the part's core.
func (s student) storyFile(p part) string {
	var b strings.Builder
	fmt.Fprintf(&b, `package %s_test

import (
	"testing"

	"raftkv/internal/parts"
	"raftkv/internal/scenario"
)

func %s(t *testing.T) {
	for name, text := range studentStories {
		t.Run(name, func(t *testing.T) {
			story, err := scenario.Parse(name+".txt", text)
			if err == nil {
				err = story.Play(parts.%s, %v)
			}
			if err != nil {
				t.Fatal(err)
			}
		})
	}
}

var studentStories = map[string]string{
`, p.pkg, storyTest, p.core, p.volatile)
	for _, name := range slices.Sorted(maps.Keys(s.stories)) {
		fmt.Fprintf(&b, "\t%s: %s,\n", strconv.Quote(name), strconv.Quote(s.stories[name]))
	}
	b.WriteString("}\n")
	return b.String()
}
