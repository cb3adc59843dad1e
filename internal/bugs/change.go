package bugs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Change is a patch without line numbers.
type Change []Hunk

// Hunk is some whole lines of one file, before and after the change.
type Hunk struct {
	File          string // relative to the root of the repository, with slashes
	Before, After string
}

// ParseChange reads a change. It looks like the output of git diff, and what git diff
// prints can be read, too. Line numbers are ignored and can be left out:
//
//	--- raft/election.go
//	 a line that stays
//	-a line that goes
//	+a line that comes
//	@@
//	-another place in the same file
//
// If a line is wrong, the error is a [*LineError].
func ParseChange(text string) (Change, error) {
	var c Change
	for n, line := range strings.Split(strings.TrimSuffix(text, "\n"), "\n") {
		if err := c.add(line); err != nil {
			return nil, &LineError{n + 1, err}
		}
	}
	for _, h := range c {
		if h.Before == h.After {
			return nil, fmt.Errorf("a change of %s changes nothing", h.File)
		}
	}
	return c, nil
}

// LineError reports a line that is not part of a change.
type LineError struct {
	Line int // counted from 1
	Err  error
}

func (e *LineError) Error() string { return fmt.Sprintf("line %d of the change: %v", e.Line, e.Err) }

// add takes in a line of the change.
func (c *Change) add(line string) error {
	if file, ok := strings.CutPrefix(line, "--- "); ok {
		*c = append(*c, Hunk{File: strings.TrimPrefix(file, "a/")})
		return nil
	}
	if len(*c) == 0 {
		return errors.New(`expected "--- FILE" before the first changed line`)
	}
	h := &(*c)[len(*c)-1]
	if strings.HasPrefix(line, "+++ ") {
		return nil // git names the file twice
	}
	if strings.HasPrefix(line, "@@") {
		if h.Before != "" || h.After != "" {
			*c = append(*c, Hunk{File: h.File})
		}
		return nil
	}
	if line == "" {
		line = " " // editors remove the blank of an empty line
	}
	text := line[1:] + "\n"
	switch line[0] {
	case ' ':
		h.Before += text
		h.After += text
	case '-':
		h.Before += text
	case '+':
		h.After += text
	default:
		return fmt.Errorf("a changed line must begin with a blank, - or +: %q", line)
	}
	return nil
}

// Apply returns the changed files of the repository at root. It writes nothing.
//
// The lines of each hunk must stand in exactly one place of the file. With two such
// places, the change could be another one than the author meant. In a Go file the
// comments need not match.
func (c Change) Apply(root string) (Files, error) {
	changed := Files{}
	for _, h := range c {
		text, ok := changed[h.File]
		if !ok {
			data, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(h.File)))
			if err != nil {
				return nil, err
			}
			text = string(data)
		}
		places := h.places(text)
		if len(places) != 1 {
			return nil, fmt.Errorf("%s: these lines must stand in exactly one place, and stand in %d:\n%s", h.File, len(places), h.Before)
		}
		changed[h.File] = text[:places[0].start] + h.After + text[places[0].end:]
	}
	return changed, nil
}
