package rafttest

import (
	"encoding/json"
	"reflect"
	"strings"
)

// This file prepares messages for the recording's file. While a follower is unreachable, the leader resends its snapshot
// or all the missing entries with every write, so saving each message whole could take gigabytes.

// lost returns the numbers of the messages that were lost. Those that were lost as they were sent all have the number 0.
func (r *recording) lost() map[int]bool {
	numbers := map[int]bool{}
	for _, e := range r.events {
		if (e.Kind == "send" || e.Kind == "arrive") && e.Text != "" {
			numbers[e.Message.Number] = true
		}
	}
	return numbers
}

func (e *recordedEvent) fileMessage(lost bool) fileMessage {
	w := e.Message
	m := fileMessage{Kind: w.Kind, Number: w.Number, From: w.From, To: w.To, Text: w.Text}
	if e.Kind != "send" || w.Kind != "message" {
		return m
	}
	described, body := w.Body, courseBody(w.Body)
	if data := sliceField(body, "Data"); data.IsValid() && data.Type() == reflect.TypeFor[[]byte]() && data.Len() > mostBytes {
		body = withData(body, []byte(abridge(string(data.Bytes()))))
		described = body.Interface()
	}
	m.Text = Describe(described)
	m.Type, _, _ = strings.Cut(m.Text, " ")
	if entries := sliceField(body, "Entries"); lost && entries.IsValid() && entries.Len() > mostLostEntries {
		m.Text = abridge(m.Text)
	} else if body.IsValid() {
		m.Fields, _ = json.Marshal(body.Interface()) // without Fields, the picture shows Text
	}
	return m
}

// courseBody returns the Body of a message from any part of the course. For other messages it returns the zero Value.
func courseBody(message any) reflect.Value {
	if v := reflect.ValueOf(message); v.Kind() == reflect.Struct && strings.HasPrefix(v.Type().PkgPath(), "raftkv/part") {
		if body := v.FieldByName("Body"); body.IsValid() {
			return reflect.ValueOf(body.Interface())
		}
	}
	return reflect.Value{}
}

// sliceField returns the slice with this name in a message's body, or the zero Value if there is none.
func sliceField(body reflect.Value, name string) reflect.Value {
	if body.Kind() == reflect.Struct && body.FieldByName(name).Kind() == reflect.Slice {
		return body.FieldByName(name)
	}
	return reflect.Value{}
}

// withData returns a copy of an InstallSnapshot request with different data.
func withData(body reflect.Value, data []byte) reflect.Value {
	copied := reflect.New(body.Type()).Elem()
	copied.Set(body)
	copied.FieldByName("Data").SetBytes(data)
	return copied
}
