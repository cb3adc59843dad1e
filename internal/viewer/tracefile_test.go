package viewer

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/explore"
	"raftkv/internal/sim"
	"raftkv/internal/trace"
)

// withTrace returns a viewer of a file with the given text.
func withTrace(t *testing.T, text string) Viewer {
	t.Helper()
	v := Viewer{Root: repository.Root, Trace: filepath.Join(t.TempDir(), "run.jsonl")}
	require.NoError(t, os.WriteFile(v.Trace, []byte(text), 0o600))
	return v
}

func followFile(t *testing.T, text string) (explore.Run, error) {
	t.Helper()
	return withTrace(t, text).Follow(t.Context(), "trace=yes")
}

func TestTraceFileShowsTheRunOfItsSeed(t *testing.T) {
	var file []byte
	r := newRecording()
	sim.RunSeed(sim.Config{Profile: sim.Full, Trace: func(l trace.Line) {
		if len(r.Frames) < 2000 {
			text, err := trace.Marshal(l)
			require.NoError(t, err)
			file = append(append(file, text...), '\n')
			r.take(l)
		}
	}}, 1)
	run, err := followFile(t, string(file))
	require.NoError(t, err)
	require.Len(t, run.Frames, len(r.Frames))
	for i, f := range run.Frames {
		require.Equal(t, r.Frames[i].World.Servers, f.World.Servers)
		require.Len(t, f.World.Messages, len(r.Frames[i].World.Messages))
	}
}

const traceFromZero = `{"Kind":"run","Format":1,"Title":"mine","FromZero":true}
{"Kind":"step","At":1000000,"Server":1,"State":"candidate","Term":1}
{"Kind":"send","At":1000000,"Message":1,"From":1,"To":2,"Type":"RequestVoteArgs","Text":"RequestVote"}
{"Kind":"arrive","At":9000000,"Message":1,"Server":2}
{"Kind":"step","At":9000000,"Server":2,"State":"leader","Term":1,"Message":1,"Last":1}
{"Kind":"log","Server":2,"From":1,"Entries":[{"Term":1,"Text":"x"}]}
{"Kind":"verdict","At":9000000,"Failure":"one leader","Text":"oops"}
`

func TestTraceFileCountsFromZero(t *testing.T) {
	run, err := followFile(t, "\ufeff"+strings.ReplaceAll(traceFromZero, "\n", "\r\n\r\n"))
	require.NoError(t, err)
	require.Equal(t, "Server 0 starts term 1 and asks for votes.", run.Frames[1].Line.Text)
	require.Equal(t, "Server 0 to server 1: “RequestVote”. Server 1 is now the leader of term 1.", run.Frames[2].Line.Text)
}

func TestWrongTraceFiles(t *testing.T) {
	const begin = `{"Kind":"run"}` + "\n"
	for text, says := range map[string]string{
		"":                                  "nothing to show",
		"hello":                             "line 1, is not a line of a trace",
		`{"Kind":"log"}`:                    "at its beginning",
		begin + begin:                       "line 2",
		`{"Kind":"run","Format":9}`:         "use a newer one",
		begin + `{"Kind":"dance"}`:          `unknown kind of line "dance"`,
		begin + `{"Kind":"step"}`:           "names no server",
		begin + `{"Kind":"step","Ser`:       "line 2",
		begin + `{"Kind":"log","From":1}`:   "right after a step",
		begin + `{"Kind":"step","Term":""}`: "cannot unmarshal",
	} {
		_, err := followFile(t, text)
		require.ErrorContains(t, err, says, text)
	}
	_, err := repository.Follow(t.Context(), "trace=yes")
	require.ErrorContains(t, err, "needs a file")
}
