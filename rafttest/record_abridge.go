package rafttest

import (
	"fmt"
	"hash/crc32"
	"maps"
	"strings"
)

// How a recording shortens long texts.
const (
	endBytes  = 56 // how much is kept at each end of a text that is too long
	mostWords = 12 // in such a text, the last of these words includes all the rest
)

// abridgeEvent shortens the values in an event's long texts. A value grows with every append, so keeping each version
// whole would make the recording grow with the square of the number of appends.
func abridgeEvent(e Event) Event {
	limit := 3 * mostBytes // a call can have a key and two values
	if e.Kind == "return" || e.Message.Kind == "answer" {
		limit = mostBytes
	}
	e.Text, e.Message.Text = abridge(e.Text, limit), abridge(e.Message.Text, limit)
	return e
}

func abridge(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	// Shorten each word separately, so that the arguments of a call stay apart.
	return strings.Join(Map(strings.SplitN(text, " ", mostWords), ends), " ")
}

// abridgedValues remembers the latest long value of each key, so that a write to one key does not cost a checksum of
// every other value in the store.
type abridgedValues map[string]abridgedValue

type abridgedValue struct{ whole, short string }

// shorten replaces the long values of a store. The checksum distinguishes values that differ only in the middle.
func (known abridgedValues) shorten(data map[string]string) {
	maps.DeleteFunc(known, func(key string, v abridgedValue) bool { return data[key] != v.whole })
	for key, value := range data {
		if len(value) <= mostBytes {
			continue
		}
		short := known[key].short
		if short == "" {
			short = fmt.Sprintf("%s (%d bytes, checksum %08x)", ends(value), len(value), crc32.ChecksumIEEE([]byte(value)))
		}
		known[key] = abridgedValue{whole: value, short: short}
		data[key] = short
	}
}

// omissions says what a recording's file leaves out. A shortened text is not listed, because it has an ellipsis.
type omissions struct{ beginning, data, entries bool }

// String returns a line for each omission.
func (o omissions) String() (lines string) {
	if o.beginning {
		lines += "The recording leaves out the beginning of the run.\n"
	}
	if o.data {
		lines += fmt.Sprintf("The recording leaves out a server's data while it has more than %d keys.\n", mostKeys)
	}
	if o.entries {
		lines += "The recording leaves out the entries of large messages that were lost.\n"
	}
	return lines
}

// ends leaves out the middle of a long text.
func ends(text string) string {
	if len(text) <= 2*endBytes {
		return text
	}
	return strings.ToValidUTF8(text[:endBytes], "") + "…" + strings.ToValidUTF8(text[len(text)-endBytes:], "")
}
