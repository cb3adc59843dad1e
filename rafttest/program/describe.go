package program

import (
	"encoding/json"
	"reflect"

	"raftkv/rafttest"
)

// String describes p.Body. Unlike [rafttest.Describe], it also shows the numeric fields that the
// program has sent as zero, because a field that the sender forgot to set is often why a message is
// ignored.
func (p Packet) String() string {
	text := rafttest.Describe(p.Body)
	var sent map[string]map[string]json.RawMessage
	body := reflect.ValueOf(p.Body)
	if body.Kind() != reflect.Struct || json.Unmarshal(p.Text, &sent) != nil {
		return text
	}
	for field := range body.Type().Fields() {
		if string(sent[body.Type().Name()][field.Name]) == "0" {
			text += " " + field.Name + "=0"
		}
	}
	return text
}
