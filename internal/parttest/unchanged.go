package parttest

import (
	"bytes"
	"fmt"
)

// Unchanged remembers bytes that a server has handed to Raft or to its disk. The receiver keeps such
// bytes without a copy, so a buffer that is used again changes a log entry or a snapshot afterwards.
type Unchanged struct{ latest []handed }

type handed struct {
	what        string
	bytes, copy []byte
}

// remembered is enough for a few snapshots and the entries between them.
const remembered = 16

// Hand remembers b, and checks the bytes of the latest calls. If one of them has changed, it panics with
// a [Harm].
func (u *Unchanged) Hand(what string, b []byte) {
	if len(b) == 0 {
		return
	}
	for _, h := range u.latest {
		if !bytes.Equal(h.bytes, h.copy) {
			panic(Changed(h.describeChange()))
		}
	}
	u.latest = append(u.latest[max(len(u.latest)-remembered, 0):], handed{what, b, bytes.Clone(b)})
}

// describeChange quotes the bytes as they were and as they are. It skips their beginning if that would hide the change.
func (h handed) describeChange() string {
	const shown = 60
	same := 0
	for h.bytes[same] == h.copy[same] {
		same++
	}
	what, from := h.what, 0
	if same >= shown {
		from = same - shown/2
		what = fmt.Sprintf("from offset %d, %s", from, what)
	}
	return fmt.Sprintf("%s was %.*q when it was saved, and is now %.*q", what, shown, h.copy[from:], shown, h.bytes[from:])
}

// Changed is the harm of overwriting saved bytes. how says which bytes they are.
func Changed(how string) Harm {
	return NewHarm("Durability: bytes that were handed over stay unchanged", "has overwritten them: "+how, "it allocates new bytes each time")
}
