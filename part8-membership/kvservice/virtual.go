package kvservice

import (
	"maps"

	"raftkv/part5-dedup/api"
	raft "raftkv/part8-membership"
)

// Virtual is a KVService without goroutines, HTTP and a clock, for package rafttest. The
// caller passes in the committed entries and asks for the answers. Only one goroutine can
// use it at a time.
type Virtual struct{ kvs *KVService }

// NewVirtual returns the service of server id, which submits its commands to rs.
// snapshotEvery is its KVService.SnapshotEvery.
// If rs has an AttachLog method, that method sets the service's Log.
func NewVirtual(id raft.ServerID, rs Raft, snapshotEvery raft.Index) Virtual {
	kvs := New(id, rs, nil)
	kvs.SnapshotEvery = snapshotEvery
	if tracer, ok := rs.(interface{ AttachLog(service any) }); ok {
		tracer.AttachLog(kvs)
	}
	return Virtual{kvs}
}

// Start submits a command, or begins a get. answer returns the answer for the client. Before
// there is one, ok is false.
func (v Virtual) Start(cmd Command) (answer func() (status api.ResponseStatus, result Result, ok bool)) {
	if cmd.Kind == CommandGet {
		return v.startRead(cmd.Key)
	}
	sub, err := v.kvs.createCommitSubscription(cmd)
	return func() (api.ResponseStatus, Result, bool) {
		if err != nil {
			return head(err).RespStatus, Result{}, true
		}
		select {
		case result, ok := <-sub.result:
			result, err := outcome(result, ok)
			return head(err).RespStatus, result, true
		default:
			return "", Result{}, false
		}
	}
}

// startRead takes the steps of KVService.read, and never blocks.
func (v Virtual) startRead(key string) func() (api.ResponseStatus, Result, bool) {
	readIndex := v.kvs.rs.ReadIndex()
	var results chan Result // nil until the read index is there
	return func() (api.ResponseStatus, Result, bool) {
		select {
		case confirmed := <-readIndex:
			if confirmed.Err != nil {
				return head(confirmed.Err).RespStatus, Result{}, true
			}
			results = v.kvs.createReadSubscription(key, confirmed.Index).result
		default:
		}
		select {
		case result := <-results:
			return api.StatusOK, result, true
		default:
			return "", Result{}, false
		}
	}
}

// Apply applies one committed entry.
func (v Virtual) Apply(entry raft.CommitEntry) { v.kvs.apply(entry) }

// Data returns all keys and values.
func (v Virtual) Data() map[string]string { return maps.Clone(v.kvs.ds.data) }

// LastRequestIDs returns, for each client, the highest RequestID that was carried out.
func (v Virtual) LastRequestIDs() map[int64]int64 { return maps.Clone(v.kvs.lastRequestIDPerClient) }
