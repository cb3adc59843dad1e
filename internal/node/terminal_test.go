package node

import (
	"log"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLogfShortensLongStrings(t *testing.T) {
	var out strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&out)
	fits, end := strings.Repeat("é", 80), strings.Repeat("é", 19)
	Logf("%d %s %s", 7, fits, "a"+fits+"z")
	require.Contains(t, out.String(), "7 "+fits+" a"+end+"[42 more characters]"+end+"z\n")
}
