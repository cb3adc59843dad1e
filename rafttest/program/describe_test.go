package program_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/program"
)

func TestTraceShowsAForgottenField(t *testing.T) {
	type Reply struct{ Term, AskedTerm, OfALaterPart int }
	packet := program.Packet{Text: []byte(`{"Reply":{"Term":3,"AskedTerm":0}}`), Body: Reply{Term: 3}}
	require.Equal(t, "Reply Term=3 AskedTerm=0", rafttest.Describe(packet))
}
