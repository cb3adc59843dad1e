package grade

import (
	"regexp"
	"strings"
)

// ourTestData matches the test data in a clone of raftkv, which includes the solutions of all releases.
var ourTestData = regexp.MustCompile(`(^|/)internal/.+/testdata/`)

// markCloned marks the folders that are in a submission only because it contains a whole clone of raftkv. A folder
// that is named after the lab is the student's if it has been changed, because some students work in our part or in
// a copy of it.
func (t *taker) markCloned(all []*folder, sources []source) {
	for _, s := range sources {
		root, isClone := strings.CutSuffix(s.name, "cmd/raftlab/main.go") // every release has it, and no lab folder does
		if !isClone {
			continue
		}
		for _, f := range all {
			if f.inOurFolders(root) {
				unchanged := t.isPublished(f) && !t.isSkeleton(f.files)
				f.cloned = unchanged || !strings.Contains(strings.TrimPrefix(f.name, root), t.lab.Part)
			}
		}
	}
}

// inOurFolders reports whether all of the folder's lab files lie in raftkv's own folders, in the clone at root. The
// folder's name would not tell, because homeOf groups the store's kvservice under the root itself.
func (f *folder) inOurFolders(root string) bool {
	for _, s := range f.files {
		if name, inside := strings.CutPrefix(s.name, root); !inside || !ourFolder.MatchString(name) {
			return false
		}
	}
	return true
}
