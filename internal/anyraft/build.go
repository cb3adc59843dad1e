package anyraft

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

//go:embed drive/*.go drive/locks/locks.go
var driveSources embed.FS

// drivePath is the import path of package drive in the workspace.
const drivePath = "raftlab.invalid/kit/drive"

// Program is a Raft that is compiled with package drive. Close removes it.
type Program struct {
	raft *Raft
	dir  string // the temporary folder with the Go workspace
}

const mainText = `//go:debug randseednop=0
package main

import (
	raft %q

	%q
)

func main() { drive.Main(raft.RaftlabParts) }
`

var (
	goLine   = regexp.MustCompile(`(?m)^\s*go\s+1\.\d+`)
	requires = regexp.MustCompile(`(?m)^\s*require\s*(\([^)]*\)|.*)`)
)

// Build compiles the Raft. It changes none of its files, and uses no network.
func (r *Raft) Build(ctx context.Context) (*Program, error) {
	files, err := r.workspace()
	if err != nil {
		return nil, err
	}
	p := &Program{raft: r}
	if p.dir, err = os.MkdirTemp("", "raftlab-"); err != nil {
		return nil, err
	}
	if real, err := filepath.EvalSymlinks(p.dir); err == nil { // stack traces show the resolved path, and are matched against p.dir
		p.dir = real
	}
	if err := p.compile(ctx, files); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

// workspace returns the files of a Go workspace with three modules: the copy of the Raft, package
// drive, and package main. The copy keeps its Go version, because the scope of loop variables
// depends on that version. The import path of package main is below the Raft's, so that main can
// import the Raft even if it is an internal package.
func (r *Raft) workspace() (map[string]string, error) {
	sources, needsModules, err := r.sources()
	if err != nil {
		return nil, err
	}
	imported := path.Join(r.module, r.below(r.pkg))
	goMod := "module " + r.module + "\n" + goLine.FindString(r.goMod) + "\n"
	if r.goMod == "" {
		goMod += "go 1.26\n"
	}
	files := map[string]string{
		"go.work":      "go 1.26\nuse ./main\nuse ./kit\nuse ./copy\n",
		"kit/go.mod":   "module " + path.Dir(drivePath) + "\ngo 1.26\n",
		"main/go.mod":  "module " + imported + "/raftlabmain\ngo 1.26\n",
		"main/main.go": fmt.Sprintf(mainText, imported, drivePath),
	}
	if r.Service != "" {
		files["main/service.go"] = r.serviceMain()
	}
	if needsModules {
		goMod += strings.Join(requires.FindAllString(r.goMod, -1), "\n") + "\n"
		sums, _ := os.ReadFile(filepath.Join(r.root, "go.sum")) // if go.sum is missing, the go command reports that later
		files["copy/go.sum"] = string(sums)
	}
	files["copy/go.mod"] = goMod
	for name, text := range sources {
		files["copy/"+name] = text
	}
	return files, fs.WalkDir(driveSources, ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		text, err := driveSources.ReadFile(name)
		files["kit/"+name] = string(text)
		return err
	})
}

func (p *Program) compile(ctx context.Context, files map[string]string) error {
	if err := writeFiles(p.dir, files); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", p.binary(), "./main")
	cmd.Dir = p.dir
	cmd.Env = append(cmd.Environ(), "GOWORK="+filepath.Join(p.dir, "go.work"), "GOPROXY=off", "GOTOOLCHAIN=local", "GOFLAGS=-mod=readonly", "GO111MODULE=on")
	out, err := cmd.CombinedOutput()
	switch {
	case err == nil || ctx.Err() != nil:
		return ctx.Err()
	case len(out) == 0:
		return fmt.Errorf("raftlab test needs Go 1.26: %w", err)
	}
	text := regexp.MustCompile(`(?m)^(\.[/\\])?copy[/\\]`).ReplaceAllLiteralString(strings.TrimSpace(string(out)), p.raft.root+string(filepath.Separator))
	if strings.Contains(text, "GOPROXY=off") || strings.Contains(text, "go.sum") {
		text += "\nThe Raft imports other modules. Run go mod download in " + p.raft.root + " once."
	}
	return fmt.Errorf("%s does not compile:\n%s", cmp.Or(p.raft.serviceDir, p.raft.Dir), text)
}

func (p *Program) binary() string { return filepath.Join(p.dir, "raft.exe") } // Windows needs the suffix

// Close removes the program.
func (p *Program) Close() error { return os.RemoveAll(p.dir) }
