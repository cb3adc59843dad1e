package setting

import (
	"fmt"
	"maps"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

const prefix = "RAFTKV_"

// Variable returns the name of a flag's variable: RAFTKV_LOG_LEVEL for log-level.
func Variable(flag string) string {
	return prefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// textFlags hold paths and names. Spaces are part of such a value, so only line ends are removed.
var textFlags = []string{"data", "certs", "cluster-name", "prefix"}

// Lookup returns the value of a flag's variable, without the white space that an editor may have left
// around it. An empty variable counts as not set.
func Lookup(flag string) string {
	value := os.Getenv(Variable(flag))
	if slices.Contains(textFlags, flag) {
		return strings.TrimRight(value, "\r\n")
	}
	return Trim(value)
}

// The map opposite gives, for a flag, the flag that it excludes. If one flag of such a pair is on the
// command line, the variable of the other flag is ignored.
var opposite = map[string]string{"cluster": "join", "join": "cluster"}

// Variables has the value of each flag that comes from a variable.
type Variables map[string]string

// Read sets flags from their environment variables. flags has the names of all flags, and given has the
// names of those on the command line. Read calls the function set for each flag that has a variable and is
// not on the command line. It continues after an invalid value, so that --log-format is still set and the
// caller can report the error in that format. The error names the first invalid variable.
func Read(flags, given []string, set func(flag, value string) error) (read Variables, first error) {
	read = Variables{}
	for _, flag := range flags {
		value := Lookup(flag)
		if value == "" || slices.Contains(given, flag) || slices.Contains(given, opposite[flag]) {
			continue
		}
		if err := set(flag, value); err == nil {
			read[flag] = value
		} else if first == nil {
			first = fmt.Errorf("invalid %s %q: %w", Variable(flag), value, err)
		}
	}
	return read, first
}

// Explain returns the text of an error with a note that names the variable behind each flag or value that
// the text mentions.
func (v Variables) Explain(text string) string {
	var sources []string
	for _, flag := range slices.Sorted(maps.Keys(v)) {
		if mentions(text, "--"+flag) || mentionsValue(text, v[flag]) {
			sources = append(sources, fmt.Sprintf("--%s is from %s", flag, Variable(flag)))
		}
	}
	if len(sources) == 0 {
		return text
	}
	return fmt.Sprintf("%s (%s)", text, strings.Join(sources, ", "))
}

func mentionsValue(text, value string) bool {
	// The error of a failed DNS lookup names only the host, without the port.
	if host, _, err := net.SplitHostPort(value); err == nil && host != "" && mentions(text, "lookup "+host) {
		return true
	}
	isNumber := !strings.ContainsFunc(value, func(r rune) bool { return !unicode.IsDigit(r) })
	return !isNumber && mentions(text, value) // a number in the text may be unrelated to this flag
}

// mentions reports whether text has word, and not only as a part of a longer word.
func mentions(text, word string) bool {
	found, _ := regexp.MatchString(`(^|[^\w-])`+regexp.QuoteMeta(word)+`($|[^\w-])`, text) // fails if word is not UTF-8
	return found
}

// Without returns an environment without the RAFTKV_… variables. It is for a server that a tool
// starts: the variables of the user's own servers must not change it.
func Without(environment []string) []string {
	return slices.DeleteFunc(slices.Clone(environment), func(entry string) bool {
		return strings.HasPrefix(strings.ToUpper(entry), prefix) // Windows ignores the case
	})
}
