package engine

import (
	"flag"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHelpAndErrorsNameNoGoType(t *testing.T) {
	var out strings.Builder
	flags := flag.NewFlagSet("serve", flag.ContinueOnError)
	flags.SetOutput(&out)
	flags.Uint64("id", 0, "number")
	flags.String("http", "a:1", "address")
	flags.Bool("insecure", false, "no certificates")
	defer asTyped(flags, "Serve runs.")()
	require.Error(t, flags.Parse([]string{"--id", "x"}))
	require.Equal(t, `invalid value "x" for flag -id: must be a non-negative integer
Serve runs.

Flags:
  --http ADDR
        address (default a:1)
  --id N
        number
  --insecure
        no certificates
`, out.String())
}
