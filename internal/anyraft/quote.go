package anyraft

import (
	"runtime"
	"strings"
)

// Quote prepares a word for a command that the user can copy into a shell. It prefers double quotes,
// because cmd.exe knows no others. It uses single quotes if the word has a character that a POSIX shell
// interprets even inside double quotes.
func Quote(word string) string {
	switch {
	case runtime.GOOS != "windows" && strings.ContainsAny(word, "$`\"!\\"):
		return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	case word == "" || word[0] == '~' || strings.ContainsAny(word, " \t\n'()&;|<>*?[]{}#"):
		return `"` + word + `"`
	}
	return word
}
