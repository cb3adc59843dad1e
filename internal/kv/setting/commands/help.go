package commands

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftkv/internal/kv/setting"
)

// helpWidth is the column at which the descriptions of flags are wrapped.
const helpWidth = 110

func init() { cobra.AddTemplateFunc("plainFlags", plainFlags) }

// PlainHelp makes the help of root and of its subcommands show a switch as --try, and any other flag
// with a placeholder, as in --limit N. By default pflag prints --try[=true|false] and --limit int.
func PlainHelp(root *cobra.Command) {
	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), "Flags.FlagUsages", "Flags | plainFlags"))
}

// plainFlags returns the list of flags for the help. It lets pflag format copies of the flags, whose
// values report the placeholder as their type.
func plainFlags(flags *pflag.FlagSet) string {
	copies := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.VisitAll(func(flag *pflag.Flag) {
		shown := *flag
		placeholder, usage := setting.Placeholder(flag.Name, flag.Value.Type(), flag.Usage)
		shown.Value, shown.Usage, shown.NoOptDefVal = placeholderValue{flag.Value, placeholder}, usage, ""
		if slices.Contains([]string{"0s", "[]"}, flag.DefValue) { // zero values that pflag would print as defaults
			shown.DefValue = ""
		}
		copies.AddFlag(&shown)
	})
	return copies.FlagUsagesWrapped(helpWidth)
}

type placeholderValue struct {
	pflag.Value
	placeholder string
}

func (v placeholderValue) Type() string { return v.placeholder }
