//go:build unix

package internal

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// runCI runs .ci/run with a go command that prints its arguments, and fails for darwin.
func runCI(t *testing.T, stages ...string) (output string, status int) {
	bin := t.TempDir()
	script := "#!/bin/sh\necho \"go $* for ${GOOS:-this system}\"\ntest \"$GOOS\" != darwin\n"
	// Let a child process write the script. With os.WriteFile, a process that a parallel test starts
	// could inherit the open file, and Linux refuses to run a file that is open for writing.
	write := exec.Command("sh", "-c", `printf %s "$1" >"$2" && chmod +x "$2"`, "sh", script, filepath.Join(bin, "go"))
	require.NoError(t, write.Run())
	ci := exec.Command("bash", append([]string{"../.ci/run"}, stages...)...) // a ZIP download can lose the executable bit
	ci.Env = append(os.Environ(), "GOOS=", "PATH="+bin+string(os.PathListSeparator)+os.Getenv("PATH"))
	out, err := ci.CombinedOutput()
	require.NotNil(t, ci.ProcessState, err)
	return string(out), ci.ProcessState.ExitCode()
}

func TestCIGoesOnAfterAFailedStage(t *testing.T) {
	out, status := runCI(t, "builds", "vet")
	assert.Equal(t, 1, status)
	assert.Contains(t, out, "for darwin")
	assert.NotContains(t, out, "for windows", "a stage ends at its first failure")
	assert.Regexp(t, `=== builds: \d+ s, FAILED\n=== vet: \d+ s\n=== in all: \d+ s\n=== failed: builds\n$`, out)
}

func TestCIRefusesAnUnknownStageBeforeItBegins(t *testing.T) {
	out, status := runCI(t, "vet", "vett")
	assert.Equal(t, 2, status)
	assert.Contains(t, out, `unknown stage "vett"`)
	assert.NotContains(t, out, "=== vet")
}

// listReleases runs a copy of .ci/releases beside a changelog with this text.
func listReleases(t *testing.T, text string) (output string, err error) {
	clone := t.TempDir()
	script := filepath.Join(clone, ".ci", "releases")
	require.NoError(t, os.Mkdir(filepath.Dir(script), 0o700))
	require.NoError(t, os.WriteFile(script, []byte(read(t, "../.ci/releases")), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(clone, "CHANGELOG.md"), []byte(text), 0o600))
	out, err := exec.Command("bash", script).CombinedOutput()
	return string(out), err
}

func TestScriptsAndTestsSeeTheSameReleases(t *testing.T) {
	var want strings.Builder
	for _, release := range finishedReleases(t) {
		want.WriteString(release.Number + " " + release.Commit + "\n")
	}
	for _, lineEnding := range []string{"\n", "\r\n"} {
		got, err := listReleases(t, strings.ReplaceAll(read(t, changelogPage), "\n", lineEnding))
		require.NoError(t, err, got)
		assert.Equal(t, want.String(), got, "with the line ending %q", lineEnding)
	}
}

func TestScriptsRefuseAnEmptyListOfReleases(t *testing.T) {
	out, err := listReleases(t, "| release | commit |\n| --- | --- |\n| 0.1 | the newest |\n")
	assert.Error(t, err)
	assert.Contains(t, out, "no finished release")
}
