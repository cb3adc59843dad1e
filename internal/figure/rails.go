package figure

import "slices"

// While a message is in flight, its line runs down beside the lane of its sender. That stretch is its
// rail. Messages that are in flight at the same time get different rails, so that the eye can follow each
// arrow from its dot to its tip. The player does the same in sequence.js.

// The distances of the rails in pixels.
const (
	firstRail = 20 // from the lane, so that it does not touch the tips of other arrows
	railGap   = 9
)

// rail is the way of one message.
type rail struct {
	column, way int // the sender, and the side of its lane: -1 for left, 1 for right
	after, row  int // the message leaves below the row after, which is -1 at the top, and arrives in row
	offset      int // from the lane
}

type rails []rail

// railsOf returns a rail for each row; that of a note is zero. The message that arrives last gets the
// innermost rail, so two lines cross only if a message overtakes another one or reuses a rail.
func (d *drawing) railsOf(rows []Row) rails {
	all := make(rails, len(rows))
	for i, row := range slices.Backward(rows) {
		if row.Message == nil {
			continue
		}
		r := rail{column: row.Message.From, way: 1, after: i - 1, row: i, offset: firstRail}
		if d.x(row.Message.To) < d.x(r.column) {
			r.way = -1
		}
		for r.after >= 0 && !rows[r.after].precedes(row) {
			r.after--
		}
		for slices.ContainsFunc(all, func(o rail) bool { return o.passes(i, r.column, r.way) && o.offset == r.offset }) {
			r.offset += railGap
		}
		all[i] = r
	}
	return all
}

// precedes reports whether r has happened before the message of another row was sent. A message of the
// same step has not, even if it was lost at once.
func (r Row) precedes(message Row) bool {
	return r.Frame <= message.SentIn && (r.Message == nil || r.SentIn != message.SentIn || r.Message.From != message.Message.From)
}

func (r rail) passes(row, column, way int) bool {
	return r.column == column && r.way == way && r.after < row && row <= r.row
}

// width returns the room that the rails take in a row, on one side of a lane.
func (all rails) width(row, column, way int) (width int) {
	for _, r := range all {
		if r.passes(row, column, way) {
			width = max(width, r.offset)
		}
	}
	return width
}

// labelRoom returns the longest stretch of an arrow that no rail crosses: its distance from the sender, and
// its length. Elsewhere the label would hide a rail.
func (d *drawing) labelRoom(row, from, to int) (start, room int) {
	way := d.rails[row].way
	near := d.rails.width(row, from, way) + 6
	for i := slices.Index(d.columns, from); i+way >= 0 && i+way < len(d.columns) && (i < 0 || d.columns[i] != to); i += way {
		column := d.columns[i+way]
		far, before, after := way*(d.x(column)-d.x(from)), d.rails.width(row, column, -way), d.rails.width(row, column, way)
		if free := far - before - 6 - near; free > room {
			start, room = near, free
		}
		if before+after > 0 {
			near = far + after + 6
		}
	}
	return start, room
}
