package pages

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Parse parses c with the command tree of raftkv or raftlab, but runs nothing. It returns the
// subcommand with its flags set. Because that changes the tree, each call needs a new tree in the
// parameter program. A placeholder (see [Placeholder]) is accepted for any value. An inline command can
// leave out its arguments, or the value of a flag.
func (c Command) Parse(program *cobra.Command) (*cobra.Command, error) {
	program.InitDefaultHelpCmd()
	program.InitDefaultCompletionCmd()
	program.InitDefaultVersionFlag()
	cmd, args, err := program.Find(c.Args)
	if len(args) > 0 && cmd.HasSubCommands() && Placeholder(args[0]) {
		return cmd, nil
	}
	if err != nil {
		return nil, err
	}
	cmd.InitDefaultHelpFlag()
	flags := cmd.Flags()
	err = flags.ParseAll(args, func(flag *pflag.Flag, value string) error {
		err := flags.Set(flag.Name, value)
		if Placeholder(value) {
			flag.Changed = true
			return nil
		}
		return err
	})
	if noValue := (*pflag.ValueRequiredError)(nil); err != nil && (!c.Inline || !errors.As(err, &noValue)) {
		return nil, err
	}
	args = flags.Args()
	switch {
	case cmd.HasSubCommands() && len(args) > 0:
		return nil, fmt.Errorf("%s has no command %q", cmd.CommandPath(), args[0])
	case flags.Changed("help"), c.Inline && len(args) == 0:
		return cmd, nil
	case slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, more) }):
		return cmd, nil
	case len(cmd.ValidArgs) > 0 && len(args) > 0 && Placeholder(args[0]):
		args[0] = cmd.ValidArgs[0]
	}
	return cmd, errors.Join(cmd.ValidateArgs(args), cobra.OnlyValidArgs(cmd, args), cmd.ValidateRequiredFlags(), cmd.ValidateFlagGroups())
}
