package promise

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Commands returns a line for c, for each command below it, and for each of their aliases and
// flags. Hidden ones count, too.
func Commands(c *cobra.Command) []string {
	path := c.CommandPath()
	lines := []string{path}
	for _, alias := range c.Aliases {
		lines = append(lines, fmt.Sprintf("%s: also %s", path, alias))
	}
	c.InitDefaultVersionFlag()
	add := func(f *pflag.Flag) {
		lines = append(lines, fmt.Sprintf("%s --%s: %s", path, f.Name, cmp.Or(f.Value.Type(), "string")))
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
