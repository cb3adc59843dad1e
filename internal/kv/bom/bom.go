// Package bom decodes the text that editors, spreadsheets and Windows PowerShell save. A byte order mark says whether a
// text is UTF-8 or UTF-16, and a text without one is taken to be UTF-8. No encoding is guessed: bytes that are not valid
// UTF-8 stay as they are, so the caller can refuse or replace them.
package bom

import (
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader returns a reader of r's text in UTF-8, without the byte order mark.
func NewReader(r io.Reader) io.Reader { return transform.NewReader(r, decoder()) }

// Decode is like [NewReader] for a text that is already in memory.
func Decode(data []byte) []byte {
	text, _, _ := transform.Bytes(decoder(), data) // this decoder never fails
	return text
}

func decoder() transform.Transformer { return unicode.BOMOverride(transform.Nop) }
