package main

import (
	"fmt"
	"io"
	"os"

	"raftkv/api"
	"raftkv/cmd/raftkv/internal/records"
	"raftkv/kvclient"
)

// check parses the whole input, so that an error in it stops the import before its first write, and returns a reader
// that starts again. Only the lines of an export are not checked if they come from a pipe, so that they stream.
func (i *importer) check(in io.Reader) (*records.Reader, error) {
	input := i.reader(in)
	if file, ok := in.(*os.File); ok && !canBlock(file) {
		start, err := file.Seek(0, io.SeekCurrent)
		if err != nil {
			return nil, err
		}
		return i.readTwice(input, file, start)
	}
	isDump, err := untilSignal(i.cmd.Context(), 0, func() (bool, error) { return input.IsDump(), nil })
	if err != nil || !isDump {
		return input, err
	}
	if i.copy, err = os.CreateTemp("", "raftkv-import-*"); err != nil {
		return nil, cannotCopy(err)
	}
	// An open file needs no name, so not even a crash leaves the dump behind. On Windows this fails, and discardCopy removes it.
	_ = os.Remove(i.copy.Name())
	input.CopyTo(writerFunc(func(b []byte) (int, error) {
		n, err := i.copy.Write(b)
		if err != nil {
			return n, cannotCopy(err)
		}
		return n, nil
	}))
	return i.readTwice(input, i.copy, 0)
}

// readTwice reads input to its end, and returns a new reader for the same text, which file has from start on.
func (i *importer) readTwice(input *records.Reader, file *os.File, start int64) (*records.Reader, error) {
	if err := i.eachBatch(input, "checked", func([]records.Put) error { return nil }); err != nil {
		return nil, err
	}
	_, err := file.Seek(start, io.SeekStart)
	return i.reader(file), err
}

func cannotCopy(err error) error {
	return fmt.Errorf("a dump from a pipe needs a temporary file: %w; set TMPDIR to a folder with room for it, or import it from a file", err)
}

func (i *importer) discardCopy() {
	if i.copy != nil {
		_ = i.copy.Close()
		_ = os.Remove(i.copy.Name())
	}
}

func (i *importer) reader(in io.Reader) *records.Reader {
	return records.NewReader(in, i.choices, func(put kvclient.Write) error {
		return i.f.withinLimits(i.cmd, func(l api.Limits) error { return checkSize(put, l) })
	}, func(length int) error {
		return i.f.withinLimits(i.cmd, func(l api.Limits) error { return checkLength(length, l) })
	})
}

// checkLength refuses a line or an entry of a dump that is too long for any key and value. In JSON, a byte
// can take six bytes. The rest is for the other fields and for spaces.
func checkLength(length int, l api.Limits) error {
	const most = 256 << 20 // also for servers that report no limits
	limit := min(6*(int64(l.KeyBytes)+int64(l.ValueBytes))+2<<20, most)
	if int64(length) <= limit {
		return nil
	}
	failed := refused("it is longer than %d bytes, and the limit for a value is %d bytes; check that this is the right file, or split the value", limit, l.ValueBytes)
	failed.tooLarge = true
	return failed
}

func checkSize(put kvclient.Write, l api.Limits) error {
	if len(put.Key) <= l.KeyBytes && len(put.Value) <= l.ValueBytes {
		return nil
	}
	failed := refused("the key is %d bytes long and the value %d; the limits are %d and %d; shorten the key or split the value", len(put.Key), len(put.Value), l.KeyBytes, l.ValueBytes)
	failed.tooLarge = true
	return failed
}
