// Package adapters tests the adapters that docs/own-raft.md tells a reader to copy. It is a package so that the
// separate module internal/others can use it too.
package adapters

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

// CheckCopy copies an adapter and any other files that it needs into a new module, and runs the stories there. root is
// the repository's folder, and the other paths are relative to it. The copy uses the same versions of its dependencies
// as the calling test's module.
func CheckCopy(t *testing.T, root, adapter string, others ...string) {
	t.Helper()
	root, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(read(t, root, "docs/own-raft.md"), "| [`"+adapter+"`]") {
		t.Fatalf("the table in docs/own-raft.md does not list %s", adapter)
	}
	module := filepath.Dir(runGo(t, ".", "env", "GOMOD"))
	files := map[string]string{"go.mod": read(t, module, "go.mod"), "go.sum": read(t, module, "go.sum")}
	for _, name := range append([]string{adapter}, others...) {
		files[path.Base(name)] = read(t, root, name)
	}
	if !strings.HasSuffix(adapter, "_test.go") {
		files["conformance_test.go"] = "package " + path.Base(path.Dir(adapter)) + conformanceTest
	}
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	runGo(t, dir, "mod", "edit", "-module=my-raft", "-require=raftkv@v0.0.0", "-replace=raftkv="+root)
	if out := runGo(t, dir, "test", "-v", ".", "-rafttest.seeds=1"); !strings.Contains(out, "--- PASS: TestConformance/") {
		t.Fatalf("the copy of %s ran no stories:\n%s", adapter, out)
	}
}

// conformanceTest is the test that a reader adds to an adapter that has none.
const conformanceTest = `

import (
	"testing"

	"raftkv/rafttest"
)

func TestConformance(t *testing.T) { rafttest.Conformance(t, NewNode) }
`

func read(t *testing.T, dir, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func runGo(t *testing.T, dir string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "GOWORK=off")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}
