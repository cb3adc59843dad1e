package bom

import (
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

func TestOnlyAByteOrderMarkChoosesTheEncoding(t *testing.T) {
	for saved, want := range map[string]string{
		"":                         "",
		"a":                        "a",
		"é\r\n":                    "é\r\n",
		"\ufeffé":                  "é",
		"\xff\xfe\xe9\x00\n\x00":   "é\n",
		"\xfe\xff\x00\xe9\x00\n":   "é\n",
		"\xff\xfea\x00b":           "a\uFFFD",
		"caf\xe9":                  "caf\xe9",
		"\ufeffcaf\xe9":            "caf\xe9",
		"a\x00b\x00, with no mark": "a\x00b\x00, with no mark",
	} {
		require.Equal(t, want, string(Decode([]byte(saved))), "%q", saved)
		require.NoError(t, iotest.TestReader(NewReader(iotest.OneByteReader(strings.NewReader(saved))), []byte(want)), "%q", saved)
	}
}
