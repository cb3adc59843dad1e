package bugs

import (
	"context"
	"encoding/json"
	"fmt"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"raftkv/internal/gotool"
)

// Files are texts of files that the go command reads in place of those in the
// repository. The keys are paths relative to its root, with slashes. Files can also
// have paths that the repository does not have. An empty text hides a file.
type Files map[string]string

// Go runs the go command on the repository at root with f in place of its files:
//
//	out, err := f.Go(ctx, root, "test", "-run=TestFigure8", "./raft")
//
// It returns what the command prints. Nothing is written to the repository. f can be nil.
//
// If the go command is missing, or has not used f, the error wraps [gotool.ErrSetup], and no program
// has been built or run. Otherwise the error is that of [exec.Cmd.Run].
func (f Files) Go(ctx context.Context, root, command string, args ...string) (out string, err error) {
	return f.GoWith(ctx, (*exec.Cmd).Run, root, command, args...)
}

// GoWith is like [Files.Go], but calls run to run the command. run can add to the command's Env, or set limits.
func (f Files) GoWith(ctx context.Context, run func(*exec.Cmd) error, root, command string, args ...string) (out string, err error) {
	toolchain, err := gotool.Find(ctx)
	if err != nil {
		return "", err
	}
	var flags []string
	if len(f) > 0 {
		dir, err := os.MkdirTemp("", "raftkv-overlay-")
		if err != nil {
			return "", err
		}
		defer os.RemoveAll(dir)
		if flags, err = f.WriteOverlay(root, dir); err != nil {
			return "", err
		}
	}
	goCommand := func(command string, args ...string) (string, error) {
		var out strings.Builder
		cmd := toolchain.Command(ctx, root, slices.Concat([]string{command}, flags, args)...)
		cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &out, &out, time.Second
		err := toolchain.Run(cmd, run)
		return out.String(), err
	}
	out, err = goCommand(command, args...)
	if err != nil && flags != nil {
		// go list -m reads only the go.mod that the overlay provides. If that fails too, the files are not to blame.
		if said, failed := goCommand("list", "-m"); failed != nil && ctx.Err() == nil {
			what := "fails for"
			flags = nil
			if _, err := goCommand("list", "-m"); err == nil {
				what = "does not use the overlay for"
			}
			return "", fmt.Errorf("%w: the go command %s the sources in %s, so nothing was compiled (go list: %s)",
				gotool.ErrSetup, what, root, strings.TrimSpace(failed.Error()+": "+said))
		}
	}
	return out, err
}

// Named returns the messages of the compiler with the paths in f. The compiler itself begins a line with the
// path of a temporary copy.
func (f Files) Named(messages string) string {
	for file := range f {
		messages = regexp.MustCompile(`(?m)^.*?`+regexp.QuoteMeta(copyName(file))).ReplaceAllLiteralString(messages, file)
	}
	return messages
}

func copyName(file string) string { return strings.ReplaceAll(file, "/", "+") }

// RefusingCoverage returns f with one more file in each package that f changes. Go's coverage tool reads a package from
// the disk, so it would silently build the unchanged code. It cannot find the added file there, and stops.
func (f Files) RefusingCoverage() Files {
	all := maps.Clone(f)
	for file, text := range f {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, text, parser.PackageClauseOnly)
		if err == nil && !strings.HasSuffix(file, "_test.go") {
			all[path.Join(path.Dir(file), "an-overlay-does-not-work-with-cover.go")] = "package " + parsed.Name.Name + "\n"
		}
	}
	return all
}

// WriteOverlay writes the files to dir, with the list that the flag -overlay of the go command wants. It
// returns the flags for a go command that runs in root.
//
// The go command compares paths as text, and silently ignores an overlay whose paths it spells in another way.
// It would then compile our solution in place of a student's code. So the flags also name a go.mod that exists
// only in the overlay: without the overlay the go command stops, and every program that it builds has used it.
func (f Files) WriteOverlay(root, dir string) (flags []string, err error) {
	if root, err = filepath.Abs(root); err != nil {
		return nil, err
	}
	resolved, err := filepath.EvalSymlinks(root)
	if err != nil {
		return nil, err
	}
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	replace := func(file, by string) {
		// The go command keeps the symbolic links in its folder's path if PWD has them, and else resolves them.
		for _, spelling := range []string{root, resolved} {
			overlay.Replace[filepath.Join(spelling, filepath.FromSlash(file))] = by
		}
	}
	replace("overlay.mod", filepath.Join(root, "go.mod"))
	replace("overlay.sum", filepath.Join(root, "go.sum"))
	for file, text := range f {
		copied := ""
		if text != "" {
			copied = filepath.Join(dir, copyName(file))
			if err := os.WriteFile(copied, []byte(text), 0o600); err != nil {
				return nil, err
			}
		}
		replace(file, copied)
	}
	data, err := json.Marshal(overlay)
	if err != nil {
		return nil, err
	}
	list := filepath.Join(dir, "overlay.json")
	return []string{"-modfile", "overlay.mod", "-overlay", list}, os.WriteFile(list, data, 0o600)
}
