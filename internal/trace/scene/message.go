package scene

import (
	"encoding/json"

	"raftkv/internal/explore"
	"raftkv/internal/trace"
	part "raftkv/part8-membership"
	"raftkv/raft"
)

// Line returns the trace line for a message between two servers.
func (m Message) Line() trace.Send {
	line := trace.Send{From: toID(m.From), To: toID(m.To), Type: m.Type, Text: m.Text}
	if read := bodies[m.Type]; read != nil {
		line.Body = read(m.Fields)
	}
	return line
}

// bodies decodes the messages of all parts. The last part has every field of the parts before it.
var bodies = map[string]func(json.RawMessage) raft.Body{
	"RequestVoteArgs":      decoder(part.RequestVoteArgs{}),
	"RequestVoteReply":     decoder(part.RequestVoteReply{}),
	"AppendEntriesArgs":    decoder(part.AppendEntriesArgs{}),
	"AppendEntriesReply":   decoder(part.AppendEntriesReply{Success: true}), // part 1 has no such field
	"InstallSnapshotArgs":  decoder(part.InstallSnapshotArgs{}),
	"InstallSnapshotReply": decoder(part.InstallSnapshotReply{}),
	"PreVoteArgs":          decoder(part.PreVoteArgs{}),
	"PreVoteReply":         decoder(part.PreVoteReply{}),
	"TimeoutNowArgs":       decoder(raft.TimeoutNowArgs{}), // an exercise of part 8
}

// decoder returns a function that decodes a B, or returns nil if the fields do not fit.
func decoder[B any](defaults B) func(json.RawMessage) raft.Body {
	return func(fields json.RawMessage) raft.Body {
		body := defaults
		if json.Unmarshal(fields, &body) != nil {
			return nil
		}
		return explore.PaperBody(struct{ Body any }{body})
	}
}
