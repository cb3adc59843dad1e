package anyraft

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/anyraft/drive"
)

func TestTreesWithoutGoMod(t *testing.T) {
	for prefix, want := range map[string]string{"": "student/core", "../": "student/core", "6.824/": "6.824/core"} {
		dir := ours(t, `"ours/`, `"`+prefix)
		require.NoError(t, os.Remove(filepath.Join(dir, "go.mod")))
		r, err := Find(filepath.Join(dir, "lab"))
		require.NoError(t, err)
		files, outside, err := r.sources()
		require.NoError(t, err, prefix)
		require.False(t, outside, prefix)
		require.Contains(t, files["lab/lab.go"], `"`+want+`"`)
		require.Contains(t, files, "core/core.go")
	}
}

func TestWatchedLocksAreReplaced(t *testing.T) {
	r, err := Find(filepath.Join(ours(t, `"sync"`, `"sync"; "`+watchedLocks+`"`, "sync.Mutex", "deadlock.Mutex"), "lab"))
	require.NoError(t, err)
	files, outside, err := r.sources()
	require.NoError(t, err)
	require.False(t, outside)
	require.Contains(t, files["core/core.go"], `deadlock "`+drivePath+`/locks"`)
}

func TestWhoIsBlamedForAPanic(t *testing.T) {
	p := &Program{raft: &Raft{Style: Lab}, dir: "/w"}
	const own, other = "goroutine 7 [running]:\nraft.f()\n\t/w/copy/raft.go:3", "goroutine 7 [running]:\ndrive.f()\n\t/w/kit/drive/styles.go:3"
	for _, c := range [][3]string{
		{"index out of range", own, "Panic"},
		{"reflect: call on zero Value", other, "A panic outside of your code"},
		{"time went backwards", own, "Servers share a channel or a timer"},
		{drive.Misfit + "advice", own, "The interface differs"},
	} {
		o := Outcome{Result: drive.Result{Rule: "Panic", Text: c[0], Goroutines: c[1]}}
		p.markLimit(&o)
		require.Equal(t, c[2], o.Rule)
		require.Equal(t, c[2] != "Panic", o.Limit)
	}
}
