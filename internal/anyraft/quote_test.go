//go:build unix

package anyraft

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestShellReadsAQuotedWordUnchanged(t *testing.T) {
	for _, word := range []string{
		"", "src/raft", "my raft", "lab (2)", "Ann's", "a&b;c", "a|b<c>d", "*", "quote.g?", "[q]uote.go", "#1", "~", "a\tb\nc",
		"$HOME", "Ann's $5", "`echo x`", `say "raft"`, `a\b`, `ends with \`,
	} {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", "printf '<%s>' first "+Quote(word)).Output()
		if assert.NoError(t, err, word) {
			assert.Equal(t, "<first><"+word+">", string(out))
		}
	}
	require.Equal(t, "src/raft", Quote("src/raft"), "an ordinary path needs no quotes")
}
