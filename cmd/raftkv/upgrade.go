package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/kvclient"
)

func upgradeCommand() *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:   "upgrade",
		Short: "Enable the newest data format once all servers run the new release",
		Long: `Upgrade switches a cluster created with an older release to the newest data
format, if all members can read that format. Transactions, add, TTLs and locks
need it. Afterwards, release 0.2 cannot read the data. A new cluster needs no
upgrade. Repeating the command does no harm.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			a := repeatable("this command did not upgrade the cluster", "whether the cluster was upgraded")
			a.refusal = func(status *kvclient.StatusError) *failure {
				if status.Status != api.StatusNotUpgraded {
					return nil
				}
				return refused("%s: %s", a.failed, status.Message)
			}
			return call(&f, cmd, a, func(ctx context.Context, client *kvclient.KVClient) (int, error) {
				return client.Upgrade(ctx)
			}, f.printFormat)
		},
	}
	f.addTo(cmd)
	return changing(cmd)
}

func (f *clientFlags) printFormat(out io.Writer, format int) error {
	switch f.format {
	case formatJSON:
		return printJSON(out, struct{ Format int }{format})
	case formatTable:
		return printTable(out, []any{"FORMAT"}, []any{format})
	}
	_, err := fmt.Fprintf(out, "OK: the cluster has format %d\n", format)
	return err
}
