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

// form returns the form of each long function that the student has written, by name. Our own log lines differ
// between releases, so their arguments are left out, unless too little of the function would remain to compare.
func form(lab labs.Lab, files map[string][]byte) map[string]string {
	forms := map[string]string{}
	for name, body := range lab.Written(files) {
		words := wordsOf(body, true)
		if len(words) < long {
			words = wordsOf(body, false)
		}
		if len(words) >= long {
			forms[name] = strings.Join(words, " ")
		}
	}
	return forms
}

// wordsOf returns the tokens of a function's body. Comments and line breaks do not count, and a name counts only
// by its place, so renaming changes nothing. With skipMessages, it omits each argument list that starts with a string.
func wordsOf(body string, skipMessages bool) (words []string) {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(body)), []byte(body), nil, 0)
	names := map[string]int{}
	open := 0 // the unclosed parentheses of the argument list that is being skipped
	for _, tok, text := s.Scan(); tok != token.EOF; _, tok, text = s.Scan() {
		switch {
		case open > 0 && tok == token.LPAREN:
			open++
		case open > 0 && tok == token.RPAREN:
			open--
		case open > 0 || tok == token.SEMICOLON:
		case skipMessages && tok == token.STRING && len(words) > 0 && words[len(words)-1] == "(":
			open = 1
		case tok == token.IDENT:
			if names[text] == 0 {
				names[text] = len(names) + 1
			}
			words = append(words, fmt.Sprint("name", names[text]))
		default:
			words = append(words, tok.String())
		}
	}
	return words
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
