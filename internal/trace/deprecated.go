package trace

// Only the hidden flag --trace of raftlab replay uses this file. Other code calls [Unmarshal].

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"iter"
)

// maxLine is the limit for a line, in bytes. The longest lines are those with a whole log.
const maxLine = 64 << 20

// Read reads a trace file. It stops at the first malformed line, with an error that has the
// number of that line. It skips lines of unknown kinds.
func Read(r io.Reader) iter.Seq2[Line, error] {
	return func(yield func(Line, error) bool) {
		lines := bufio.NewScanner(r)
		lines.Buffer(nil, maxLine)
		for n := 1; lines.Scan(); n++ {
			line, err := unmarshal(lines.Bytes())
			if err != nil {
				yield(nil, fmt.Errorf("line %d of the trace: %w", n, err))
				return
			}
			if line != nil && !yield(line, nil) {
				return
			}
		}
		if err := lines.Err(); err != nil {
			yield(nil, err)
		}
	}
}

func unmarshal(text []byte) (Line, error) {
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, nil
	}
	var head struct{ Kind string }
	if err := json.Unmarshal(text, &head); err != nil {
		return nil, err
	}
	switch head.Kind {
	case "run":
		return parse[Run](text)
	case "step":
		return parse[Step](text)
	case "log":
		return parse[Log](text)
	case "write":
		return parse[Write](text)
	case "timer":
		return parse[Timer](text)
	case "send":
		return parse[Send](text)
	case "arrive":
		return parse[Arrive](text)
	case "call":
		return parse[Call](text)
	case "attempt":
		return parse[Attempt](text)
	case "effect":
		return parse[Effect](text)
	case "answer":
		return parse[Answer](text)
	case "fault":
		return parse[Fault](text)
	case "fault end":
		return parse[FaultEnd](text)
	case "statement":
		return parse[Statement](text)
	case "verdict":
		return parse[Verdict](text)
	}
	return nil, nil
}

func parse[T Line](text []byte) (Line, error) {
	var line T
	err := json.Unmarshal(text, &line)
	return line, err
}
