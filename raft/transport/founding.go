package transport

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"net"

	"raftkv/raft"
)

// AskFounder asks another server whether it is new, which servers it has met, and which
// ID its cluster has. A new server needs this before it begins its cluster (loop.Found).
// The other server does not remember the question. The error is a reason for people,
// without the address.
func (e *endpoint) AskFounder(
	ctx context.Context, to raft.ServerID, addr string,
) (isNew bool, met []raft.ServerID, cluster raft.ClusterID, err error) {
	dialCtx, cancel := context.WithTimeout(ctx, e.cfg.DialTimeout)
	conn, err := e.dial(dialCtx, to, addr)
	cancel()
	if err != nil {
		return false, nil, 0, errors.New(cause(err))
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	payload, err := e.greet(conn, bufio.NewReaderSize(conn, maxHandshakeFrame), askFrame, to, founderFrame)
	if err == nil {
		isNew, met, cluster, err = decodeFounder(payload)
	}
	if err != nil {
		return false, nil, 0, errors.New(cause(err))
	}
	return isNew, met, cmp.Or(cluster, e.cfg.Cluster), nil
}

// answerFounder answers AskFounder. The connection ends with it.
func (e *endpoint) answerFounder(conn net.Conn, h hello) error {
	if err := e.checkNames(h, true); err != nil {
		e.refuse(conn, err)
		return err
	}
	var met []raft.ServerID
	if e.cfg.Met != nil {
		met = e.cfg.Met(h.From)
	}
	var cluster raft.ClusterID
	if !e.cfg.New && h.Cluster != e.cfg.Cluster {
		cluster = e.cfg.Cluster
	}
	if _, err := conn.Write(appendFounder(appendPreamble(nil, protocolVersion), e.cfg.New, met, cluster)); err != nil {
		return err
	}
	return net.ErrClosed // this side ends the connection, and that is no problem to log
}

// A founder frame begins with a boolean that says whether the server is new, or with begunWithID and an ID.
const begunWithID = 2

// appendFounder appends a whole founder frame. cluster is 0 unless the server has begun, and with another ID
// than the question had.
func appendFounder(b []byte, isNew bool, met []raft.ServerID, cluster raft.ClusterID) []byte {
	start := len(b)
	b = beginFrame(b, founderFrame)
	if cluster != 0 {
		b = appendUint64s(append(b, begunWithID), uint64(cluster))
	} else {
		b = appendBool(b, isNew)
	}
	for _, id := range met {
		b = binary.LittleEndian.AppendUint64(b, uint64(id))
	}
	return endFrame(b, start)
}

// decodeFounder reads the payload of a founder frame, after its kind.
func decodeFounder(b []byte) (isNew bool, met []raft.ServerID, cluster raft.ClusterID, err error) {
	f := &fields{rest: b}
	if len(b) > 0 && b[0] == begunWithID {
		f.uint8()
		cluster = raft.ClusterID(f.uint64())
		f.bad = f.bad || cluster == 0
	} else {
		isNew = f.bool()
	}
	for len(f.rest) > 0 && !f.bad {
		met = append(met, f.server())
	}
	if !f.end() {
		return false, nil, 0, protocolErrorf("an answer to a new server has the wrong length or a field out of range")
	}
	return isNew, met, cluster, nil
}
