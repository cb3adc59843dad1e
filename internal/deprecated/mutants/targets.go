package mutants

import (
	"embed"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"raftkv/internal/bugs"
	"raftkv/internal/userfile"
)

// part is what this package must know about a part of the tutorial.
type part struct {
	dir, pkg string
	imports  []string // what its tests can import besides testImports
	core     string   // the name of its constructor in package parts; "" if the part is a key/value service
	volatile bool     // true if the part saves nothing, so no state survives a crash
	variants []string // correct changes: PART/NAME for internal/labs/PART/variants/NAME.txt
	ownTests []string // the names of its own test files
}

var parts = map[string]part{
	"part1": {
		dir: "part1-election", pkg: "raft", core: "Part1", volatile: true,
		imports:  []string{"raftkv/part1-election", "raftkv/rafttest/part1"},
		variants: []string{"part1/last-is-asked-first", "part1/no-vote-beside-a-leader", "part1/terms-skip-numbers", "part1/votes-in-a-list"},
	},
	"part2": {
		dir: "part2-commands", pkg: "raft", core: "Part2", volatile: true,
		imports:  []string{"raftkv/part2-commands", "raftkv/rafttest/part2"},
		variants: []string{"part2/begins-at-the-beginning", "part2/commit-by-sorting", "part2/copies-its-entries", "part2/one-entry-a-message", "part2/terms-skip-numbers"},
	},
	"part3": {
		dir: "part3-persistence", pkg: "raft", core: "Part3",
		imports:  []string{"raftkv/part3-persistence", "raftkv/rafttest/part3"},
		variants: []string{"part3/commit-by-sorting", "part3/entries-wait-for-the-disk", "part3/steps-back-one-by-one", "part3/terms-skip-numbers"},
	},
	"part4": {
		dir: "part4-kvservice", pkg: "part4",
		imports:  []string{"raftkv/part3-persistence", "raftkv/part4-kvservice/api", "raftkv/rafttest/part4"},
		variants: []string{"part3/entries-wait-for-the-disk", "part4/lost-before-carried-out", "part3/terms-skip-numbers"},
	},
	"part5": {
		dir: "part5-dedup", pkg: "part5",
		imports:  []string{"raftkv/part3-persistence", "raftkv/part5-dedup/api", "raftkv/rafttest/part5"},
		variants: []string{"part3/entries-wait-for-the-disk", "part3/terms-skip-numbers", "part5/unknown-clients-apart"},
	},
}

// A student's tests are compiled in the part's package. An adapter file for each part gives them
// the function NewNode or NewService.
//
//go:embed adapters/*.go.txt
var adapters embed.FS

const adapterFile = "adapter_rafttest_test.go"

// formerTests are the test files that came with the lab skeletons of release 0.1 (commit 88035eb).
var formerTests = []string{adapterFile, "adapter_test.go"}

// withoutStories lists the correct variants on which a student's stories (scripted runs) are not
// played. A story names terms and entries by their numbers, and these variants choose other terms
// or send other entries.
var withoutStories = []string{"terms-skip-numbers", "begins-at-the-beginning"}

// unseen lists the files of the parts that rafttest does not run, because they use goroutines, the
// clock, HTTP or the real client. No test in virtual time can find a bug in these files.
var unseen = []string{"/server.go", "/handlers.go", "/api/api.go", "/kvclient/kvclient.go"}

// unseenBugs are in files that rafttest runs, but they show only with concurrent goroutines.
var unseenBugs = []string{"lost-leadership-called-failure", "register-after-submit", "waiter-left-behind"}

// seen reports whether a test in virtual time can detect a change to a file.
func (p part) seen(file string) bool {
	return strings.HasPrefix(file, p.dir+"/") &&
		!slices.ContainsFunc(unseen, func(end string) bool { return strings.HasSuffix(file, end) })
}

// Targets returns what the tests for a part are run against: the solution, its correct variants,
// and then the bugs.
func Targets(root, name string) ([]Target, error) {
	p, ok := parts[name]
	if !ok {
		return nil, fmt.Errorf("there is no part %q; there are part1 to part5", name)
	}
	targets := []Target{{Name: "solution", Title: "the part as it is", right: true, letter: true}}
	for _, variant := range p.variants {
		folder, file, _ := strings.Cut(variant, "/")
		t, _, err := readEdit(root, filepath.Join(root, "internal", "labs", folder, "variants", file+".txt"))
		if err != nil {
			return nil, err
		}
		t.right, t.letter = true, !slices.Contains(withoutStories, file)
		targets = append(targets, t)
	}
	zoo, err := bugs.Bugs(root)
	if err != nil {
		return nil, err
	}
	for _, b := range zoo {
		b.Change = slices.DeleteFunc(b.Change, func(h bugs.Hunk) bool { return !p.seen(h.File) })
		if b.Harmless || len(b.Change) == 0 || slices.Contains(unseenBugs, b.Name) {
			continue
		}
		changed, err := b.Apply(root)
		if err != nil {
			return nil, err
		}
		targets = append(targets, Target{Name: b.Name, Title: b.Title, changed: changed})
	}
	if p.core != "" {
		return targets, nil
	}
	// Few of the service bugs in docs/zoo can be found in virtual time, so also use the lab's
	// examples of wrong submissions.
	wrong, err := userfile.Glob(filepath.Join(root, "internal", "labs", name, "wrong"), "*.txt")
	if err != nil {
		return nil, err
	}
	for _, file := range wrong {
		t, compiles, err := readEdit(root, file)
		if err != nil {
			return nil, err
		}
		if compiles && !slices.ContainsFunc(targets, func(other Target) bool { return maps.Equal(other.changed, t.changed) }) {
			targets = append(targets, t)
		}
	}
	return targets, nil
}

// readEdit reads a file that describes a variant of the solution: header fields, an empty line, and a
// [bugs.Change].
func readEdit(root, file string) (t Target, compiles bool, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return t, false, err
	}
	fields, diff, _ := strings.Cut(string(text), "\n\n")
	t.Name = strings.TrimSuffix(filepath.Base(file), ".txt")
	for field := range strings.Lines(fields) {
		if title, ok := strings.CutPrefix(field, "title: "); ok {
			t.Title = strings.TrimSpace(title)
		}
	}
	change, err := bugs.ParseChange(diff)
	if err == nil {
		t.changed, err = change.Apply(root)
	}
	if err != nil {
		return t, false, fmt.Errorf("%s: %w", file, err)
	}
	return t, !strings.Contains(fields, "no program:"), nil
}
