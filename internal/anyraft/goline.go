package anyraft

// go mod init and go work init write their own patch release into the go line, and an older toolchain refuses to read such
// a file. The code rarely needs that release, and its copy ignores it (see [Raft.copyOfGoMod]). So when we ask the go
// command about the user's modules, an overlay gives them the toolchain's version.

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/version"
	"path/filepath"
	"strings"

	"golang.org/x/mod/modfile"

	"raftkv/internal/userfile"
)

// writeGoLineOverlay writes that overlay into the folder temp, and returns its path. It covers the module in dir, and
// the workspace with its modules. goWork is the result of go env GOWORK, and newest is the toolchain's version.
func writeGoLineOverlay(temp, dir, goWork, newest string) (string, error) {
	files, replace := map[string]string{}, map[string]string{}
	add := func(name string, goLine *modfile.Go, syntax *modfile.FileSyntax) {
		if goLine != nil && version.Compare("go"+goLine.Version, newest) > 0 {
			goLine.Syntax.Token = []string{"go", strings.TrimPrefix(newest, "go")}
		}
		copied := fmt.Sprint("file", len(files))
		files[copied], replace[name] = string(modfile.Format(syntax)), filepath.Join(temp, copied)
	}
	dirs := []string{dir}
	if goWork != "" && goWork != "off" {
		work, err := readGoWork(goWork)
		if err != nil {
			return "", err
		}
		add(goWork, work.Go, work.Syntax)
		for _, use := range work.Use {
			if filepath.IsAbs(use.Path) {
				dirs = append(dirs, use.Path)
			} else {
				dirs = append(dirs, filepath.Join(filepath.Dir(goWork), use.Path))
			}
		}
	}
	for _, dir := range dirs {
		if goMod, err := readGoMod(dir); err == nil { // otherwise the go command names the mistake
			add(filepath.Join(dir, "go.mod"), goMod.Go, goMod.Syntax)
		}
	}
	overlay, err := json.Marshal(struct{ Replace map[string]string }{replace})
	files["overlay.json"] = string(overlay)
	return filepath.Join(temp, "overlay.json"), errors.Join(err, writeFiles(temp, files))
}

func readGoWork(name string) (*modfile.WorkFile, error) {
	text, err := userfile.ReadText(name)
	if err != nil {
		return nil, err
	}
	return modfile.ParseWork(name, text, fixVersion)
}
