package main

// This file has what an installed raftlab needs. Outside a clone, it unpacks its embedded sources.

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftkv"
	"raftkv/internal/bugs"
	"raftkv/internal/kv/disk"
	"raftkv/internal/kv/release"
	"raftkv/internal/published"
	"raftkv/internal/userfile"
)

// warnOfOtherSources warns if the command c is about to use the sources in a clone of another release, or if a lab is
// about to use an edited part.
func warnOfOtherSources(c *cobra.Command) {
	usesLabs := []string{"autograder", "check", "grade", "hint", "skeleton", "starter"}
	usesSources := append([]string{"explore", "scenario", "zoo"}, usesLabs...)
	words := strings.Fields(c.CommandPath())
	if len(words) < 2 || !slices.Contains(usesSources, words[1]) {
		return
	}
	root, err := bugs.Root(".")
	if err != nil {
		return // the command reports this error, if it needs the sources
	}
	theirs := "an unknown release"
	text, _ := os.ReadFile(filepath.Join(root, "internal", "kv", "release", "release.go"))
	if m := regexp.MustCompile(`const Number = "(.+)"`).FindSubmatch(text); m != nil {
		theirs = "release " + string(m[1])
	}
	if theirs != "release "+release.Number {
		fmt.Fprintf(c.ErrOrStderr(), "warning: this is raftlab %s, but it uses the sources of %s in %s\n", release.Number, theirs, root)
	}
	if what := published.Edits(os.DirFS(root)); what != "" && slices.Contains(usesLabs, words[1]) {
		fmt.Fprintf(c.ErrOrStderr(), "warning: %s in %s\n"+
			"The labs take their provided code and \"our version\" from there. To get the released code, undo the edit in your clone\n"+
			"(git status lists it), and rebuild raftlab if you have built it since.\n", what, root)
	}
}

// unpackSources writes the embedded sources to the user's cache and returns their folder.
func unpackSources() (string, error) {
	cache, err := os.UserCacheDir()
	if err == nil {
		var root string
		if root, err = unpack(raftkv.Sources, filepath.Join(cache, "raftkv")); err == nil {
			return root, nil
		}
	}
	return "", fmt.Errorf("cannot write raftkv's sources to your cache folder: %w; to do without that folder, set RAFTKV to a clone", err)
}

// unpack writes sources to a folder below parent that is named after their hash. The name stays
// the same from run to run, so the go command compiles each package only once. unpack writes only
// the files that are missing or changed, and several processes can call it at once.
func unpack(sources fs.FS, parent string) (root string, err error) {
	files := map[string][]byte{}
	hash := sha256.New()
	err = fs.WalkDir(sources, ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		files[name], err = fs.ReadFile(sources, name)
		fmt.Fprintf(hash, "%q %x\n", name, sha256.Sum256(files[name]))
		return err
	})
	if err != nil {
		return "", err
	}
	root = filepath.Join(parent, fmt.Sprintf("sources-%x", hash.Sum(nil)[:8]))
	for name, text := range files {
		if err := ensureFile(filepath.Join(root, filepath.FromSlash(name)), text); err != nil {
			return "", err
		}
	}
	return root, nil
}

// ensureFile writes text to a file, unless the file already has that text. It replaces the file
// atomically, so no reader sees a partial file.
func ensureFile(name string, text []byte) error {
	isRight := func() bool {
		found, err := os.ReadFile(name)
		return err == nil && bytes.Equal(found, text)
	}
	if isRight() {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(name), ".unpack-") // the go command ignores this name
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	mode := fs.FileMode(0o644)
	if bytes.HasPrefix(text, []byte("#!")) {
		mode = 0o755
	}
	_, err = f.Write(text)
	if err := errors.Join(err, f.Close(), os.Chmod(f.Name(), mode)); err != nil {
		return err
	}
	// Windows refuses to replace a file that another process has just written and is reading. It also refuses
	// to read a file that another process is replacing, so one attempt at each does not suffice.
	if err := disk.Rename(f.Name(), name); err != nil && !isRight() {
		return err
	}
	return nil
}

func isCurrentFolder(folder string) bool { return userfile.Same(folder, ".") }
