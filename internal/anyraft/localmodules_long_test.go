//go:build long

package anyraft

import (
	"archive/zip"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/anyraft/drive"
)

const (
	// usesHelper hands a mutex to the helper, so both must get the same package sync in the copy.
	usesHelper = "package lab\nimport (\"sync\"; \"helper\")\nfunc init() { helper.Lock(new(sync.Mutex)) }\n"
	helperText = "package helper\nimport \"sync\"\nfunc Lock(mu *sync.Mutex) { mu.Lock() }\n"

	oursMod       = "module ours\ngo 1.22\n"
	helperMod     = "module helper\ngo 1.22\n"
	requireHelper = "require helper v0.0.0\n"
	replaceHelper = requireHelper + "replace helper => ../helper\n"
	useBoth       = "go 1.22\nuse ./raft\nuse ./helper\n"
)

// withHelper returns a folder with our Rafts in "raft", a module that the lab's Raft imports in "helper", and these files.
func withHelper(t *testing.T, files map[string]string) string {
	t.Helper()
	t.Setenv("GOWORK", "")
	top := t.TempDir()
	require.NoError(t, os.Rename(ours(t), filepath.Join(top, "raft")))
	require.NoError(t, os.Remove(filepath.Join(top, "raft", "lab", "tester.go")))
	require.NoError(t, writeFiles(top, map[string]string{
		"raft/go.mod": oursMod, "raft/lab/uses.go": usesHelper, "helper/go.mod": helperMod, "helper/helper.go": helperText,
	}))
	require.NoError(t, writeFiles(top, files))
	return top
}

// runGo runs the user's go command.
func runGo(t *testing.T, dir string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
}

func filesBelow(t *testing.T, top string) map[string]string {
	t.Helper()
	files := map[string]string{}
	require.NoError(t, filepath.WalkDir(top, func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		text, err := os.ReadFile(name)
		files[name] = string(text)
		return err
	}))
	return files
}

// requirePassesCalm tests the lab's Raft, and checks that no file below top changes.
func requirePassesCalm(t *testing.T, top, raft string) {
	t.Helper()
	before := filesBelow(t, top)
	all := outcomes(t, built(t, raft, "lab"), "", Options{Only: drive.Calm, Seeds: []uint64{1}})
	require.NotEmpty(t, all)
	require.Equal(t, OK, firstBad(all).Status)
	require.Equal(t, before, filesBelow(t, top))
}

func TestLocalModulesAreBuilt(t *testing.T) {
	for name, files := range map[string]map[string]string{
		"replace":            {"raft/go.mod": oursMod + replaceHelper},
		"go.work":            {"go.work": useBoth},
		"replace in go.work": {"raft/go.mod": oursMod + requireHelper, "go.work": "go 1.22\nuse ./raft\nreplace helper => ./helper\n"},
		"inside the module": {
			"raft/go.mod":           oursMod + requireHelper + "replace helper => \"./my helper\"\n",
			"raft/my helper/go.mod": helperMod, "raft/my helper/helper.go": helperText,
		},
		"above the module": {"raft/go.mod": oursMod + requireHelper + "replace helper => ../\n", "go.mod": helperMod, "helper.go": helperText},
		"a helper's helper": {
			"raft/go.mod":    oursMod + replaceHelper + "require main.invalid/v2 v2.0.0\nreplace main.invalid/v2 => ../main\n",
			"helper/go.mod":  helperMod + "require main.invalid/v2 v2.0.0\n",
			"helper/more.go": "package helper\nimport \"main.invalid/v2\"\nfunc init() { more.Do() }\n",
			"main/go.mod":    "module main.invalid/v2\n", "main/more.go": "package more\nfunc Do() {}\n",
		},
		"its own Go version": {
			"raft/go.mod": oursMod + replaceHelper, "helper/go.mod": "module helper\ngo 1.21\n",
			"helper/loop.go": `package helper

func init() {
	var addresses []*int
	for i := range []int{0, 0} {
		addresses = append(addresses, &i)
	}
	if addresses[0] != addresses[1] {
		panic("each iteration has its own variable, which is not so in Go 1.21")
	}
}
`,
		},
		"an unused requirement": {"raft/go.mod": oursMod + replaceHelper + "require absent.invalid/a v1.0.0\n"},
	} {
		t.Run(name, func(t *testing.T) {
			top := withHelper(t, files)
			runGo(t, filepath.Join(top, "raft"), "build", "./lab")
			requirePassesCalm(t, top, behindLink(t, filepath.Join(top, "raft")))
		})
	}
}

// go mod init and go work init write their own patch release, which can be newer than raftlab's toolchain.
func TestANewerGoLineHidesNoLocalModule(t *testing.T) {
	newer := strings.NewReplacer("go 1.22", "go 1.999.1").Replace
	for name, files := range map[string]map[string]string{
		"replace": {"raft/go.mod": newer(oursMod) + replaceHelper, "helper/go.mod": newer(helperMod)},
		"go.work": {"raft/go.mod": newer(oursMod), "helper/go.mod": newer(helperMod), "go.work": newer(useBoth)},
	} {
		t.Run(name, func(t *testing.T) {
			top := withHelper(t, files)
			requirePassesCalm(t, top, filepath.Join(top, "raft"))
		})
	}
}

// publish makes version v1.0.0 of a module with the constant lib.Name available from a proxy in a folder.
func publish(t *testing.T, module string) {
	t.Helper()
	proxy := t.TempDir()
	var archive strings.Builder
	zipped := zip.NewWriter(&archive)
	w, err := zipped.Create(module + "@v1.0.0/lib.go")
	require.NoError(t, err)
	_, err = w.Write([]byte("package lib\nconst Name = 1\n"))
	require.NoError(t, err)
	require.NoError(t, zipped.Close())
	require.NoError(t, writeFiles(filepath.Join(proxy, module, "@v"), map[string]string{
		"v1.0.0.zip": archive.String(), "v1.0.0.mod": "module lib.invalid/lib\n", "v1.0.0.info": `{"Version": "v1.0.0"}`,
	}))
	t.Setenv("GOPROXY", "file:///"+strings.TrimPrefix(filepath.ToSlash(proxy), "/"))
	t.Setenv("GOSUMDB", "off")
	t.Setenv("GOMODCACHE", t.TempDir())
	t.Setenv("GOFLAGS", "-modcacherw")
}

func TestALocalModuleCanNeedAPublishedOne(t *testing.T) {
	const requireLib = "require lib.invalid/lib v1.0.0\n"
	for name, c := range map[string]struct{ published, goMod, goWork string }{
		"replace": {"lib.invalid/lib", oursMod + replaceHelper + requireLib, ""},
		"go.work": {"lib.invalid/lib", oursMod, useBoth},
		"a fork":  {"fork.invalid/lib", oursMod + replaceHelper + requireLib + "replace lib.invalid/lib => fork.invalid/lib v1.0.0\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			publish(t, c.published)
			files := map[string]string{
				"raft/go.mod": c.goMod, "helper/go.mod": helperMod + requireLib,
				"helper/more.go": "package helper\nimport \"lib.invalid/lib\"\nfunc init() { _ = lib.Name }\n",
			}
			if c.goWork != "" {
				files["go.work"] = c.goWork
			}
			top := withHelper(t, files)
			raft := filepath.Join(top, "raft")
			runGo(t, raft, "mod", "download", "lib.invalid/lib")
			runGo(t, raft, "build", "./lab")
			require.NoError(t, os.RemoveAll(filepath.Join(top, "go.work.sum"))) // go list would write it again
			requirePassesCalm(t, top, raft)
		})
	}
}

func TestFailuresNameTheHelpersOwnFile(t *testing.T) {
	top := withHelper(t, map[string]string{"go.work": useBoth, "helper/more.go": "package helper\nfunc init() { missing() }\n"})
	top, err := realPath(top)
	require.NoError(t, err)
	r, err := Find(filepath.Join(top, "raft", "lab"))
	require.NoError(t, err)
	_, err = r.Build(t.Context())
	require.ErrorContains(t, err, "\n"+filepath.Join(top, "helper", "more.go")+":2:")

	p := &Program{raft: r, dir: "/work"}
	stack := "goroutine 1 [running]:\nhelper.Lock()\n\t/work/" + inCopy("../helper/helper.go") + ":3\n"
	require.Contains(t, p.ownFrames(stack), filepath.Join(top, "helper", "helper.go")+":3")
}

func TestAMissingModuleIsNamed(t *testing.T) {
	top := withHelper(t, map[string]string{"raft/go.mod": oursMod + requireHelper + "replace helper => ../gone\n"})
	r, err := Find(filepath.Join(top, "raft", "lab"))
	require.NoError(t, err)
	_, err = r.Build(t.Context())
	require.ErrorContains(t, err, "cannot use module helper")
	require.ErrorContains(t, err, filepath.Join("gone", "go.mod"))
}

func TestAWorkspaceWithoutTheRaftIsIgnored(t *testing.T) {
	top := withHelper(t, map[string]string{"go.work": "go 1.22\nuse ./helper\n"})
	built(t, top, "raft", "posts")

	r, err := Find(filepath.Join(top, "raft", "lab"))
	require.NoError(t, err)
	_, err = r.Build(t.Context())
	require.ErrorContains(t, err, "go.work does not use")
}

func TestAServiceCanGetItsRaftThroughGoWork(t *testing.T) {
	t.Setenv("GOWORK", "")
	kv := withRaftIn(t, "../raft")
	require.NoError(t, writeFiles(filepath.Dir(kv), map[string]string{
		"go.work": "go 1.22\nuse ./kv\nuse ./raft\n", "kv/go.mod": "module example.invalid/kv\ngo 1.22\n",
	}))
	p, err := chosen(t, kv, "web").Service.Build(t.Context())
	require.NoError(t, err)
	require.NoError(t, p.Close())
}
