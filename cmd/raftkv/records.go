package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"raftkv/api"
	"raftkv/kvclient"
)

// standardStream, as the name of a file, means standard input or standard output.
const standardStream = "-"

// record is one line of an export. A field that is null counts as absent.
type record struct {
	Key       *string
	Value     *string
	Encoding  api.Encoding `json:",omitzero"`
	TTLMillis *float64     `json:",omitzero"` // some programs write 5000 as 5000.0

	Version jsontext.Value `json:",omitzero"` // ignored, but accepted because the JSON output of scan has it
}

// maxLineBytes limits the memory that is used for a file without line ends.
const maxLineBytes = 256 << 20

// numberedPut is the put for a record, with the record's position in the input.
type numberedPut struct {
	kvclient.Write
	line  int
	entry int // in place of line, for a dump of etcd or Consul
}

func (p numberedPut) position() string {
	if p.entry > 0 {
		return fmt.Sprintf("entry %d", p.entry)
	}
	return fmt.Sprintf("line %d", p.line)
}

// recordReader reads records as editors and other programs save them: in UTF-8 or UTF-16, with any
// line ends, and with empty lines. It leaves a dump of etcd or Consul to a dumpReader.
type recordReader struct {
	text *bufio.Reader // in UTF-8

	// The first call of next sets either lines or dump.
	lines *bufio.Scanner
	line  int
	dump  *dumpReader

	// The function within runs a size check against the limits of the servers; see
	// clientFlags.withinLimits.
	within func(func(api.Limits) error) error
}

func newRecordReader(in io.Reader, within func(func(api.Limits) error) error) *recordReader {
	return &recordReader{text: bufio.NewReader(transform.NewReader(in, unicode.BOMOverride(transform.Nop))), within: within}
}

// splitAtLineEnd is like bufio.ScanLines, but a line can also end with CR alone.
func splitAtLineEnd(data []byte, atEOF bool) (advance int, line []byte, err error) {
	advance, line, err = bufio.ScanLines(data, atEOF)
	searched := line
	if advance == 0 { // a CR at the end can be the first half of CR LF
		searched = data[:max(len(data)-1, 0)]
	}
	if end := bytes.IndexByte(bytes.TrimRight(searched, "\r"), '\r'); end >= 0 {
		return end + 1, data[:end], nil
	}
	return advance, line, err
}

// batch returns the next puts, with about the same limits for their number and size as a page of a scan.
// At the end of the input it returns no puts.
func (r *recordReader) batch() (puts []numberedPut, _ error) {
	for size := 0; len(puts) < api.MaxScanLimit && size < api.MaxScanBytes; {
		put, err := r.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		if err := r.within(func(l api.Limits) error { return checkSize(put.Write, l) }); err != nil {
			return nil, fmt.Errorf("%s: %w", put.position(), err)
		}
		puts = append(puts, put)
		size += len(put.Key) + len(put.Value)
	}
	return puts, nil
}

// next returns the next put, or io.EOF.
func (r *recordReader) next() (numberedPut, error) {
	if r.lines == nil && r.dump == nil {
		beginning, _ := r.text.Peek(r.text.Size()) // the next read returns the same error
		if r.dump = newDumpReader(r.text, beginning); r.dump == nil {
			r.lines = bufio.NewScanner(r.text)
			r.lines.Buffer(make([]byte, 64<<10), maxLineBytes)
			r.lines.Split(splitAtLineEnd)
		}
	}
	if r.dump != nil {
		return r.dump.next()
	}
	for r.lines.Scan() {
		r.line++
		// Concatenated files can have byte order marks in the middle, and DOS programs end a file with
		// Ctrl-Z.
		text := bytes.Trim(r.lines.Bytes(), " \t\r\uFEFF\x1a")
		if len(text) == 0 {
			continue
		}
		put, err := parseRecord(text)
		if err != nil {
			return numberedPut{}, fmt.Errorf("line %d: %w", r.line, err)
		}
		return numberedPut{Write: put, line: r.line}, nil
	}
	if err := r.lines.Err(); err != nil {
		return numberedPut{}, fmt.Errorf("cannot read line %d: %w", r.line+1, err)
	}
	return numberedPut{}, io.EOF
}

func checkSize(put kvclient.Write, l api.Limits) error {
	if len(put.Key) <= l.KeyBytes && len(put.Value) <= l.ValueBytes {
		return nil
	}
	failed := refused("the key has %d bytes and the value %d; the limits are %d and %d; shorten the key or split the value", len(put.Key), len(put.Value), l.KeyBytes, l.ValueBytes)
	failed.tooLarge = true
	return failed
}

// parseRecord returns the put for a line that is not empty.
func parseRecord(text []byte) (put kvclient.Write, err error) {
	var r record
	if err := json.Unmarshal(text, &r, json.RejectUnknownMembers(true), json.MatchCaseInsensitiveNames(true)); err != nil {
		return put, explainRecord(text, err)
	}
	switch {
	case r.Key == nil || *r.Key == "":
		return put, errors.New("Key is missing or empty")
	case r.Value == nil:
		return put, errors.New(`Value is missing; an empty value is ""`)
	}
	put = kvclient.Write{Op: kvclient.OpPut, Key: *r.Key}
	put.Value, err = r.Encoding.Decode(*r.Value)
	if invalid, ok := errors.AsType[*api.RequestError](err); ok {
		return put, errors.New(invalid.Text)
	}
	if ttl := r.TTLMillis; ttl != nil {
		if *ttl < 1 || *ttl > api.MaxTTLMillis || *ttl != math.Trunc(*ttl) {
			return put, fmt.Errorf("TTLMillis %v must be a whole number from 1 to %d; leave it out for a key that does not expire", *ttl, uint64(api.MaxTTLMillis))
		}
		put.TTLMillis = max(uint64(*ttl), api.MinTTLMillis) // an exported key may have been about to expire
	}
	return put, err
}

// explainRecord turns an error of the JSON decoder into a message that says how to correct the line.
func explainRecord(text []byte, err error) error {
	const form = `each line must be one object, such as {"Key":"k","Value":"v"}`
	wrong, isSemantic := errors.AsType[*json.SemanticError](err)
	switch {
	case bytes.HasPrefix(text, []byte("\x1f\x8b")):
		return errors.New("the input is compressed; unpack it with gzip")
	case bytes.IndexByte(text, 0) >= 0:
		return errors.New("it has a zero byte; save the file as UTF-8")
	case text[0] == '[':
		return errors.New("it begins a list, but " + form + "; " + dumpAdvice)
	case text[0] != '{':
		return errors.New("it is not a JSON object; " + form)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the object does not end on this line; if the file is complete, jq -c puts each object on one line")
	case !isSemantic:
		return fmt.Errorf("%.200s; %s, in UTF-8", strings.TrimPrefix(err.Error(), "jsontext: "), form)
	case errors.Is(err, json.ErrUnknownName) && slices.Contains(dumpFields, strings.ToLower(wrong.JSONPointer.LastToken())):
		return fmt.Errorf("unknown field %q; %s", wrong.JSONPointer.LastToken(), dumpAdvice)
	case errors.Is(err, json.ErrUnknownName):
		return fmt.Errorf("unknown field %.100q; use Key, Value, Encoding and TTLMillis", wrong.JSONPointer.LastToken())
	}
	return fmt.Errorf("%.100s has a wrong type; TTLMillis is a number, and the other fields are strings in quotes", wrong.JSONPointer.LastToken())
}
