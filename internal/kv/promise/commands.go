package promise

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Commands returns a line for c, for each of its subcommands at any depth, and for each of their
// aliases and flags. Hidden commands and flags are included.
func Commands(c *cobra.Command) []string {
	path := c.CommandPath()
	lines := []string{path}
	for _, alias := range c.Aliases {
		lines = append(lines, fmt.Sprintf("%s: also %s", path, alias))
	}
	c.InitDefaultVersionFlag()
	add := func(f *pflag.Flag) {
		lines = append(lines, fmt.Sprintf("%s --%s: %s", path, f.Name, takes(f)))
		if f.Shorthand != "" {
			lines = append(lines, fmt.Sprintf("%s -%s: --%s", path, f.Shorthand, f.Name))
		}
	}
	c.LocalFlags().VisitAll(add)
	c.InheritedFlags().VisitAll(add)
	for _, below := range c.Commands() {
		lines = append(lines, Commands(below)...)
	}
	return lines
}

// takes returns the kind of value that a flag takes. For a flag defined with TextVar, pflag reports the
// Go type of the variable. Scripts cannot depend on that type, so it is not part of the promise.
func takes(f *pflag.Flag) string {
	if kind := f.Value.Type(); !strings.HasPrefix(kind, "*") {
		return kind
	}
	return "string"
}
