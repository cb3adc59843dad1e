package drive

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
)

// What package gob changes on the way to a follower must not look like another command.
func TestContentIgnoresWhatGobChanges(t *testing.T) {
	type args struct{ Key string }
	type op struct {
		Kind    int
		Request any
		Tags    []string
		Seen    map[int]bool
		Done    chan bool
		local   int
	}
	of := func(command any) content { return contentOf(reflect.ValueOf(&command).Elem()) }
	received := of(op{Request: args{"x"}})
	require.Equal(t, content{text: `{Request:{Key:"x"}}`}, received)
	require.Equal(t, received, of(op{Request: args{"x"}, Done: make(chan bool), local: 1}))
	for _, sent := range []any{&op{Request: args{"x"}}, op{Request: &args{"x"}}, op{Request: args{"x"}, Tags: []string{}, Seen: map[int]bool{}}} {
		require.Equal(t, content{text: received.text, shared: true}, of(sent))
	}
	for _, other := range []any{op{Request: args{"y"}}, op{Kind: 1, Request: args{"x"}}, nil} {
		require.NotEqual(t, received.text, of(other).text)
	}
}
