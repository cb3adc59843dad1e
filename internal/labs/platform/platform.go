// Package platform packs a lab for a learning platform: [Autograder] for Gradescope, and [Starter] for a
// template repository on GitHub. The other files in this folder are the scripts that the platforms run.
package platform

import (
	"archive/zip"
	"bytes"
	_ "embed"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"

	"raftkv/internal/labs"
)

var (
	//go:embed setup.sh
	setup []byte
	//go:embed run_autograder
	runAutograder []byte
	//go:embed marks.yml
	workflow string
)

// Autograder returns the zip that Gradescope needs. sources is raftkv's source tree, and names lists the
// files to copy from it into the zip. Gradescope builds raftlab from these files, so the zip also contains
// the solutions. If seeds is nil, the autograder uses the published seeds.
func Autograder(lab labs.Lab, sources fs.FS, names []string, seeds []uint64) ([]byte, error) {
	var data bytes.Buffer
	z := zip.NewWriter(&data)
	var err error
	add := func(name string, mode fs.FileMode, text []byte) {
		if err != nil {
			return
		}
		header := &zip.FileHeader{Name: name, Method: zip.Deflate}
		header.SetMode(mode)
		w, failed := z.CreateHeader(header)
		if err = failed; err == nil {
			_, err = w.Write(text)
		}
	}
	unix := func(script []byte) []byte { return bytes.ReplaceAll(script, []byte("\r\n"), []byte("\n")) }
	add("setup.sh", 0o755, unix(setup))
	add("run_autograder", 0o755, unix(runAutograder))
	add("settings", 0o644, fmt.Appendf(nil, "PART=%s\nGO_VERSION=%s\n", lab.Part, goRelease.FindString(runtime.Version()+" go1.27.0")))
	if seeds != nil {
		add("seeds", 0o644, []byte(strings.Trim(fmt.Sprint(seeds), "[]")+"\n"))
	}
	for _, name := range names {
		text, failed := fs.ReadFile(sources, name)
		if failed != nil {
			return nil, failed
		}
		add(path.Join("raftkv", name), 0o644, text)
	}
	if err != nil {
		return nil, err
	}
	err = z.Close()
	return data.Bytes(), err
}

var (
	goRelease = regexp.MustCompile(`go1\.\d+\.\d+`)
	source    = regexp.MustCompile(`^([\w.-]+/[\w.-]+)(?:@([\w./-]+))?$`)
)

// Starter writes the skeleton of a lab to a new folder, with a workflow that marks each push. The argument
// from names the public repository of raftkv on GitHub: OWNER/NAME, or OWNER/NAME@VERSION.
func Starter(lab labs.Lab, dir, from string) error {
	m := source.FindStringSubmatch(from)
	if m == nil {
		return fmt.Errorf("--from %q is not the name of a repository on GitHub; use OWNER/NAME or OWNER/NAME@VERSION", from)
	}
	if err := lab.Skeleton(dir, nil); err != nil {
		return err
	}
	folder := filepath.Join(dir, ".github", "workflows")
	if err := os.MkdirAll(folder, 0o750); err != nil {
		return err
	}
	text := strings.NewReplacer("@REPOSITORY@", m[1], "@REF@", m[2], "@PART@", lab.Part).Replace(workflow)
	return os.WriteFile(filepath.Join(folder, "marks.yml"), []byte(text), 0o600)
}
