package main

// What an archive holds.

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"text/template"

	"raftkv/internal/kv/release"
	"raftkv/internal/notices"
)

var programs = []string{"./cmd/raftkv", "./cmd/raftlab"}

// The README of the repository links to files that are not in an archive, so the archives have a
// README of their own.
//
//go:embed readme.txt
var readme string

const noticesIntroduction = `raftkv and raftlab contain Go's runtime and standard library, and the modules below, all unchanged.
This file has their licences and notices. Pass it on with the programs.
`

// file is one file of an archive.
type file struct {
	name string
	mode fs.FileMode
	data []byte
}

// system is what an archive is built for.
type system struct{ goos, goarch string }

// folder returns the name of the archive without its extension. The top-level folder in the archive
// has the same name.
func (s system) folder() string {
	return fmt.Sprintf("raftkv-%s-%s-%s", release.Number, s.goos, s.goarch)
}

// exe returns the file extension of a program.
func (s system) exe() string {
	if s.goos == "windows" {
		return ".exe"
	}
	return ""
}

// goCommand runs the go command for this system, and returns its output.
func (s system) goCommand(args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.Command("go", args...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+s.goos, "GOARCH="+s.goarch)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s for %s/%s: %w\n%s", args[0], s.goos, s.goarch, err, &stderr)
	}
	return out, nil
}

// contents builds the programs for a system, and returns all files of its archive.
func contents(s system, commit string) ([]file, error) {
	files, err := documents(s, commit)
	if err != nil {
		return nil, err
	}
	bin, err := os.MkdirTemp("", "raftkv-dist-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(bin)
	// -buildvcs records the commit in the programs, so that --version can print it.
	if _, err := s.goCommand(append([]string{"build", "-trimpath", "-buildvcs=true", "-ldflags=-s -w", "-o", bin}, programs...)...); err != nil {
		return nil, err
	}
	for _, program := range programs {
		name := path.Base(program) + s.exe()
		data, err := os.ReadFile(filepath.Join(bin, name))
		if err != nil {
			return nil, err
		}
		files = append(files, file{name, 0o755, data})
	}
	for i := range files {
		files[i].name = path.Join(s.folder(), files[i].name)
	}
	return files, nil
}

// documents returns the files of an archive other than the programs.
func documents(s system, commit string) ([]file, error) {
	hasUnit := s.goos == "linux"
	var page bytes.Buffer
	pageErr := template.Must(template.New("README").Parse(readme)).Execute(&page, struct {
		Number, System, Commit, Exe string
		Unit                        bool
	}{release.Number, s.goos + "/" + s.goarch, commit, s.exe(), hasUnit})
	ours, oursErr := os.ReadFile("LICENSE")
	theirs, theirsErr := notices.Text(noticesIntroduction, s.goCommand, programs...)
	files := []file{{"README.md", 0o644, page.Bytes()}, {"LICENSE", 0o644, ours}, {"NOTICES.txt", 0o644, theirs}}
	var unitErr error
	if hasUnit {
		var unit []byte
		unit, unitErr = os.ReadFile("docs/deploy/raftkv.service")
		files = append(files, file{"raftkv.service", 0o644, unit})
	}
	return files, errors.Join(pageErr, oursErr, theirsErr, unitErr)
}

// refuseIgnoredSources fails if raftlab would embed a file that git ignores, such as a private key
// below docs. git status does not show such a file, but each archive would hold it.
func refuseIgnoredSources() error {
	embedded, err := exec.Command("go", "list", "-f", `{{join .EmbedFiles "\n"}}`, ".").Output()
	if err != nil {
		return fmt.Errorf("go list: %w; run this in the root of a clone", err)
	}
	check := exec.Command("git", "check-ignore", "--stdin")
	check.Stdin = bytes.NewReader(embedded)
	ignored, err := check.Output()
	if err == nil {
		return fmt.Errorf("raftlab would contain these files, which git ignores; move or delete them:\n%s", strings.TrimSpace(string(ignored)))
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 1 {
		return nil // git ignores none of the files
	}
	return fmt.Errorf("git check-ignore: %w", err)
}
