package main

import (
	"cmp"
	"context"
	"io"

	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/kvclient"
)

// addDeletePrefix gives the command delete its second form, with --prefix in place of KEY.
func (f *clientFlags) addDeletePrefix(cmd *cobra.Command) {
	var prefix string
	var all bool
	cmd.Long = `With --prefix, delete removes all keys that begin with PREFIX, page by page, and
prints how many it removed. This is not atomic: a key that another client writes
in the meantime may survive. If the command is interrupted, repeat it. It works
even if the store is out of space.`
	cmd.Flags().StringVar(&prefix, "prefix", "", "remove all keys that begin with PREFIX, instead of KEY")
	cmd.Flags().BoolVar(&all, "all", false, "allow --prefix '', which removes every key in the store")
	checkOneKey, deleteOne := cmd.Args, cmd.RunE
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		switch byPrefix := cmd.Flags().Changed("prefix"); {
		case !byPrefix && all:
			return refused("--all needs --prefix ''; together they remove every key in the store")
		case !byPrefix:
			return checkOneKey(cmd, args)
		case len(args) > 0:
			return refused("specify either a KEY or --prefix")
		case prefix == "" && !all:
			return refused("nothing was deleted: the prefix is empty; to remove every key in the store, add --all")
		case prefix != "" && all:
			return refused("--all is only for --prefix ''; omit it to remove the keys that begin with %q", prefix)
		}
		for _, flag := range []string{ifVersionFlag, idempotencyKeyFlag} {
			if cmd.Flags().Changed(flag) {
				return refused("--%s applies to a single key and cannot be used with --prefix", flag)
			}
		}
		return nil
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			return deleteOne(cmd, args)
		}
		return call(f, cmd, action{inSteps: true}, func(ctx context.Context, client *kvclient.KVClient) (int, error) {
			meter := newMeter(cmd, "deleted")
			defer meter.clear()
			var deleted bulkWrites
			err := f.deletePages(ctx, client, prefix, &deleted, meter)
			return deleted.applied, deleted.stopped("deleted", err)
		}, func(out io.Writer, keys int) error {
			explainWildcard(cmd, prefix, keys > 0, "delete --prefix")
			return f.printNumber(out, "Deleted", uint64(keys), "deleted "+keysText(keys))
		})
	}
}

// deletePages deletes the keys page by page. It reads each page from the newest state, not from one
// point-in-time view: a server that is short of memory drops such views, so the command could not finish
// on a full store.
func (f *clientFlags) deletePages(ctx context.Context, client *kvclient.KVClient, prefix string, deleted *bulkWrites, meter *meter) error {
	pages := pager{f: f, client: client}
	for scan := (kvclient.Scan{Prefix: prefix, Limit: api.MaxScanLimit, KeysOnly: true}); ; {
		page, err := pages.read(ctx, scan)
		if err != nil {
			return err
		}
		writes := make([]kvclient.Write, len(page.Items))
		for i, item := range page.Items {
			writes[i] = kvclient.Write{Op: kvclient.OpDelete, Key: item.Key, DiscardPrevValue: true}
		}
		for _, result := range f.batch(ctx, client, writes) {
			wasGone := result.Err == nil && !result.KeyFound
			if !wasGone && !deleted.count(result) {
				err = cmp.Or(err, result.Err)
			}
		}
		if err != nil || page.Next == "" {
			return err
		}
		meter.show(deleted.applied)
		scan.After = page.Next
	}
}
