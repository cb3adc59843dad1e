package grade

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTableIsShortAndPrintable(t *testing.T) {
	var table Table
	var out strings.Builder
	table.Set("part2", Mark{Login: "ann", Notes: []string{strings.Repeat("a\x00\x1b", 5000)}, Remarks: []string{"\x00"}})
	require.NoError(t, table.Write(&out))
	require.NotRegexp(t, `[\x00\x1b]`, out.String())
	require.Contains(t, out.String(), `a\x00\x1b`)
	require.Less(t, out.Len(), 2000)
}

// A line break in a login or in the name of a file could forge the line of another student.
func TestASummaryIsOneLineOfPlainText(t *testing.T) {
	for _, m := range []Mark{{Login: "a\x1b\nb"}, {Notes: []string{"a\x1b\nb"}}, {SameAs: "a\x1b\nb"}} {
		require.Contains(t, m.Summary(), `a\x1b\nb`)
	}
}
