package program

import (
	"bytes"
	"encoding/json"
	"reflect"
)

const (
	// After this many unchanged saves in a row, each in the answer to the event Saved, a program
	// counts as one that always saves.
	mostSameSaves = 3

	// After this many saves in a row, a program fails.
	mostSaves = 1000
)

// mustSave reports whether the save in the answer to an event must be written and confirmed.
//
// Each save is confirmed with the event Saved. A program that puts its state into each answer also
// does so in its answer to Saved, and that exchange would never end. So such a program gets no
// confirmation for an unchanged save in its answer to Saved. Other programs get each confirmation,
// because they may count them, as [Serve] does.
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
