package grade

import (
	"fmt"
	"go/scanner"
	"go/token"
	"maps"
	"slices"
	"strings"

	"raftkv/internal/labs"
)

// published is the login of the solution in this repository.
const published = "the published solution"

// long is the number of words from which on two people do not write the same function.
const long = 40

// form returns the form of each long function that the student has written, by name. Comments, line breaks
// and the arguments of kvlog are not compared, and a name counts only by its place, so renaming changes nothing.
func form(lab labs.Lab, files map[string][]byte) map[string]string {
	forms := map[string]string{}
	for name, body := range lab.Written(files) {
		fset := token.NewFileSet()
		var s scanner.Scanner
		s.Init(fset.AddFile(name, -1, len(body)), []byte(body), nil, 0)
		var words []string
		inLog, logWords := false, 0
		names := map[string]int{}
		for _, tok, text := s.Scan(); tok != token.EOF; _, tok, text = s.Scan() {
			if inLog = text == "kvlog" || inLog && tok != token.SEMICOLON; inLog {
				logWords++
				continue
			}
			word := tok.String()
			if tok == token.IDENT {
				if names[text] == 0 {
					names[text] = len(names) + 1
				}
				word = fmt.Sprint("name", names[text])
			}
			if tok != token.SEMICOLON {
				words = append(words, word)
			}
		}
		if len(words)+logWords >= long {
			forms[name] = strings.Join(words, " ")
		}
	}
	return forms
}

// givenForms returns the forms that the lab's functions have in our earlier parts. A student who carries
// code from lab to lab can have got them from us, so they are no sign of copying.
func givenForms(lab labs.Lab) (map[string]bool, error) {
	earlier, err := lab.Earlier()
	given := map[string]bool{}
	for _, l := range earlier {
		files, err := l.Solution()
		if err != nil {
			return nil, err
		}
		for _, text := range form(lab, files) {
			given[text] = true
		}
	}
	return given, err
}

// ownForms is form without the functions that we have given.
func ownForms(lab labs.Lab, files map[string][]byte, given map[string]bool) map[string]string {
	forms := form(lab, files)
	maps.DeleteFunc(forms, func(_, text string) bool { return given[text] })
	return forms
}

// sameAs says whose functions a student's are like, if that is more than half of them. forms
// has the functions of all students, by login. If they are the published ones, it names no
// other student.
func sameAs(login string, forms map[string]map[string]string) string {
	var found []string
	for _, other := range append([]string{published}, slices.Sorted(maps.Keys(forms))...) {
		same := 0
		for name, text := range forms[login] {
			if forms[other][name] == text {
				same++
			}
		}
		if other == login || same*2 <= len(forms[login]) {
			continue
		}
		found = append(found, fmt.Sprintf("%s (%d of %d functions)", other, same, len(forms[login])))
		if other == published {
			break
		}
	}
	return strings.Join(found, ", ")
}
