package labs

// A student can run a command in any folder of a lab, and can keep copies of the part's folder beside the original.
// This file decides which lab and which files are meant.

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"raftkv/internal/userfile"
)

// In returns the lab to which the folder dir belongs. A part's folder, or a copy that is named after a part, belongs to
// that part. Any other copy belongs to the part whose unedited doc.go it contains, unless it is a lab's root or lies
// above one. Otherwise the parts in the surrounding module decide.
func In(dir string) (Lab, error) {
	full, err := userfile.Abs(dir)
	if err != nil {
		return Lab{}, err
	}
	var inModule, copied []Lab
	var described Lab
	var describedCopy, nearestModule string // each is dir or one of its ancestors, so the longer path is nearer
	for _, part := range Parts() {
		lab, err := Load(part)
		if err != nil {
			return lab, err
		}
		place := lab.placeOf(full)
		if filepath.Base(full) == lab.Dir || place.copy != "" && lab.isNamedIn(place.copy) {
			return lab, nil
		}
		if place.module != "" {
			inModule = append(inModule, lab)
		}
		if len(place.module) > len(nearestModule) {
			nearestModule = place.module
		}
		if lab.isWholeCopy(place) {
			copied = append(copied, lab)
		}
		if len(place.copy) > len(describedCopy) && lab.isDescribedIn(place.copy) {
			described, describedCopy = lab, place.copy
		}
	}
	found := inModule
	if len(copied) > 0 {
		found = copied
	}
	if len(describedCopy) > len(nearestModule) {
		if len(copied) == 0 || slices.ContainsFunc(copied, func(l Lab) bool { return l.Part == described.Part }) {
			return described, nil
		}
		found = nil // the file names suggest one part, and doc.go another
	}
	if n := len(found); n > 1 && !slices.ContainsFunc(found[:n-1], func(l Lab) bool { return !found[n-1].StandsOn(l) }) {
		found = found[n-1:]
	}
	if len(found) != 1 {
		return Lab{}, fmt.Errorf("cannot tell which part is in %s; use --part part1", dir)
	}
	return found[0], nil
}

// Locate returns the root of the student's module if dir is a folder in it, and otherwise dir. A folder that has its
// own copy of the student's files counts by itself, so Locate returns it for every folder in it. If dir is relative,
// so is the result, unless a symbolic link is in the way.
func (l Lab) Locate(dir string) string {
	full, err := userfile.Abs(dir)
	if err != nil || !isFolder(dir) {
		return dir
	}
	place := l.placeOf(full)
	root := cmp.Or(place.copy, place.module, full)
	for ; full != root; full = filepath.Dir(full) {
		dir = filepath.Join(dir, "..")
	}
	if !userfile.Same(dir, root) {
		return root
	}
	return dir
}

// IsInCopy reports whether dir is in a copy of the part's folder, in a module that also has the original.
func (l Lab) IsInCopy(dir string) bool {
	full, err := userfile.Abs(dir)
	return err == nil && l.hasOriginal(l.placeOf(full))
}

// place says where a folder lies. Its fields are the absolute paths of that folder or of folders above it, or "".
type place struct {
	module string // the student's module, which has the part's folder
	copy   string // a folder other than the part's that has its own copy of the student's files
}

// placeOf looks at the folder with the absolute path full, and at those above it.
func (l Lab) placeOf(full string) (p place) {
	for inPart := false; full != filepath.Dir(full); full = filepath.Dir(full) {
		// A lab can lie inside our repository, whose solution must not pass for the student's code.
		if exists(full, l.Dir) && (inPart || !exists(full, "cmd", "raftlab")) {
			p.module = full
			break
		}
		if p.copy == "" && l.isCopy(full) {
			p.copy = full
		}
		if inPart = filepath.Base(full) == l.Dir; exists(full, "go.mod") {
			break
		}
	}
	return p
}

// isCopy reports whether a folder has its own copy of the student's files. The folders that we hand out are not
// copies, although they share file names: every Raft has an election.go, and kvservice has a snapshot.go of its own.
func (l Lab) isCopy(folder string) bool {
	name := filepath.Base(folder)
	if slices.Contains(l.Folders(), name) || name == l.Dir || l.isOfAnotherPart(name) {
		return false
	}
	if l.isNamedIn(folder) {
		isLinkToPart := userfile.Same(folder, filepath.Join(folder, "..", l.Dir))
		return !isLinkToPart && slices.ContainsFunc(l.Files, func(file string) bool { return exists(folder, file) })
	}
	return exists(folder, l.Files[0]) || exists(folder, path.Base(l.Files[0])) // the latter in a copy of kvservice
}

// isNamedIn reports whether a folder is named after the lab, as part1-election-v2 and part1-old are.
func (l Lab) isNamedIn(folder string) bool {
	return strings.HasPrefix(filepath.Base(folder), l.Part+"-")
}

// isDescribedIn reports whether a folder has the doc.go that we hand out with the lab. That distinguishes labs
// that share file names, such as labs 1 and 2.
func (l Lab) isDescribedIn(folder string) bool {
	const doc = "doc.go"
	text, err := userfile.Read(filepath.Join(folder, doc))
	if err != nil {
		return false
	}
	ours, err := os.ReadFile(filepath.Join(l.root, l.Dir, doc))
	return err == nil && !isEdited(path.Join(l.Dir, doc), text, ours)
}

// hasOriginal reports whether p has both a copy and the module's own folder for the part. The copy must be whole or named
// after the lab, because the labs share file names.
func (l Lab) hasOriginal(p place) bool {
	return p.module != "" && l.isNamedIn(p.copy) || l.isWholeCopy(p)
}

// isWholeCopy reports whether both the copy and the module around it have all of the student's files.
func (l Lab) isWholeCopy(p place) bool {
	if p.copy == "" || p.module == "" {
		return false
	}
	_, errCopy := l.Read(p.copy)
	_, errModule := l.Read(p.module)
	return errCopy == nil && errModule == nil
}

// isOfAnotherPart reports whether name begins with the whole name of another part's folder, as in lab 1 both
// part2-commands and its copy part2-commands-v2 do.
func (l Lab) isOfAnotherPart(name string) bool {
	part, _, _ := strings.Cut(name, "-")
	other, err := Load(part)
	return err == nil && part != l.Part && strings.HasPrefix(name, other.Dir)
}

func exists(elem ...string) bool {
	_, err := os.Stat(filepath.Join(elem...))
	return err == nil
}
