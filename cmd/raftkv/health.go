package main

import (
	"flag"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"raftkv/internal/kv/daemon"
)

func healthCommand() *cobra.Command {
	var probe daemon.Probe
	cmd := &cobra.Command{
		Use:     "health [ADDRESS]",
		Short:   "Check a server's readiness or liveness",
		Long:    daemon.ProbeHelp,
		Example: examples("raftkv health 127.0.0.1:8080"),
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := probe.Ask(cmd.Context(), strings.Join(args, "")); err != nil {
				return refused("%v", err) // Docker knows only the exit codes 0 and 1
			}
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "ok")
			return err
		},
	}
	var flags flag.FlagSet
	probe.AddFlags(&flags)
	cmd.Flags().AddGoFlagSet(&flags)
	return cmd
}
