package trace

import (
	"encoding/json"
	"fmt"
)

// Unmarshal is the reverse of Marshal, except that the Body of a Send is nil. The fields Type and Text
// still describe the message.
func Unmarshal(data []byte) (Line, error) {
	var head struct{ Kind string }
	if err := json.Unmarshal(data, &head); err != nil {
		return nil, err
	}
	read := readers[head.Kind]
	if read == nil {
		return nil, fmt.Errorf("unknown kind of line %q", head.Kind)
	}
	line, err := read(data)
	if send, ok := line.(Send); ok {
		send.Body = nil
		return send, err
	}
	return line, err
}

var readers = map[string]func([]byte) (Line, error){
	Run{}.kind(): read[Run], Step{}.kind(): read[Step], Log{}.kind(): read[Log], Send{}.kind(): read[Send], Arrive{}.kind(): read[Arrive],
	Call{}.kind(): read[Call], Attempt{}.kind(): read[Attempt], Effect{}.kind(): read[Effect], Answer{}.kind(): read[Answer],
	Fault{}.kind(): read[Fault], FaultEnd{}.kind(): read[FaultEnd], Statement{}.kind(): read[Statement], Verdict{}.kind(): read[Verdict],
	Network{}.kind(): read[Network], Note{}.kind(): read[Note], Write{}.kind(): read[Write], Timer{}.kind(): read[Timer],
}

func read[L Line](data []byte) (Line, error) {
	var line L
	err := json.Unmarshal(data, &line)
	return line, err
}
