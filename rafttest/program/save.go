package program

import (
	"bytes"
	"encoding/json"
	"reflect"
)

const (
	// If a program answers this many Saved events in a row with an unchanged save, it is assumed to put
	// its state into every answer.
	mostSameSaves = 3

	// If one event and the Saved events that follow it cause more saves than this, the test fails.
	mostSaves = 1000
)

// mustSave reports whether the save (the state for the disk) in a program's answer to an event must be
// written and confirmed.
//
// Each save is confirmed with the event Saved. A program that puts its state into each answer also
// does so in its answer to Saved, and that exchange would never end. So such a program gets no
// confirmation for an unchanged save in its answer to Saved. Other programs get every confirmation,
// because they may count the confirmations, as [Serve] does.
func (n *Node) mustSave(e Event, save json.RawMessage) bool {
	if e.Kind != Saved {
		n.saves, n.sameSaves = 0, 0
	}
	if save == nil {
		return false
	}
	if n.saves++; n.saves > mostSaves {
		n.process.fail(`answers each event "saved" with a different "save", without end; send "save" only if the term, the vote or the log has changed`)
	}
	if e.Kind != Saved || !isNull(save) && !sameJSON(save, n.disk.Saved) {
		n.sameSaves = 0
		return true
	}
	n.sameSaves++
	n.alwaysSaves = n.alwaysSaves || n.sameSaves >= mostSameSaves
	return !n.alwaysSaves
}

// isNull reports whether a save is null. Many JSON libraries write null for a field without a
// value, so null does not replace an earlier save.
func isNull(save json.RawMessage) bool { return string(save) == "null" }

// sameJSON reports whether two texts have the same value. The order of an object's keys can differ.
func sameJSON(a, b json.RawMessage) bool {
	if bytes.Equal(a, b) {
		return true
	}
	decode := func(text json.RawMessage) (value any, ok bool) {
		d := json.NewDecoder(bytes.NewReader(text))
		d.UseNumber()
		err := d.Decode(&value)
		return value, err == nil
	}
	x, xOK := decode(a)
	y, yOK := decode(b)
	return xOK && yOK && reflect.DeepEqual(x, y)
}
