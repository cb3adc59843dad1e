package labs

import (
	"maps"
	"slices"
	"strings"
)

// upgrade brings one package of a student from the old lab to the new one. It starts from the
// student's files, and changes them one declaration at a time:
//
//   - A declaration that is new in our code is inserted. If it is a hole, it is inserted as a hole.
//   - A function that is or was a hole belongs to the student. It keeps its body. If it must
//     change, it gets the question from cut.txt.
//   - Any other declaration gets our changes, merged with those of the student.
//   - A declaration that we have removed is deleted. If the student has changed it, it stays as a comment.
//
// A hole is a function whose body the skeleton leaves out, and cut.txt is the lab's description. The
// field base is our solution of the old lab, mine is the student's code, and next is the skeleton of the
// new lab. All three have only the files that a student can change, by their paths in the new module.
type upgrade struct {
	*carrier
	base, mine, next goPackage
}

// mergeByHand is the title of the comment that holds our version of a declaration that could not be
// merged. It must fit on one line; see [Lab.withoutTodo].
const mergeByHand = "This lab changes the same lines as you. Merge its version into yours:"

// run applies the upgrade to u.mine. The argument fixed holds our files of the package that students
// cannot change.
func (u upgrade) run(fixed module) {
	for _, file := range slices.Sorted(maps.Keys(u.base)) {
		for _, base := range u.base[file].decls {
			if next, _ := u.next.find(base.names...); next == nil {
				u.remove(base)
			}
		}
	}
	for _, file := range slices.Sorted(maps.Keys(u.next)) {
		if ours := u.next[file]; u.mine[file] == nil {
			u.mine[file] = &goFile{head: ours.head, tail: ours.tail, imports: ours.imports}
		}
		for _, next := range u.next[file].decls {
			base, _ := u.base.find(next.names...)
			mine, _ := u.mine.find(next.names...)
			switch {
			case mine != nil && base != nil:
				u.update(base, mine, next)
			case base == nil || next.isHole():
				u.insert(file, next)
			}
		}
	}
	for u.restoreOne(fixed) {
	}
}

// insert adds one of our declarations to the student's file. To keep our order, it goes after the
// closest preceding declaration of our file that the student's file also has.
func (u upgrade) insert(file string, next *decl) {
	f, at := u.mine[file], 0
	for _, ours := range u.next[file].decls {
		if ours == next {
			break
		}
		if mine, in := u.mine.find(ours.names...); in == file {
			at = slices.Index(f.decls, mine) + 1
		}
	}
	f.decls = slices.Insert(f.decls, at, new(*next))
}

// restoreOne finds a declaration of ours that the student has deleted although the code refers to it, and
// inserts it. It reports whether it has inserted a declaration. The caller must then call it again,
// because the inserted code can refer to further missing declarations.
func (u upgrade) restoreOne(fixed module) bool {
	var used []string
	for _, f := range u.mine {
		used = append(used, tokens(f.String())...)
	}
	for _, text := range fixed {
		used = append(used, tokens(string(text))...)
	}
	for _, file := range slices.Sorted(maps.Keys(u.next)) {
		for _, next := range u.next[file].decls {
			if mine, _ := u.mine.find(next.names...); mine == nil && len(next.names) > 0 && slices.Contains(used, next.shortName()) {
				u.insert(file, next)
				u.notef("Your code has no `%s`, but this lab uses the name, so you get ours.", next.names[0])
				return true
			}
		}
	}
	return false
}

// update changes the student's version of a declaration (mine) for the new lab. base and next are our
// versions in the old and the new lab.
func (u upgrade) update(base, mine, next *decl) {
	if short := u.previous().commentOf(base); short != "" { // the student has passed the trap, and gets the explanation
		mine.doc = strings.Replace(mine.doc, short, base.doc, 1)
	}
	mine.doc = mergeDoc(base.doc, mine.doc, next.doc)
	switch {
	case mine.isHole() && next.isHole():
		mine.code = next.code
	case u.isStudents(next):
		mine.code = withNewParameters(base.code, mine.code, next.code)
		if mine.isHole() {
			u.notef("`%s` is still a hole from an earlier lab.", next.shortName())
		}
		if i := slices.IndexFunc(u.lab.changes, func(c Change) bool { return next.is(c.Function) }); i >= 0 {
			mine.doc = joinComments(mine.doc, comment(u.lab.todo()+u.lab.changes[i].Question))
		}
	case mine.code == base.code:
		mine.code = next.code
	case base.code != next.code:
		merged, ok := mergeCode(base.code, mine.code, next.code)
		if mine.code = merged; !ok {
			mine.doc = joinComments(mine.doc, commentOut(u.lab.todo()+mergeByHand, next.code))
			u.notef("You must merge `%s` by hand: this lab changes lines that you have changed, too. Its version is in a TODO comment above yours.", next.names[0])
		} else if next.isFunc {
			u.notef("`%s` has both your changes and this lab's. Review the result.", next.names[0])
		}
	}
}

// remove removes the student's version of a declaration that the new lab does not have. If the student
// wrote or changed it, it stays as a comment.
func (u upgrade) remove(base *decl) {
	mine, _ := u.mine.find(base.names...)
	if mine == nil || len(mine.names) > len(base.names) { // the student has added names to this var, const or type group
		return
	}
	if u.isStudents(base) || mine.doc+mine.code != base.doc+base.code {
		mine.lead += commentOut(u.lab.Part+" has no "+base.shortName()+"; README.md says why. This was yours:", mine.doc+mine.code)
		u.notef("This lab has no `%s`. Yours stays as a comment.", base.names[0])
	}
	*mine = decl{lead: strings.TrimRight(mine.lead, "\n")}
}
