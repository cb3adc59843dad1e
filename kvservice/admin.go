package kvservice

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"raftkv/api"
	"raftkv/kvservice/replica"
	"raftkv/raft"
)

// changePoll is how often a request for a change looks whether the change is complete.
const changePoll = 10 * time.Millisecond

// confirmTime is how long an operator's request waits for a majority to confirm the leader.
const confirmTime = time.Second

var errNoMemoryForCopy = errors.New("the download was cancelled to save memory, because too much of the state was overwritten meanwhile; try again")

// downloadSnapshot answers with the state as a snapshot file. It includes every write that
// was answered before the request, unless the request asks for a stale one.
func (s *KVService) downloadSnapshot(ctx context.Context, r *request) answerBytes {
	switch level := api.Consistency(r.query.Get("consistency")); level {
	case api.ConsistencyStale:
		if refusal := s.refuseUnlessMember(); refusal != nil {
			return encode(refusal)
		}
	case "", api.ConsistencyLinearizable:
		if refusal := s.awaitFresh(ctx, level); refusal != nil {
			return encode(refusal)
		}
	default:
		return encode(api.Refuse(api.StatusBadRequest, fmt.Sprintf(
			"a snapshot does not support consistency %q; use linearizable or stale", level)))
	}
	if !s.capacity.downloads.take() {
		return encode(s.refuse(api.StatusBusy, fmt.Sprintf(
			"this server is already sending %d snapshots, its limit; "+
				"try again later, or ask another server", maxDownloads)))
	}
	file, in := io.Pipe()
	s.mu.Lock()
	snapshot := s.replica.Snapshot()
	held := s.holdCopy("download", func() { in.CloseWithError(errNoMemoryForCopy) })
	s.mu.Unlock()
	release := func() {
		s.locked(func() { s.releaseCopy(held) })
		s.capacity.downloads.release()
	}
	at := snapshot.Label
	if at.Index == 0 {
		release()
		return encode(api.Refuse(api.StatusNotFound, fmt.Sprintf(
			"server %d has not applied any entries yet, so there is nothing to save", s.config.ID)))
	}
	header := SnapshotHeader{
		Cluster:       s.cluster,
		ClusterName:   s.config.ClusterName,
		Server:        uint64(s.config.ID),
		Index:         uint64(at.Index),
		Term:          uint64(at.Term),
		Configuration: ConfigurationOf(at.Configuration, at.ConfigurationIndex),
	}
	go func() {
		out := bufio.NewWriterSize(in, 64<<10)
		err := WriteSnapshotFile(out, header, snapshot.State.WriteSnapshot)
		err = cmp.Or(err, out.Flush())
		release()
		// The answer has begun, so its status cannot change. After an error the connection
		// closes: the client sees that the file is not complete.
		in.CloseWithError(err)
	}()
	return answerBytes{Status: api.StatusOK, File: file}
}

// fileStream gives the client timeout for each piece of a long answer.
type fileStream struct {
	io.ReadCloser
	conn    net.Conn
	timeout time.Duration
}

func (f fileStream) Read(b []byte) (int, error) {
	n, err := f.ReadCloser.Read(b)
	f.conn.SetWriteDeadline(time.Now().Add(f.timeout))
	return n, err
}

// storeSnapshot takes a snapshot. That can take longer than other requests.
func (s *KVService) storeSnapshot(context.Context, *request, *api.SnapshotRequest) answerBytes {
	start := time.Now()
	index, size, err := s.takeAndFreeDisk(s.requests)
	if err != nil {
		return encode(s.refuse(api.StatusBusy, fmt.Sprintf(
			"server %d could not take a snapshot: %v; try again", s.config.ID, err)))
	}
	return encode(&api.SnapshotResponse{
		RespStatus: api.StatusOK,
		Outcome:    api.OutcomeApplied,
		Index:      uint64(index),
		Bytes:      size,
		Millis:     uint64(time.Since(start).Milliseconds()),
	})
}

// leading returns the term in which this server leads, or the refusal if it does not.
func (s *KVService) leading() (raft.Term, api.Response) {
	status := s.raft.Status()
	if status.State != raft.Leader {
		return 0, s.refuse(api.StatusNotLeader, "this server is not the leader; nothing was done; ask the leader")
	}
	return status.Term, nil
}

// confirmLeadership reports whether a majority confirms within confirmTime that this server leads.
func (s *KVService) confirmLeadership(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, confirmTime)
	defer cancel()
	_, refusal := s.await(ctx, func(h replica.Host) *replica.Request {
		return s.replica.ReadIndex(h, api.ConsistencyLinearizable)
	})
	return refusal == nil
}

func (s *KVService) refuseUnconfirmed() api.Response {
	return s.refuse(api.StatusBusy, "no majority has confirmed that this server is still the leader; this attempt did nothing; try again")
}

func (s *KVService) answerTransfer(ctx context.Context, _ *request, q *api.TransferRequest) answerBytes {
	if _, refusal := s.leading(); refusal != nil {
		return encode(refusal)
	}
	to := raft.ServerID(q.To)
	if to == s.config.ID && !s.confirmLeadership(ctx) {
		return encode(s.refuseUnconfirmed())
	}
	if c, _ := s.raft.Configuration(); c.IsVoter(to) && s.silent(to) { // the attempt would only hold up writes
		return encode(s.refuse(api.StatusBusy, fmt.Sprintf(
			"server %d has not responded to the leader recently; this attempt did nothing; check that server, or choose another", to)))
	}
	return encode(s.transfer(ctx, to))
}

// transfer hands leadership to another server and waits until a new leader is known.
func (s *KVService) transfer(ctx context.Context, to raft.ServerID) api.Response {
	err := s.raft.TransferLeadership(ctx, to)
	switch {
	case err == nil:
	case errors.Is(err, raft.ErrNotVoter) && to == raft.None:
		return s.refuse(api.StatusBadRequest, "there is no other voter that could take over as leader")
	case errors.Is(err, raft.ErrNotVoter):
		return s.refuse(api.StatusBadRequest, fmt.Sprintf(
			"server %d cannot become the leader, because it is not a voter", to))
	case errors.Is(err, raft.ErrTransferAborted):
		return s.refuse(api.StatusTimeout,
			"the other server did not take over in time, so this server is still the leader; "+
				"the other server may still be elected; try again")
	default:
		return s.refused(err)
	}
	poll := time.NewTicker(changePoll)
	defer poll.Stop()
	for {
		switch leader := s.raft.Status().LeaderID; {
		case leader == raft.None: // an election is under way
		case to != raft.None && leader != to:
			return s.refuse(api.StatusBusy, fmt.Sprintf(
				"server %d was elected, not server %d; try again", leader, to))
		default:
			return &api.TransferResponse{
				RespStatus: api.StatusOK,
				Outcome:    api.OutcomeApplied,
				Leader:     uint64(leader),
				LeaderHTTP: s.config.HTTPAddrOf(leader),
			}
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return s.refuse(api.StatusTimeout,
				"this server is no longer the leader and does not know the new leader yet")
		case <-s.stopped:
			return s.refuse(api.StatusFailedCommit, "this server is stopping, and does not know the new leader")
		}
	}
}
