//go:build long

package kvservice_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/kvservice/kvtest"
)

// The client is built in a module of its own, so that our go.mod needs no generator.
// The first run downloads these modules.
const (
	clientGenerator = "github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen@v2.9.0"
	clientModule    = "module generated\n\ngo 1.27.0\n\nrequire github.com/oapi-codegen/runtime v1.11.1\n"
)

func TestGeneratedGoClient(t *testing.T) {
	dir := t.TempDir()
	run := func(program string, args ...string) string {
		cmd := exec.CommandContext(t.Context(), program, args...)
		cmd.Dir, cmd.Env, cmd.Stderr = dir, append(os.Environ(), "GOWORK=off", "GOBIN="+dir), t.Output()
		out, err := cmd.Output()
		require.NoError(t, err, "%s %v", program, args)
		return string(out)
	}
	description, err := filepath.Abs("openapi.json")
	require.NoError(t, err)
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/openapi")))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "go.mod"), []byte(clientModule), 0o644))
	require.NoError(t, os.Mkdir(filepath.Join(dir, "kv"), 0o755))
	run("go", "install", clientGenerator)
	run(filepath.Join(dir, "oapi-codegen"), "-generate", "types,client", "-package", "kv", "-o", "kv/kv.go", description)
	run("go", "install", "-mod=mod", ".")

	// The generated client does not retry, so it asks the leader of a cluster that is ready.
	cluster := kvtest.Start(t)
	leader := cluster.Addrs()[cluster.Leader()-1]
	require.Equal(t, "put: OK applied\ntxn: OK applied\ntxn again: ConditionFailed 1\nwatch: 1 2\n",
		run(filepath.Join(dir, "generated"), "http://"+leader))
}
