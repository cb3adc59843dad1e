//go:build long

package promised

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each file in testdata/COMMIT is built in a module outside of ours. A test must pass, and a program must
// print what its comment "Output:" says.
func TestProgramsOfEveryRelease(t *testing.T) {
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	module := t.TempDir()
	for _, name := range []string{"go.mod", "go.sum"} { // for the same versions of all dependencies
		text, err := os.ReadFile(filepath.Join(root, name))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(module, name), text, 0o644))
	}
	runGo(t, module, "mod", "edit", "-module=example.com/user", "-require=raftkv@v0.0.0", "-replace=raftkv="+root)

	files, err := filepath.Glob("testdata/*/*.go.txt")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".txt")
		t.Run(filepath.Base(filepath.Dir(file))+"/"+name, func(t *testing.T) {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			dir, err := os.MkdirTemp(module, "program")
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(withFreePorts(t, string(text))), 0o644))
			if strings.HasSuffix(name, "_test.go") {
				require.NotContains(t, runGo(t, dir, "test", "-count=1", "-vet=off", "-ldflags=-s -w", "."), "no tests to run")
				return
			}
			_, want, found := strings.Cut(string(text), "// Output:\n")
			require.True(t, found)
			require.Equal(t, strings.ReplaceAll(want, "// ", ""), runGo(t, dir, "run", "-ldflags=-s -w", "."))
		})
	}
}

func runGo(t *testing.T, dir string, args ...string) string {
	var errs strings.Builder
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir, cmd.Stderr, cmd.Env = dir, &errs, append(os.Environ(), "GOWORK=off")
	out, err := cmd.Output()
	require.NoError(t, err, "%s%s", out, errs.String())
	return string(out)
}

var fixedPort = regexp.MustCompile(`\b217[01]\d\b`)

// withFreePorts replaces the ports 21700 to 21719 in a program with a range of free ports. Port 0
// would not work, because the programs compute one port from another. The new ports are below the
// range from which the system assigns ephemeral ports, and above those used by cmd/raftkv's tests.
func withFreePorts(t *testing.T, program string) string {
	for range 100 {
		if first := 30000 + rand.IntN(2700); areFree(first, 20) {
			return fixedPort.ReplaceAllStringFunc(program, func(port string) string {
				n, _ := strconv.Atoi(port) // it has only digits
				return strconv.Itoa(first + n - 21700)
			})
		}
	}
	t.Fatal("there are no 20 free ports in a row")
	return ""
}

func areFree(first, n int) bool {
	for port := first; port < first+n; port++ {
		listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			return false
		}
		listener.Close()
	}
	return true
}
