package grade

import (
	"fmt"
	"go/scanner"
	"go/token"
	"iter"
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

// mostNamed is how many other students [copies.sameAs] names. If a whole class shares its code, naming everyone in each
// row would make the outputs grow with the square of the class's size.
const mostNamed = 10

// function is one way of writing one of the lab's functions.
type function struct{ name, form string }

// copies finds the students who have the same functions.
type copies struct {
	forms   map[string]map[string]string // the functions of all students, by login
	authors map[function][]string        // the sorted logins of those who have the function
}

func findCopies(forms map[string]map[string]string) copies {
	c := copies{forms: forms, authors: map[function][]string{}}
	for _, login := range slices.Sorted(maps.Keys(forms)) {
		for name, text := range forms[login] {
			c.authors[function{name, text}] = append(c.authors[function{name, text}], login)
		}
	}
	return c
}

// sameAs says who has more than half of a student's functions. If the published solution does, it names no other student.
func (c copies) sameAs(login string) string {
	if match, ok := c.match(login, published); ok {
		return match
	}
	found := map[string]string{} // by login
	end := ""
	for other := range c.candidates(login) {
		match, ok := c.match(login, other)
		if !ok || found[other] != "" {
			continue
		}
		if len(found) == mostNamed {
			end = " and others"
			break
		}
		found[other] = match
	}
	var matches []string
	for _, other := range slices.Sorted(maps.Keys(found)) {
		matches = append(matches, found[other])
	}
	return strings.Join(matches, ", ") + end
}

// candidates yields everyone who could match a student, possibly more than once. Whoever has more than half of the
// student's functions has one from the rarer half, so the functions that the whole class writes alike cost no time.
func (c copies) candidates(login string) iter.Seq[string] {
	var groups [][]string
	for _, name := range slices.Sorted(maps.Keys(c.forms[login])) {
		groups = append(groups, c.authors[function{name, c.forms[login][name]}])
	}
	slices.SortStableFunc(groups, func(a, b []string) int { return len(a) - len(b) })
	return func(yield func(string) bool) {
		for _, group := range groups[:(len(groups)+1)/2] {
			for _, other := range group {
				if !yield(other) {
					return
				}
			}
		}
	}
}

// match says how many of a student's functions someone else has, and reports whether that is more than half.
func (c copies) match(login, other string) (string, bool) {
	same := 0
	for name, text := range c.forms[login] {
		if c.forms[other][name] == text {
			same++
		}
	}
	if other == login || same*2 <= len(c.forms[login]) {
		return "", false
	}
	return fmt.Sprintf("%s (%d of %d functions)", other, same, len(c.forms[login])), true
}
