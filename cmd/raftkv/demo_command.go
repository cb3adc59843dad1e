package main

import (
	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/cmd/raftkv/internal/demo"
)

func demoCommand() *cobra.Command {
	config := demo.Config{
		DefaultEndpoints: defaultEndpoints,
		EndpointsEnv:     endpointsEnv,
		StatusLine: func(endpoint string, status *api.StatusResponse, problem string) string {
			return nodeView{endpoint, status, problem}.line()
		},
	}
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Run a whole cluster on this machine, for experiments",
		Long: `Demo runs a cluster of real servers on this machine and shows what happens. Each server
is a process with its own files. Open the page that it names, or type help to see the commands
that harm and repair the servers.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := checkDuplicates(config.Duplicates); err != nil {
				return err
			}
			if err := demo.Run(cmd.Context(), config, cmd.InOrStdin(), cmd.OutOrStdout()); err != nil {
				return refused("%v", err)
			}
			return nil
		},
	}
	cmd.Flags().IntVar(&config.Nodes, "nodes", 3, "number of servers")
	cmd.Flags().IntVar(&config.BasePort, "base-port", 8080,
		"HTTP port of the first server; its raft port is 1000 higher")
	cmd.Flags().IntVar(&config.PagePort, "page-port", 8000,
		"port of the page that shows the cluster; 0 for no page; if it is in use, the page gets another one")
	cmd.Flags().StringVar(&config.Dir, "dir", "", "folder for the servers' files; default: a temporary folder")
	cmd.Flags().StringVar(&config.Duplicates, "duplicates", "", duplicatesUsage)
	return cmd
}
