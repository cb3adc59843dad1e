// Package commands applies package setting to a program with cobra. It is a package of its own
// because the engines' programs do not link cobra.
package commands

import (
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftkv/internal/kv/setting"
)

// ReadAsTyped applies setting.AsTyped to all flags of cmd and of its commands, and makes each of the
// singleFlags refuse a second value.
func ReadAsTyped(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		flag.Value = setting.AsTyped(flag.Name, flag.Value)
		if slices.Contains(singleFlags, flag.Name) {
			flag.Value = &single{Value: flag.Value}
		}
	})
	for _, sub := range cmd.Commands() {
		ReadAsTyped(sub)
	}
}
