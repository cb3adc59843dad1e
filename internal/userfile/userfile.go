// Package userfile finds and reads the files that a reader keeps or writes, such as stories and scripts. Their
// folders can have any name, and their editors can save them in any common encoding. It also checks
// that a command which writes a folder will not overwrite such files.
package userfile

import (
	"bytes"
	"encoding/binary"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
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
	data, err := os.ReadFile(name)
	return Text(data), err
}

// Text converts a text to UTF-8 with Unix line endings and no byte order mark. It decodes UTF-16 if
// the text begins with a byte order mark, and treats any other invalid UTF-8 as Latin-1.
func Text(data []byte) []byte {
	var runes []rune
	switch little := bytes.HasPrefix(data, []byte("\xff\xfe")); {
	case little, bytes.HasPrefix(data, []byte("\xfe\xff")):
		var order binary.ByteOrder = binary.BigEndian
		if little {
			order = binary.LittleEndian
		}
		var units []uint16
		for i := 0; i+1 < len(data); i += 2 {
			units = append(units, order.Uint16(data[i:]))
		}
		data = []byte(string(utf16.Decode(units)))
	case !utf8.Valid(data):
		for _, b := range data {
			runes = append(runes, rune(b))
		}
		data = []byte(string(runes))
	}
	data = bytes.ReplaceAll(bytes.TrimPrefix(data, []byte("\ufeff")), []byte("\r\n"), []byte("\n"))
	return bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
}
