package api

import (
	"encoding/json/jsontext"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each ASCII character is tried alone, beside an escape, after a backslash, and in place of the last quote.
func TestTextIsReadAndWrittenAsByTheLibrary(t *testing.T) {
	for r := range rune(128) {
		c := string(r)
		for _, quoted := range []string{`"` + c + `"`, `"\"é` + c + `"`, `"\` + c + `"`, `"\"\` + c + `\n"`, `"\"` + c, `"\"\` + c} {
			want, err := jsontext.AppendUnquote(nil, quoted)
			p := plainReader{rest: quoted}
			got := p.text()
			require.Equal(t, err == nil, p.end(), "%q", quoted)
			if err == nil {
				require.Equal(t, string(want), got)
			}

			want, err = jsontext.AppendQuote([]byte("before"), quoted)
			require.NoError(t, err)
			require.Equal(t, string(want), string(appendQuoted([]byte("before"), quoted)))
		}
	}
}
