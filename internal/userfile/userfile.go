// Package userfile finds and reads the files that a reader keeps or writes, such as stories and scripts. Their
// folders can have any name, and their editors can save them as UTF-8 or UTF-16. It also replaces
// such files safely, and checks that a command which writes a folder will not overwrite them.
package userfile

import (
	"bytes"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"raftkv/internal/kv/bom"
)

// Glob returns the sorted paths of the files below dir that match a pattern with slashes. Unlike [filepath.Glob], it
// takes dir literally, so dir can have a name such as "[CS 101] Raft". Like a shell, it leaves out names that begin
// with a dot: editors keep their locks in such files, and macOS writes ._NAME beside NAME on some disks.
func Glob(dir, pattern string) (paths []string, err error) {
	names, err := fs.Glob(os.DirFS(filepath.Clean(dir)), pattern)
	for _, name := range names {
		if !strings.HasPrefix(path.Base(name), ".") {
			paths = append(paths, filepath.Join(dir, filepath.FromSlash(name)))
		}
	}
	return paths, err
}

// ReadText returns the [Text] of a file.
func ReadText(name string) ([]byte, error) {
	data, err := Read(name)
	return Text(data), err
}

// Text converts a text to valid UTF-8 with Unix line endings; see package [bom]. Invalid bytes become U+FFFD, so that a
// comment in Windows-1252 does no harm. The result must therefore never replace the user's file.
func Text(data []byte) []byte {
	return UnixLines(bytes.ToValidUTF8(bom.Decode(data), []byte("\uFFFD")))
}

// UnixLines replaces each CR LF, and each CR alone, with LF.
func UnixLines(text []byte) []byte {
	if !bytes.ContainsRune(text, '\r') { // ReplaceAll would copy the text anyway
		return text
	}
	return bytes.ReplaceAll(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
}
