package grade

// A progress file lies beside an output, and has the marks that have not reached the outputs yet, one on each line.

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"

	"raftkv/internal/userfile"
)

// ProgressFile returns the name of the progress file beside an output.
func ProgressFile(output string) string { return output + ".progress" }

type progressLine struct {
	Mark
	Part string `json:"part"`
}

// readProgress reads the progress file that an earlier run may have left beside an output.
func (b *Book) readProgress(output string) error {
	path := ProgressFile(output)
	if !userfile.Exists(path) {
		return nil
	}
	text, err := readIfThere(path)
	for line := range bytes.Lines(text) {
		var m progressLine
		if json.Unmarshal(line, &m) == nil && (m.Part == "" || m.Part == b.o.Part) { // the last line can be incomplete
			b.interrupted = append(b.interrupted, m.Mark)
		}
	}
	b.progressFiles = append(b.progressFiles, path)
	return err
}

// openProgress opens the progress file for [Book.Add]. A new one is as private as its output, because it holds the
// same marks.
func (b *Book) openProgress(output string) (err error) {
	path := ProgressFile(output)
	if slices.Contains(b.progressFiles, path) {
		b.progress, err = os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
		return err
	}
	if b.progress, err = userfile.CreateLike(path, output); err != nil {
		return err
	}
	b.progressFiles = append(b.progressFiles, path)
	info, err := b.progress.Stat()
	if err != nil || info.Mode()&0o200 != 0 {
		return err
	}
	return b.progress.Chmod(info.Mode() | 0o200) // the output is read-only, but the next run must be able to append
}

// Add appends a mark to the progress file, so that the next run can reuse it if this run is interrupted.
func (b *Book) Add(m Mark) error {
	if b.progress == nil {
		return nil
	}
	return json.NewEncoder(b.progress).Encode(progressLine{m, b.o.Part})
}

// keepMarks makes sure that the next run finds the marks that the table could not take. It returns the table's error,
// and adds where the marks are.
func (b *Book) keepMarks(marks []Mark, errTable error) error {
	if b.progress == nil { // the table is the only output
		err := b.openProgress(b.o.CSV)
		for i := 0; err == nil && i < len(marks); i++ {
			err = b.Add(marks[i])
		}
		if err != nil {
			return fmt.Errorf("%w\nthe grades of this run could not be saved elsewhere either: %w", errTable, err)
		}
	}
	return fmt.Errorf("%w\nthe grades of this run are in %s; the next run puts them into the table", errTable, b.progress.Name())
}

func (b *Book) closeProgress() {
	if b.progress != nil {
		_ = b.progress.Close() // Add has reported any failed write
		b.progress = nil
	}
}

// removeProgress removes the progress files, once their marks are in the outputs.
func (b *Book) removeProgress() (err error) {
	b.closeProgress() // Windows does not remove an open file
	for _, path := range b.progressFiles {
		err = errors.Join(err, os.Remove(path))
	}
	return err
}
