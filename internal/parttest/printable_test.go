package parttest

import (
	"strings"
	"testing"
)

func TestPrintable(t *testing.T) {
	for text, want := range map[string]string{
		`x="é世🙂"\`:                `x="é世🙂"\`,
		"a\x00\n\x1b[2J\xff":      `a\x00\n\x1b[2J\xff`,
		strings.Repeat("世", 1000): "世世世 … 世世世",
	} {
		if got := Printable(text, 20); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if got, want := PrintableLines("a\x00\n\tb", 20), "a\\x00\n\tb"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := strings.Count(PrintableLines(strings.Repeat("a\n", 1000), 20), "\n"); got != 20 {
		t.Errorf("got %d line breaks, want 20", got)
	}
}

func TestSigned(t *testing.T) {
	const others = " 9223372036854775807 18446744073709551616 118446744073709551615"
	if got, want := Signed("[18446744073709551615:18446744073709551614]"+others), "[-1:-2]"+others; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
