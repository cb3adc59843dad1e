package bugs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"raftkv/internal/userfile"
)

// Folder is the folder of the bugs' pages, relative to the root of the repository.
const Folder = "docs/zoo"

// Bug is one page of docs/zoo.
type Bug struct {
	Name  string // the page's file name without .md
	Title string // what the code does wrong, in one line
	Area  string // such as votes, log, disk or sessions

	// Property is what the bug breaks. The output of each probe must contain one of
	// Shows, or Property if Shows is empty.
	Property string
	Shows    []string

	// Harmless marks a famous mistake that does no harm in this code. The page says why.
	// Its probes must pass.
	Harmless bool

	Probes []Probe

	Text   string // the whole page
	Diff   string // the patch, as it stands on the page
	Change Change // the same patch, parsed
}

// Unpack returns a folder with the sources that the running program carries inside. Only raftlab
// sets it. So a changed page or test does not make the go command build other programs again.
var Unpack func() (root string, err error)

// Root returns the root of the repository: the folder with go.mod. It looks for it in
// dir and above. If it is not there, the environment variable RAFTKV can name it. The
// next place is the folder of the running program and above, such as bin/raftlab. The last
// one is [Unpack].
func Root(dir string) (string, error) {
	program, err := os.Executable()
	if err != nil {
		return "", err
	}
	for _, from := range []string{dir, os.Getenv("RAFTKV"), filepath.Dir(program)} {
		if from == "" {
			continue
		}
		if from, err = userfile.Abs(from); err != nil {
			return "", err
		}
		for {
			if _, err := os.Stat(filepath.Join(from, filepath.FromSlash(Folder))); err == nil {
				return from, nil
			}
			parent := filepath.Dir(from)
			if parent == from {
				break
			}
			from = parent
		}
	}
	if Unpack != nil {
		return Unpack()
	}
	return "", errors.New("the sources of raftkv are not here: go to their folder, or set RAFTKV to it")
}

// Bugs returns all bugs of the repository at root, in the order of their names.
func Bugs(root string) ([]Bug, error) {
	files, err := userfile.Glob(root, Folder+"/*.md")
	if err != nil {
		return nil, err
	}
	var bugs []Bug
	for _, file := range files {
		if filepath.Base(file) == "README.md" {
			continue
		}
		text, err := userfile.ReadText(file)
		if err != nil {
			return nil, err
		}
		if !partOfAPage.Match(text) { // a reader's notes
			continue
		}
		b, err := parse(strings.TrimSuffix(filepath.Base(file), ".md"), string(text))
		if err != nil {
			return nil, fmt.Errorf("%s/%s%w", Folder, filepath.Base(file), err)
		}
		bugs = append(bugs, b)
	}
	return bugs, nil
}

// Named returns the bugs with these names, or all bugs if there are no names.
func Named(bugs []Bug, names []string) ([]Bug, error) {
	if len(names) == 0 {
		return bugs, nil
	}
	var found []Bug
	for _, name := range names {
		i := slices.IndexFunc(bugs, func(b Bug) bool { return b.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("no bug is named %q; raftlab zoo list prints the names", name)
		}
		found = append(found, bugs[i])
	}
	return found, nil
}

// Page returns the path of the bug's page, relative to the root.
func (b Bug) Page() string { return Folder + "/" + b.Name + ".md" }

// Apply returns the files that the bug changes in the repository at root, with the bug
// in them. It writes nothing.
func (b Bug) Apply(root string) (Files, error) {
	changed, err := b.Change.Apply(root)
	if err != nil {
		return nil, fmt.Errorf("%s does not fit the sources; if you have changed them, update the patch in %s: %w", b.Name, b.Page(), err)
	}
	return changed, nil
}

// Layer returns the layer of tests that the first probe belongs to, such as "storage".
func (b Bug) Layer() string { return b.Probes[0].Layer() }

// fails returns some texts. The output of a probe must contain one of them.
func (b Bug) fails() []string {
	if len(b.Shows) > 0 {
		return b.Shows
	}
	return []string{b.Property}
}

// partOfAPage matches a text that is meant to be the page of a bug, even if the page has a mistake.
var partOfAPage = regexp.MustCompile("## The bug|```diff")

var page = regexp.MustCompile("(?s)^# ([^\n]+)\n.*\n## The bug\n\n```text\n(.*?\n)```\n\n```diff\n(.*?\n)```\n$")

// parse reads a page. The page begins with the title. Its last section has the fields, one
// on each line, and the patch:
//
//	## The bug
//
//	```text
//	area: votes
//	property: election safety
//	test: raft TestOneVote
//	```
//
//	```diff
//	--- raft/election.go
//	 a line that stays
//	-a line that goes
//	+a line that comes
//	```
func parse(name, text string) (Bug, error) {
	at := page.FindStringSubmatchIndex(text)
	if at == nil {
		return Bug{}, errors.New(`: the page must end with "## The bug", a text block and a diff block`)
	}
	b := Bug{Name: name, Title: text[at[2]:at[3]], Text: text, Diff: text[at[6]:at[7]]}
	line := func(offset int) int { return strings.Count(text[:offset], "\n") + 1 }
	n := line(at[4])
	for field := range strings.Lines(text[at[4]:at[5]]) {
		key, value, _ := strings.Cut(strings.TrimSpace(field), ": ")
		if err := b.set(key, value); err != nil {
			return Bug{}, fmt.Errorf(":%d: %w", n, err)
		}
		n++
	}
	if b.Area == "" || b.Property == "" || len(b.Probes) == 0 {
		return Bug{}, errors.New(": the fields area, property, and test or seeds must be there")
	}
	var err error
	if b.Change, err = ParseChange(b.Diff); err != nil {
		if bad := (*LineError)(nil); errors.As(err, &bad) {
			return Bug{}, fmt.Errorf(":%d: %w", line(at[6])+bad.Line-1, bad.Err)
		}
		return Bug{}, fmt.Errorf(": %w", err)
	}
	return b, nil
}

func (b *Bug) set(key, value string) (err error) {
	switch key {
	case "area":
		b.Area = value
	case "property":
		b.Property = value
	case "shows":
		b.Shows = append(b.Shows, value)
	case "harmless":
		b.Harmless = value == "yes"
	case "test", "seeds":
		var p Probe
		if p, err = parseProbe(key, value); err == nil {
			b.Probes = append(b.Probes, p)
		}
	default:
		err = fmt.Errorf("unknown field %q", key)
	}
	return err
}
