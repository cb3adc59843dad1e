package bugs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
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

// Files are texts of files that the go command reads in place of those in the
// repository. The keys are paths relative to its root, with slashes. Files can also
// have paths that the repository does not have.
type Files map[string]string

// Go runs the go command on the repository at root with f in place of its files:
//
//	out, err := f.Go(ctx, root, "test", "-run=TestFigure8", "./raft")
//
// It returns what the command prints. The error is that of [exec.Cmd.Run]. Nothing is
// written to the repository. f can be nil.
func (f Files) Go(ctx context.Context, root, command string, args ...string) (out string, err error) {
	if len(f) > 0 {
		dir, err := os.MkdirTemp("", "raftkv-overlay-")
		if err != nil {
			return "", err
		}
		defer os.RemoveAll(dir)
		list, err := f.WriteOverlay(root, dir)
		if err != nil {
			return "", err
		}
		args = append([]string{"-overlay", list}, args...)
	}
	cmd := exec.CommandContext(ctx, "go", append([]string{command}, args...)...)
	cmd.Dir = root
	data, err := cmd.CombinedOutput()
	return string(data), err
}

// WriteOverlay writes the files to dir, with the list that the flag -overlay of the go
// command wants. It returns the path of the list.
func (f Files) WriteOverlay(root, dir string) (list string, err error) {
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	for file, text := range f {
		copied := filepath.Join(dir, strings.ReplaceAll(file, "/", "+"))
		if err := os.WriteFile(copied, []byte(text), 0o644); err != nil {
			return "", err
		}
		overlay.Replace[filepath.Join(root, filepath.FromSlash(file))] = copied
	}
	data, err := json.Marshal(overlay)
	if err != nil {
		return "", err
	}
	list = filepath.Join(dir, "overlay.json")
	return list, os.WriteFile(list, data, 0o644)
}
