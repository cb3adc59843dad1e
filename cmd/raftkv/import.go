package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/kvclient"
)

func importCommand() *cobra.Command {
	f := clientFlags{extra: []kvclient.Option{discardUnsent}}
	var overwrite bool
	cmd := &cobra.Command{
		Use:   "import [FILE]",
		Short: "Put the keys of an export, or of a dump of etcd or Consul",
		Long: `Import reads lines of JSON from FILE or standard input, and puts each key:

  {"Key":"a","Value":"text"}
  {"Key":"b","Value":"AP8=","Encoding":"base64","TTLMillis":60000}

A TTL counts from the import, and is at least 100 ms. A key that exists keeps its value and its TTL,
unless --overwrite is given; if it has another value, the exit code is 3. If a key is on two lines,
the first line counts, or with --overwrite the last line. An import is not atomic. If it is
interrupted, repeat it.

Import checks a whole file before its first write, and names the line of an error. A pipe can be
read only once, so the lines before an error in a pipe may have been written. The input is UTF-8,
or UTF-16 with a byte order mark, with any line ends.

It also reads the unchanged output of "etcdctl get --prefix PREFIX -w json" and of "consul kv export",
and decodes their base64. Leases, revisions and flags are dropped.`,
		Example: examples("raftkv import users.json", "raftkv import users.json --overwrite"),
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.check(); err != nil {
				return err
			}
			in := cmd.InOrStdin()
			if len(args) == 1 && args[0] != standardStream {
				file, err := untilSignal(cmd.Context(), 0, func() (*os.File, error) { return os.Open(args[0]) })
				if err != nil {
					return f.explain(cmd, refused("nothing was imported: %v", err))
				}
				defer file.Close()
				in = file
			}
			i := &importer{f: &f, cmd: cmd, overwrite: overwrite}
			if err := i.checkFile(in); err != nil {
				return f.explain(cmd, i.stopped(err))
			}
			return call(&f, cmd, action{inSteps: true}, func(ctx context.Context, client *kvclient.KVClient) (struct{}, error) {
				records := i.records(in)
				err := i.eachBatch(records, "read", func(puts []numberedPut) error { return i.put(ctx, client, puts) })
				if err == nil && records.dump != nil {
					records.dump.warnOfLosses(cmd.ErrOrStderr())
				}
				return struct{}{}, i.stopped(err)
			}, func(out io.Writer, _ struct{}) error { return i.report(out) })
		},
	}
	f.addTo(cmd)
	cmd.Flags().BoolVar(&overwrite, "overwrite", false, "replace the value and the TTL of keys that exist")
	return changing(cmd)
}

// importer is one run of import.
type importer struct {
	f         *clientFlags
	cmd       *cobra.Command
	overwrite bool

	written        bulkWrites
	same, differ   int         // keys that existed, with the same value as in the input or with a different value
	firstDifferent numberedPut // valid if differ > 0
}

// checkFile parses a regular file to its end and then rewinds it, so that a bad line stops the import
// before its first write. It skips a pipe, which can be read only once.
func (i *importer) checkFile(in io.Reader) error {
	file, ok := in.(*os.File)
	if !ok || canBlock(file) {
		return nil
	}
	start, err := file.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	if err := i.eachBatch(i.records(file), "checked", func([]numberedPut) error { return nil }); err != nil {
		return err
	}
	_, err = file.Seek(start, io.SeekStart)
	return err
}

func (i *importer) records(in io.Reader) *recordReader {
	return newRecordReader(in, func(check func(api.Limits) error) error { return i.f.withinLimits(i.cmd, check) })
}

// eachBatch calls do for each batch of the input. verb is for the progress line.
func (i *importer) eachBatch(records *recordReader, verb string, do func([]numberedPut) error) error {
	meter := newMeter(i.cmd, verb)
	defer meter.clear()
	for keys := 0; ; {
		puts, err := untilSignal(i.cmd.Context(), 0, records.batch)
		if err != nil || len(puts) == 0 {
			return err
		}
		if err := do(puts); err != nil {
			return err
		}
		keys += len(puts)
		meter.show(keys)
	}
}

// put writes one batch of keys. Without --overwrite, each put requires that its key is absent (IfVersion
// 0).
func (i *importer) put(ctx context.Context, client *kvclient.KVClient, puts []numberedPut) (first error) {
	writes := make([]kvclient.Write, len(puts))
	for n, put := range puts {
		if writes[n] = put.Write; !i.overwrite {
			writes[n].IfVersion = new(uint64(0))
		}
	}
	var existing []numberedPut
	for n, result := range i.f.batch(ctx, client, writes) {
		switch {
		case i.written.count(result):
		case !i.overwrite && keyMayExist(result.Err):
			existing = append(existing, puts[n])
		case first == nil:
			first = fmt.Errorf("%s: %w", puts[n].position(), result.Err)
		}
	}
	if first != nil {
		return first
	}
	return i.compare(ctx, client, existing)
}

// keyMayExist reports whether a put with IfVersion 0 may have failed because its key exists. The answer to
// a retry can say that the put was refused without saying why; then compare reads the key to find out.
func keyMayExist(err error) bool {
	status, ok := errors.AsType[*kvclient.StatusError](err)
	return ok && (status.Status == api.StatusConditionFailed ||
		status.Status == api.StatusDuplicateRequest && status.Outcome == api.OutcomeNotApplied)
}

// compare reads the keys that the import has found to exist, and counts how many have the same value as in
// the input and how many differ. If the answer is too slow or too large, it splits the request.
func (i *importer) compare(ctx context.Context, client *kvclient.KVClient, puts []numberedPut) error {
	keys := make([]string, len(puts))
	for n, put := range puts {
		keys[n] = put.Key
	}
	results, err := runStep(ctx, i.f, len(keys), logProbe(client), func(ctx context.Context) ([]kvclient.GetResult, error) {
		return client.GetMany(ctx, keys...)
	})
	if timedOut(err) && len(puts) > 1 {
		for n := range puts {
			if err := i.compare(ctx, client, puts[n:n+1]); err != nil {
				return err
			}
		}
		return nil
	}
	if status, ok := errors.AsType[*kvclient.StatusError](err); ok && status.Status == api.StatusTooLarge && len(puts) > 1 {
		if err := i.compare(ctx, client, puts[:len(puts)/2]); err != nil {
			return err
		}
		return i.compare(ctx, client, puts[len(puts)/2:])
	}
	for n, result := range results {
		switch {
		case result.KeyFound && result.Value == puts[n].Value:
			i.same++
		case !result.KeyFound && puts[n].TTLMillis != 0: // the existing key has expired since the put was refused
			i.same++
		default:
			if i.differ++; i.differ == 1 {
				i.firstDifferent = puts[n]
			}
		}
	}
	return err
}

// stopped returns the failure of an import that has ended with err, or nil if err is nil.
func (i *importer) stopped(err error) error { return i.written.stopped("imported", err) }

func (i *importer) report(out io.Writer) (err error) {
	switch i.f.format {
	case formatJSON:
		err = printJSON(out, struct{ Imported, Same, Different int }{i.written.applied, i.same, i.differ})
	case formatTable:
		err = printTable(out, []any{"IMPORTED", "SAME", "DIFFERENT"}, []any{i.written.applied, i.same, i.differ})
	default:
		text := "imported " + keysText(i.written.applied)
		if i.same > 0 {
			text += fmt.Sprintf("; %d existed with the same value", i.same)
		}
		_, err = fmt.Fprintln(out, text)
	}
	if err != nil || i.differ == 0 {
		return err
	}
	return &failure{code: api.ExitNotSwapped, text: fmt.Sprintf(
		"not imported: %s that existed with another value, first %q on %s; use --overwrite to replace existing keys",
		keysText(i.differ), i.firstDifferent.Key, i.firstDifferent.position())}
}
