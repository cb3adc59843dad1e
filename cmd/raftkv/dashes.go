package main

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftkv/internal/kv/setting/commands"
)

// notAFlag matches a negative number, and a word that begins with "-test.". Package pflag would take such a
// word for a flag of go test, and silently drop it.
var notAFlag = regexp.MustCompile(`^-(\.?\d|test\.)`)

// takesData reports whether the arguments of cmd are keys and values, which can begin with a dash. For
// lock, "--" has another meaning: it begins the job.
func takesData(cmd *cobra.Command) bool {
	return cmd.Name() != "lock" && (strings.Contains(cmd.Use, "KEY") || strings.Contains(cmd.Use, "PREFIX"))
}

// allowNegativeNumbers lets `raftkv put KEY -5` work. If an argument matches notAFlag, it returns the
// command line with the flags first, then "--", and then the arguments.
func allowNegativeNumbers(root *cobra.Command, line []string) []string {
	cmd, rest, err := root.Find(line)
	if err != nil {
		return line
	}
	var job []string // of lock, with its "--"
	if at := slices.Index(rest, "--"); cmd.Name() == "lock" && at >= 0 {
		rest, job = rest[:at], rest[at:]
	}
	if !takesData(cmd) && job == nil || !slices.ContainsFunc(rest, notAFlag.MatchString) {
		return line
	}
	flags, args := strings.Fields(cmd.CommandPath())[1:], []string{"--"}
	for i := 0; i < len(rest); i++ {
		switch word := rest[i]; {
		case word == "--":
			return slices.Concat(flags, args, rest[i+1:])
		case word == "-" || !strings.HasPrefix(word, "-") || notAFlag.MatchString(word):
			args = append(args, word)
		case !commands.NeedsValue(cmd, word):
			flags = append(flags, word)
		case i+1 == len(rest):
			return append(flags, word) // cobra reports the missing value
		default:
			i++
			flags = append(flags, word, rest[i])
		}
	}
	return slices.Concat(flags, args, job)
}
