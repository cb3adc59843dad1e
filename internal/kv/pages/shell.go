package pages

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// Commands are split with regular expressions. A real shell parser would refuse the placeholders and
// optional parts that the pages write in the style of a manual.
var (
	word = `(?:'[^']*'|"[^"]*"|\$\(\(.*?\)\)|<[a-z]+>|[^\s|;&<>()'"])+`
	// token is a comment, a redirection, the end of a command, or a word.
	token      = regexp.MustCompile(`#.*|\d?[<>]+&? *` + word + `|[|;&()]|` + word)
	redirect   = regexp.MustCompile(`^\d?[<>]`)
	quoted     = regexp.MustCompile(`'([^']*)'|"([^"]*)"`)
	assignment = regexp.MustCompile(`^\w+=`)
	toFillIn   = regexp.MustCompile(`[…$]|<[a-z]+>|(^|[^\w-])[A-Z]+\b`)
)

// Placeholder reports whether the reader or the shell must fill in a part of the word, as in NAME or $n.
func Placeholder(word string) bool { return toFillIn.MatchString(word) }

// notCommands matches lines that begin like a command, but are a command's output or the first line of
// a file.
var notCommands = regexp.MustCompile(`^(raftkv|raftlab|go) \d|^raftkv [a-z ]+, format \d`)

// callsIn returns the calls of raftkv, raftlab, go, make and the scripts in .ci that a shell line
// contains.
func callsIn(line string) (calls []Command) {
	if notCommands.MatchString(line) {
		return nil
	}
	var words []string
	for _, t := range append(token.FindAllString(line, -1), ";") {
		switch {
		case strings.HasPrefix(t, "#"), redirect.MatchString(t):
		case strings.Contains("|;&()", t):
			if c, ours := callOf(words); ours {
				calls = append(calls, c)
			}
			words = nil
		default:
			words = append(words, quoted.ReplaceAllString(strings.Trim(t, "[]"), "$1$2"))
		}
	}
	return calls
}

// The constant more stands for arguments that the page leaves out, or that come from xargs or from the
// environment.
const more = "…"

// beforeACommand lists the shell words that are followed by a command.
var beforeACommand = []string{"do", "then", "else", "if", "until", "while", "!", "exec", "sudo", "time", "xargs"}

func callOf(words []string) (c Command, ours bool) {
	for len(words) > 0 && (assignment.MatchString(words[0]) || slices.Contains(beforeACommand, words[0])) {
		if words[0] == "xargs" || strings.HasPrefix(words[0], "RAFTKV_") {
			words = append(words, more)
		}
		words = words[1:]
	}
	if len(words) > 4 && slices.Equal(words[:3], []string{"docker", "compose", "exec"}) {
		words = words[4:]
	}
	if len(words) > 1 && words[0] == "go" && words[1] == "run" {
		if at := slices.IndexFunc(words, func(w string) bool { return w == "./cmd/raftkv" || w == "./cmd/raftlab" }); at > 0 {
			return Command{Program: path.Base(words[at]), Args: words[at+1:]}, true
		}
	}
	if len(words) == 0 {
		return Command{}, false
	}
	switch name := path.Base(words[0]); {
	case strings.HasPrefix(words[0], ".ci/"):
		return Command{Program: words[0], Args: words[1:]}, true
	case len(words) > 1 && slices.Contains([]string{"raftkv", "raftlab", "go", "make"}, name):
		return Command{Program: name, Args: words[1:], Bare: name == words[0]}, true
	}
	return Command{}, false
}
