package grade

import (
	"maps"
	"path"
	"slices"
	"strings"

	"raftkv/internal/labs"
)

// laterLab is a lab after the one that is marked. Students carry their code into it, so its folder
// also has all functions of the marked lab, and they are all written.
type laterLab struct {
	labs.Lab
	added []string // the declarations that it adds to the packages of the marked lab
}

func laterLabs(lab labs.Lab, solution map[string][]byte) (later []laterLab, err error) {
	known := allDeclarations(solution)
	for _, part := range labs.Parts()[slices.Index(labs.Parts(), lab.Part)+1:] {
		l, err := labs.Load(part)
		if err != nil {
			return nil, err
		}
		files, err := l.Solution()
		if err != nil {
			return nil, err
		}
		maps.DeleteFunc(files, func(name string, _ []byte) bool { return !slices.Contains(lab.Folders(), path.Dir(name)) })
		later = append(later, laterLab{l, without(allDeclarations(files), known)})
	}
	return later, nil
}

func allDeclarations(files map[string][]byte) (names []string) {
	for _, text := range files {
		names = append(names, declarations(text)...)
	}
	return names
}

// laterCode returns the later lab whose code a folder has, or "". The code decides, because students
// rename folders. But a folder with the name of the marked lab always counts as that lab.
func (t *taker) laterCode(f *folder) (part string) {
	if t.inLab(f) {
		return ""
	}
	var declared []string
	for _, s := range slices.Concat(slices.Collect(maps.Values(f.files)), f.rest) {
		declared = append(declared, declarations(s.text)...)
	}
	var known []string
	for _, l := range t.later {
		if mostlyIn(without(l.added, known), declared) {
			part = l.Part
		}
		known = append(known, l.added...)
	}
	return part
}

// besideLater reports whether a folder is in the module of a later lab, as the Raft of lab 3 is in labs 4 and 5.
func (t *taker) besideLater(f *folder, sources []source) bool {
	root, found := strings.CutSuffix(f.name, t.lab.Dir)
	return found && slices.ContainsFunc(t.later, func(l laterLab) bool {
		return l.StandsOn(t.lab) && slices.ContainsFunc(sources, func(s source) bool { return strings.HasPrefix(s.name, root+l.Dir+"/") })
	})
}

// withoutLater leaves out the folders of later labs. If no other is left, the error says so.
func (t *taker) withoutLater(all []*folder, sources []source) ([]*folder, error) {
	left := slices.DeleteFunc(slices.Clone(all), func(f *folder) bool { return t.laterCode(f) != "" })
	if len(left) == 0 {
		return nil, refusef("%v has the code of %s; hand in your folder of %s", all[0], t.laterCode(all[0]), t.lab.Part)
	}
	// Such a folder still counts if the others are not the student's work.
	isWork := func(f *folder) bool {
		return !t.besideLater(f, sources) && !t.unwritten(f.files) && !f.equals(t.solution)
	}
	if slices.ContainsFunc(left, isWork) {
		left = slices.DeleteFunc(left, func(f *folder) bool { return t.besideLater(f, sources) })
	}
	return left, nil
}
