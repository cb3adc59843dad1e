package main

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/kvservice"
	"raftkv/kvservice/store"
	"raftkv/raft"
	"raftkv/raft/server"
	"raftkv/raft/storage"
)

// restoreFlags are the flags of snapshot restore.
type restoreFlags struct {
	id          uint64
	data        string
	raft        string
	clusterName string
}

func snapshotRestoreCommand() *cobra.Command {
	var f clientFlags
	var r restoreFlags
	cmd := &cobra.Command{
		Use:   "restore FILE --data DIR --id N --raft ADDR",
		Short: "Create a data directory from a snapshot file",
		Long: `Restore creates the data directory of a new cluster with one server and the content of
FILE. Start the server with raftkv serve and the same --data, --id and --raft. Add other
servers with raftkv member add. The new cluster has a new id, so servers of the old
cluster cannot join it by mistake.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.checkFormat(); err != nil {
				return err
			}
			c, cluster, err := r.restore(args[0])
			if err != nil {
				return f.explain(cmd, err)
			}
			return f.printRestored(cmd.OutOrStdout(), r.data, cluster, c)
		},
	}
	f.addFormat(cmd)
	flags := cmd.Flags()
	flags.StringVar(&r.data, "data", "", "data directory to create")
	flags.Uint64Var(&r.id, "id", 0, "number of the server, from 1")
	flags.StringVar(&r.raft, "raft", "127.0.0.1:9080", "raft address of the server, host:port")
	flags.StringVar(&r.clusterName, "cluster-name", "",
		"name of the new cluster; default: the name of the old one")
	for _, name := range []string{"id", "data"} {
		cmd.MarkFlagRequired(name)
	}
	return cmd
}

// restore creates the data directory. It returns the content and the id of the new cluster.
func (r *restoreFlags) restore(path string) (*content, string, error) {
	switch {
	case r.id == 0:
		return nil, "", refused("invalid --id 0; use a number from 1")
	case r.data == "":
		return nil, "", refused("--data is empty; use the path of a directory")
	}
	if err := api.CheckAddress(r.raft); err != nil {
		return nil, "", refused("invalid --raft %q: %v; use host:port", r.raft, err)
	}
	names, err := os.ReadDir(r.data)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, "", refused("nothing was restored: %v", err)
	}
	if len(names) > 0 {
		return nil, "", refused("nothing was restored: %s is not empty; use a new directory", r.data)
	}
	// Read the whole file first, so that a damaged file leaves no directory.
	c, err := inspect(path)
	if err != nil {
		return nil, "", refused("cannot use %s: %v", path, err)
	}
	identity := storage.Identity{
		Cluster:     newClusterID(),
		ClusterName: cmp.Or(r.clusterName, c.ClusterName),
		Server:      raft.ServerID(r.id),
		Members:     []storage.Member{{ID: raft.ServerID(r.id), Addr: r.raft}},
	}
	if err := r.fill(path, identity); err != nil {
		return nil, "", refused("nothing was restored: %v", errors.Join(err, os.RemoveAll(r.data)))
	}
	return c, fmt.Sprintf("%016x", uint64(identity.Cluster)), nil
}

// newClusterID returns a random id. An id from the name and the addresses, as at a first start,
// could be that of the old cluster. Then its servers could join by mistake.
func newClusterID() (id raft.ClusterID) {
	for id == 0 {
		var b [8]byte
		rand.Read(b[:]) // never fails
		for _, digit := range b {
			id = id<<8 | raft.ClusterID(digit)
		}
	}
	return id
}

// fill creates a data directory with the file as its snapshot and an empty log. This server is
// the only member.
func (r *restoreFlags) fill(path string, identity storage.Identity) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	header, body, err := kvservice.ReadSnapshotFile(file)
	if err != nil {
		return err
	}
	return storage.Restore(r.data, storage.Options{Identity: identity}, raft.Snapshot{
		Index:    raft.Index(header.Index),
		Term:     raft.Term(header.Term),
		Size:     header.Bytes,
		Checksum: header.CRC32C,
	}, body)
}

func (f *clientFlags) printRestored(out io.Writer, dir, cluster string, c *content) error {
	switch f.format {
	case formatJSON:
		return printJSON(out, struct {
			Data, Cluster  string
			Index          uint64
			Keys, Sessions int
		}{dir, cluster, c.Index, c.Keys, c.Sessions})
	case formatTable:
		return printTable(out, []any{"DATA", "CLUSTER", "INDEX", "KEYS", "SESSIONS"}, []any{dir, cluster, c.Index, c.Keys, c.Sessions})
	}
	_, err := fmt.Fprintf(out, "OK: %s holds cluster %s with %s and %s, as of index %d of cluster %s\n",
		dir, cluster, counted(c.Keys, "key"), counted(c.Sessions, "session"), c.Index, c.Cluster)
	return err
}

// readDirectory applies the whole log in the data directory of a stopped server. The result has
// every committed entry that was stored there. Its last entries were perhaps never committed.
func readDirectory(dir string) (m *store.Store, header kvservice.SnapshotHeader, err error) {
	identity, err := storage.ReadIdentity(dir, nil)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, header, fmt.Errorf("%s is not a data directory: no server was ever started there", dir)
	}
	if err != nil {
		return nil, header, err
	}
	s, err := storage.Open(dir, storage.Options{Identity: identity})
	if err != nil {
		return nil, header, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	state, err := s.Load()
	if err != nil {
		return nil, header, err
	}
	m, at := store.New(), raft.LogPosition{Index: state.Snapshot.Index, Term: state.Snapshot.Term}
	configuration, configurationIndex := server.FirstConfiguration(identity.Members), raft.Index(0)
	if at.Index > 0 {
		configuration, configurationIndex = state.Snapshot.Configuration, state.Snapshot.ConfigurationIndex
		if m, err = readStored(s, at.Index); err != nil {
			return nil, header, err
		}
	}
	for i, e := range state.Entries {
		index := state.Start.Index + 1 + raft.Index(i)
		if index <= at.Index {
			continue // in the snapshot
		}
		if _, err := m.Apply(raft.CommitEntry{Index: index, Term: e.Term, Kind: e.Kind, Command: e.Command}); err != nil {
			return nil, header, fmt.Errorf("entry %d: %w", index, err)
		}
		if e.Kind == raft.EntryConfiguration {
			if configuration, err = raft.DecodeConfiguration(e.Command); err != nil {
				return nil, header, fmt.Errorf("entry %d: %w", index, err)
			}
			configurationIndex = index
		}
		at = raft.LogPosition{Index: index, Term: e.Term}
	}
	if at.Index == 0 {
		return nil, header, fmt.Errorf("the log in %s is empty", dir)
	}
	return m, kvservice.SnapshotHeader{
		Cluster:       fmt.Sprintf("%016x", uint64(identity.Cluster)),
		ClusterName:   identity.ClusterName,
		Server:        uint64(identity.Server),
		Index:         uint64(at.Index),
		Term:          uint64(at.Term),
		Configuration: kvservice.ConfigurationOf(configuration, configurationIndex),
	}, nil
}

func readStored(s storage.Storage, index raft.Index) (*store.Store, error) {
	bytes, err := s.OpenSnapshot(index)
	if err != nil {
		return nil, err
	}
	defer bytes.Close()
	return store.ReadSnapshot(bytes)
}

// saveDirectory writes the content of a data directory to a snapshot file.
func saveDirectory(dir, path string) (*content, error) {
	m, header, err := readDirectory(dir)
	if err != nil {
		return nil, refused("nothing was saved: %v", err)
	}
	return saveFile(path, func(w io.Writer) error { return kvservice.WriteSnapshotFile(w, header, m.WriteSnapshot) })
}
