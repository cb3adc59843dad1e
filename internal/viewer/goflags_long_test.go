//go:build long

package viewer

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWebAssemblyIgnoresSanitizersInGOFLAGS(t *testing.T) {
	for _, flag := range []string{"-race", "-msan", "-asan"} {
		t.Setenv("GOFLAGS", flag)
		for _, args := range [][]string{{"build", "errors"}, {"list", "errors"}, {"env", "GOROOT"}} {
			_, err := repository.goForWasm(t.Context(), nil, args...)
			require.NoError(t, err, flag)
		}
	}
}
