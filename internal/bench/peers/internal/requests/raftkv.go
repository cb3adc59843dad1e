package requests

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"

	"raftkv/api"
)

// Raftkv is the dialect of raftkv.
var Raftkv = Dialect{Open: openRaftkv, Write: writeRaftkv, Good: goodRaftkv}

// openRaftkv registers a session, so that each write is applied exactly once.
func openRaftkv(c *Conn) (Identity, error) {
	status, body, err := c.Post(api.PathSession, []byte("{}"))
	if err != nil {
		return Identity{}, err
	}
	var answer api.SessionResponse
	if err := json.Unmarshal(body, &answer); err != nil || answer.ClientID == "" {
		return Identity{}, fmt.Errorf("cannot open a session: status %d: %s", status, body)
	}
	return Identity{Name: string(answer.ClientID)}, nil
}

func writeRaftkv(b []byte, id Identity, r Request) (path string, _ []byte) {
	switch r.Op {
	case Put:
		return api.PathPut, appendRaftkvPut(b, id, r.Number, r.Key, r.Value)
	case Transfer, Hot:
		from, to := r.Accounts()
		return api.PathTxn, fmt.Appendf(b,
			`{"Operations":[{"Add":{"Key":"%s","Amount":-1}},{"Add":{"Key":"%s","Amount":1}}],"ClientID":"%s","RequestID":%d}`,
			from, to, id.Name, r.Number)
	case Batch:
		b = append(b, `{"Operations":[`...)
		for i := range BatchSize {
			if i > 0 {
				b = append(b, ',')
			}
			b = append(b, `{"Put":`...)
			b = appendRaftkvPut(b, id, (r.Number-1)*BatchSize+uint64(i)+1, r.Key+i, r.Value)
			b = append(b, '}')
		}
		return api.PathBatch, append(b, `]}`...)
	}
	b = append(b, `{"Key":"`...)
	b = AppendKey(b, r.Key)
	return api.PathGet, append(b, `"}`...)
}

func appendRaftkvPut(b []byte, id Identity, number uint64, key int, value string) []byte {
	b = append(b, `{"Key":"`...)
	b = AppendKey(b, key)
	b = append(b, `","Value":"`...)
	b = append(b, value...)
	b = append(b, `","ClientID":"`...)
	b = append(b, id.Name...)
	b = append(b, `","RequestID":`...)
	b = strconv.AppendUint(b, number, 10)
	return append(b, '}')
}

var (
	raftkvOK = []byte(`"RespStatus":"OK"`)
	// The answer to a repeated put whose previous value was too large to keep.
	raftkvDuplicate = []byte(`"RespStatus":"DuplicateRequest","Outcome":"applied"`)
	raftkvFound     = []byte(`"KeyFound":true`)
)

func goodRaftkv(op Op, answer []byte) bool {
	switch op {
	case Batch:
		return bytes.Count(answer, raftkvOK) == 1+BatchSize // that of the batch, and one for each put
	case Find:
		return bytes.Contains(answer, raftkvFound)
	case Put:
		return bytes.Contains(answer, raftkvOK) || bytes.Contains(answer, raftkvDuplicate)
	}
	return bytes.Contains(answer, raftkvOK)
}
