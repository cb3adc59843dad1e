package viewer

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/explore"
	"raftkv/internal/trace"
	"raftkv/internal/trace/scene"
	"raftkv/internal/userfile"
)

// traceFile returns the run in the file v.Trace. It reads the file each time, so a reload of the
// page shows the latest run of a test.
func (v Viewer) traceFile() (explore.Run, error) {
	if v.Trace == "" {
		return explore.Run{}, errors.New("this link needs a file: raftlab explore FILE.jsonl")
	}
	data, err := userfile.ReadText(v.Trace)
	if err != nil {
		return explore.Run{}, err
	}
	if scene.IsTestFile(data) {
		lines, err := scene.ReadTestFile(data)
		if err != nil {
			return explore.Run{}, fmt.Errorf("%s is damaged: %w; run the test again", v.Trace, err)
		}
		return runOfScene(lines), nil
	}
	r, number := newRecording(), 0
	for text := range bytes.Lines(data) {
		if number++; len(bytes.TrimSpace(text)) == 0 {
			continue
		}
		line, err := trace.Unmarshal(text)
		if err == nil {
			err = r.checkLine(line)
		}
		if err != nil {
			return explore.Run{}, fmt.Errorf("%s, line %d, is not a line of a trace: %w", v.Trace, number, err)
		}
		r.take(line)
	}
	if len(r.steps) == 0 {
		return explore.Run{}, fmt.Errorf("%s records no server activity, so there is nothing to show", v.Trace)
	}
	return r.finish(), nil
}

// recorded calls v.Record, and converts the trace lines that it returns to a run that the page can
// show.
func (v Viewer) recorded(ctx context.Context) (explore.Run, error) {
	lines, err := v.Record(ctx)
	if err != nil {
		return explore.Run{}, err
	}
	return runOfScene(lines), nil
}

// runOfScene converts a trace that package scene has made.
func runOfScene(lines []trace.Line) explore.Run {
	r := newRecording()
	for _, line := range lines {
		r.take(line)
	}
	// The bug is often in a message that the last step has sent, so the picture shows the messages in flight.
	last := &r.Frames[len(r.Frames)-1].World
	for _, m := range inOrder(r.inFlight) {
		m.Arrived = last.Now + 1
		last.Messages = append(last.Messages, m)
	}
	return r.finish()
}

// checkLine returns an error if a line of a file cannot follow the lines before it.
func (r *recording) checkLine(line trace.Line) error {
	if _, isRun := line.(trace.Run); isRun != (len(r.Frames) == 0) {
		return errors.New(`a trace has one line of the kind "run", at its beginning`)
	}
	switch l := line.(type) {
	case trace.Run:
		if l.Format > trace.FormatVersion {
			return fmt.Errorf("its format is %d, and this raftlab knows %d; use a newer one", l.Format, trace.FormatVersion)
		}
	case trace.Step:
		if l.Server == 0 {
			return errors.New("the step names no server")
		}
	case trace.Log:
		if stepped := r.Frames[len(r.Frames)-1].World.Servers; l.From == 0 || len(r.Frames) == 1 || len(stepped) == 0 || stepped[0].ID != int(l.Server) {
			return errors.New("a log must come right after a step of its server, and begin at index 1 or later")
		}
	}
	return nil
}

// messageOfFile returns the picture of a message for which a trace has only a type name and a text.
// It guesses the kind of the message from the type name.
func messageOfFile(l trace.Send) page.Message {
	m := page.Message{From: int(l.From), To: int(l.To), Kind: "request", Text: cmp.Or(l.Text, l.Type)}
	switch reply := strings.Contains(l.Type, "Reply"); {
	case strings.Contains(l.Type, "Append") && reply:
		m.Kind = "ack"
	case strings.Contains(l.Type, "Append"):
		m.Kind = "beat" // most AppendEntries are heartbeats, and the logs show the effect of the others
	case reply:
		m.Kind = "answer"
	case strings.Contains(l.Type, "Vote"):
		m.Kind = "vote"
	case strings.Contains(l.Type, "Snapshot"):
		m.Kind = "snapshot"
	}
	return m
}
