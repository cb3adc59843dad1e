package anyraft

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/anyraft/drive"
)

// The journal has a message before the change of state that has caused it, and a timer has no event.
func TestTraceHasAStepBeforeItsMessages(t *testing.T) {
	o := Outcome{Events: []drive.Event{
		{Kind: drive.Step, Text: "starts"},
		{Kind: drive.Sent, At: time.Second, To: 1, Message: 1},
		{Kind: drive.Changed, At: time.Second, Timer: true, Text: "in term 1", State: &drive.State{Term: 1}},
		{Kind: drive.Step, At: 2 * time.Second, Server: 1, Message: 1},
		{Kind: drive.Sent, At: 2 * time.Second, Server: 1, Message: 2},
		{Kind: drive.Changed, At: 2 * time.Second, Server: 1, Text: "in term 1", State: &drive.State{Term: 1}},
	}}
	var kinds []string
	for _, line := range o.traceLines("") {
		kinds = append(kinds, fmt.Sprintf("%T", line)[len("trace."):])
	}
	require.Equal(t, []string{"Run", "Step", "Step", "Send", "Arrive", "Step", "Send", "Verdict"}, kinds)
}
