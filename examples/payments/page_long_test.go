//go:build long && unix

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/kv/ports"
	"raftkv/kvservice/kvtest"
)

// The shell commands of docs/recipes.md run as they are written there. Only the addresses are replaced,
// and the test binary stands in for `go run`.
func TestCommandsOfTheRecipesPage(t *testing.T) {
	page, err := os.ReadFile("../../docs/recipes.md")
	require.NoError(t, err)
	var script string
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllSubmatch(page, -1) {
		script += string(block[1])
	}
	bin := t.TempDir()
	out, err := exec.CommandContext(t.Context(), "go", "build", "-o", bin, "raftkv/cmd/raftkv").CombinedOutput()
	require.NoError(t, err, string(out))

	start := regexp.MustCompile(`go run ./examples/payments --http (127.0.0.1:(\d+))`).FindStringSubmatch(script)
	require.NotNil(t, start, "the page must choose a port, because the demo has the default one")
	help, err := exec.CommandContext(t.Context(), filepath.Join(bin, "raftkv"), "demo", "--help").Output()
	require.NoError(t, err)
	require.NotContains(t, string(help), "(default "+start[2]+")")

	free := ports.Reserve(t)
	store := kvtest.Start(t).Addrs()
	script = strings.NewReplacer(
		start[0], fmt.Sprintf("%q --http %s --endpoints %s", os.Args[0], free, store[0]),
		start[1], free,
		"127.0.0.1:8080", store[0],
	).Replace(script)
	shell := exec.CommandContext(t.Context(), "sh", "-ec", "trap 'kill $!' EXIT\n"+script)
	shell.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "RAFTKV_ENDPOINTS="+store[0], "XDG_CONFIG_HOME="+t.TempDir(), "HOME="+t.TempDir())
	shell.Stderr = t.Output()
	out, err = shell.Output()
	require.NoError(t, err, string(out))

	charges := regexp.MustCompile(`\{"charge":.*`).FindAllString(string(out), -1)
	require.Len(t, charges, 2, string(out))
	require.Equal(t, charges[0], charges[1])
	require.Regexp(t, `(?m)^5800$`, string(out))

	// On a busy machine the leader can change. As the page says, curl's retry can then count twice.
	counter := regexp.MustCompile(`"ConditionFailed".*"PrevValue":"(\d+)".*\n(\d+)\n$`).FindStringSubmatch(string(out))
	require.NotNil(t, counter, string(out))
	before, err := strconv.Atoi(counter[1])
	require.NoError(t, err)
	require.Equal(t, strconv.Itoa(before+1), counter[2], string(out))
	require.GreaterOrEqual(t, before, 1, string(out))
	require.LessOrEqual(t, before, 1+strings.Count(string(out), `"Outcome":"unknown"`), string(out))
}
