package commands

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// singleFlags select keys or students, or set a condition. Whoever gives two values means both, so the second
// must not replace the first. Any other flag can be overridden, as it often is after an alias.
var singleFlags = []string{"prefix", "only", "if-version", "min"}

// single is a flag's value that can be set only once, or again to the same value.
type single struct {
	pflag.Value
	given bool
}

func (v *single) Set(text string) error {
	before := v.String()
	if err := v.Value.Set(text); err != nil {
		return err
	}
	if v.given && v.String() != before {
		return fmt.Errorf("it is already %q; give the flag only once", before)
	}
	v.given = true
	return nil
}

// RefuseSlips returns an error for a command line that cobra would accept, but not read as it was meant.
func RefuseSlips(root *cobra.Command, line []string) error {
	cmd, words, err := root.Find(line)
	if err != nil {
		return nil // cobra reports an unknown command itself
	}
	for i := 0; i < len(words) && words[i] != "--"; i++ {
		word := words[i]
		if len(word) > 2 && word[0] == '-' {
			// Package pflag reads -out as -o ut.
			if flag := cmd.Flags().ShorthandLookup(word[1:2]); flag != nil && strings.HasPrefix(word[1:], flag.Name) {
				return fmt.Errorf("%q has only one dash; use --%s or -%s", word, flag.Name, flag.Shorthand)
			}
		}
		if NeedsValue(cmd, word) {
			i++
		}
		// In "--endpoints A, B", the shell makes B an argument. Nothing tells such an address from a key or a prefix.
		argumentFollows := i+1 < len(words) && !strings.HasPrefix(words[i+1], "-")
		if strings.HasPrefix(word, "--endpoints") && argumentFollows && strings.HasSuffix(words[i], ",") {
			return fmt.Errorf("--endpoints ends in a comma, so %q could be its next address; if it is, put no space after a comma, "+
				"and otherwise remove the comma", words[i+1])
		}
	}
	return nil
}

// NeedsValue reports whether word is a flag of cmd that takes the next word as its value.
func NeedsValue(cmd *cobra.Command, word string) bool {
	var flag *pflag.Flag
	if name, isLong := strings.CutPrefix(word, "--"); isLong {
		flag = cmd.Flags().Lookup(name)
	} else if len(word) == 2 && word[0] == '-' {
		flag = cmd.Flags().ShorthandLookup(word[1:])
	}
	return flag != nil && flag.NoOptDefVal == ""
}
