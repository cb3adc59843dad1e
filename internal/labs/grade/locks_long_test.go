//go:build long

package grade

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
	"raftkv/internal/labs"
	"raftkv/internal/labs/judge"
)

// impatientLock gives up after about 40 ms. It counts its sleeps, as the check counts its waits, so a busy machine
// delays both alike. It is not among the lab's variants, because it could give up in a test with real concurrency.
const impatientLock = `--- part7-reads/kvservice/kvservice.go
-	mu          sync.Mutex
+	mu          impatientLock
@@
-func (kvs *KVService) apply(entry raft.CommitEntry) {
+type impatientLock struct{ sync.Mutex }
+
+func (l *impatientLock) Lock() {
+	for range 40 {
+		if l.TryLock() {
+			return
+		}
+		time.Sleep(time.Millisecond)
+	}
+	panic("the lock has timed out")
+}
+
+func (kvs *KVService) apply(entry raft.CommitEntry) {
`

// sharedReadLock lets a get finish during Compact, which is safe because both only read.
const sharedReadLock = `--- part7-reads/kvservice/kvservice.go
-	mu          sync.Mutex
+	mu          sync.RWMutex
--- part7-reads/kvservice/snapshot.go
-		kvs.rs.Compact(index, kvs.takeSnapshot())
+		data := kvs.takeSnapshot()
+		kvs.mu.Unlock()
+		kvs.mu.RLock()
+		kvs.rs.Compact(index, data)
+		kvs.mu.RUnlock()
+		kvs.mu.Lock()
--- part7-reads/kvservice/read.go
-	kvs.mu.Lock()
-	defer kvs.mu.Unlock()
 	sub := &readSub{key: key, index: index, result: make(chan Result, 1)}
+	kvs.mu.RLock()
+	if index <= kvs.lastApplied {
+		defer kvs.mu.RUnlock()
+		value, found := kvs.ds.Get(key)
+		sub.result <- Result{ResultValue: value, ResultFound: found}
+		return sub
+	}
+	kvs.mu.RUnlock()
+	kvs.mu.Lock()
+	defer kvs.mu.Unlock()
`

func TestLab7AcceptsOtherKindsOfLock(t *testing.T) {
	lab, err := labs.Load("part7")
	require.NoError(t, err)
	for name, patch := range map[string]string{"impatient": impatientLock, "shared": sharedReadLock} {
		t.Run(name, func(t *testing.T) {
			change, err := bugs.ParseChange(patch)
			require.NoError(t, err)
			s := handIn(t, lab, t.TempDir(), name, edit{change: change})
			require.NoError(t, lab.WithProgram(t.Context(), s.Path, func(binary string) error {
				v, err := lab.Judge(t.Context(), binary, judge.Options{Only: "service/1"})
				require.NoError(t, err)
				last := v.Checks[len(v.Checks)-1]
				require.Equal(t, labs.OK, last.Status, "%+v", last)
				return nil
			}))
		})
	}
}
