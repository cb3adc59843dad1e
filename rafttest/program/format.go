package program

import (
	"encoding/json"
	"fmt"
	"reflect"

	"raftkv/rafttest"
)

// Format says how [Serve] writes messages and the disk as JSON, and reads them.
type Format[D any] struct {
	Encode func(message any) any
	Decode func(from, to int, data json.RawMessage) any
	Load   func(disk *D, data json.RawMessage) // nil if nothing is saved
	Save   func(disk *D) any

	// These two can be nil. Input takes the event of [Node.Input]. Output returns what is new
	// for [Node.Output].
	Input  func(event json.RawMessage) rafttest.Effects
	Output func() []json.RawMessage

	// Fields can be nil. It describes the node after each event, for [Node.Fields].
	Fields func(node rafttest.Node) json.RawMessage
}

// FormatOf returns the format of messages M with a body B of one of several types. The type
// is the key: {"RequestVoteArgs":{"Term":1,"CandidateID":2}}.
func FormatOf[D, M, B any](bodies []B, bodyOf func(M) B, message func(from, to int, body B) M) Format[D] {
	return Format[D]{
		Encode: func(m any) any { return EncodeBody(bodyOf(m.(M))) },
		Decode: func(from, to int, data json.RawMessage) any {
			body, err := DecodeBody(data, bodies)
			must(err)
			return message(from, to, body)
		},
	}
}

// EncodeBody returns a value whose JSON has the body and its type.
func EncodeBody(body any) any { return map[string]any{reflect.TypeOf(body).Name(): body} }

// DecodeBody reads what EncodeBody has written. It returns a value with the type of one of bodies.
func DecodeBody[B any](data []byte, bodies []B) (B, error) {
	var m map[string]json.RawMessage
	if err := json.Unmarshal(data, &m); err != nil {
		return bodies[0], err
	}
	for _, body := range bodies {
		t := reflect.TypeOf(body)
		if text, ok := m[t.Name()]; ok {
			value := reflect.New(t)
			err := json.Unmarshal(text, value.Interface())
			return value.Elem().Interface().(B), err
		}
	}
	return bodies[0], fmt.Errorf("unknown message %s", data)
}
