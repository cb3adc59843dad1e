package rafttest

import (
	"encoding/json"
	"reflect"
	"strings"

	"raftkv/internal/parttest"
)

// This file prepares messages for the recording's file. While a follower is unreachable, the leader resends its snapshot
// or all the missing entries with every write, so saving each message whole could take gigabytes.

// mostLostText limits the text of a message that is saved without its entries. It has room for mostItems short commands.
const mostLostText = 3 * mostBytes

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

// fileMessage returns an event's message as the file holds it. The reader restores omitted entries from senderLog, so a
// message stays whole if that log lacks some of them, as it does when the sender crashed before it could save them.
func (e *recordedEvent) fileMessage(lost bool, senderLog []Entry) fileMessage {
	w := e.Message
	m := fileMessage{Kind: w.Kind, Number: w.Number, From: w.From, To: w.To, Text: w.Text}
	if e.Kind != "send" || w.Kind != "message" {
		return m
	}
	m.Text = Describe(w.Body)
	m.Type, _, _ = strings.Cut(m.Text, " ")
	body := courseBody(w.Body)
	if !body.IsValid() {
		return m
	}
	if sliceLength(body, "Data") > mostBytes {
		body = without(body, "Data") // Text shows how the snapshot begins
	}
	if entries := sliceLength(body, "Entries"); lost && hasLargeEntries(body) && endsWithin(body, senderLog) {
		body, m.Omitted = without(body, "Entries"), entries
		m.Text = parttest.Printable(m.Text, mostLostText)
	}
	m.Fields, _ = json.Marshal(body.Interface()) // without Fields, the picture shows Text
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

// sliceLength returns the length of the slice with this name in a message's body or in an entry, or 0 if there is none.
func sliceLength(body reflect.Value, name string) int {
	if body.Kind() == reflect.Struct && body.FieldByName(name).Kind() == reflect.Slice {
		return body.FieldByName(name).Len()
	}
	return 0
}

// hasLargeEntries reports whether a message's entries exceed the limits for a lost message, in number or in bytes.
func hasLargeEntries(body reflect.Value) bool {
	entries, size := sliceLength(body, "Entries"), 0
	if entries > mostLostEntries {
		return true
	}
	for i := range entries {
		size += sliceLength(body.FieldByName("Entries").Index(i), "Command")
	}
	return size > mostLostBytes
}

// endsWithin reports whether a log reaches the last entry of an AppendEntries request.
func endsWithin(body reflect.Value, log []Entry) bool {
	prev := body.FieldByName("PrevLogIndex")
	return prev.CanUint() && int(prev.Uint())+sliceLength(body, "Entries") <= len(log)
}

// without returns a copy of a message's body in which one field is empty.
func without(body reflect.Value, name string) reflect.Value {
	copied := reflect.New(body.Type()).Elem()
	copied.Set(body)
	copied.FieldByName(name).SetZero()
	return copied
}
