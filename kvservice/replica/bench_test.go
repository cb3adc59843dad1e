package replica

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// BenchmarkFollower measures what a server does for a committed entry if no request is waiting for it. Sixteen
// clients take turns, and each acknowledges its previous entry.
func BenchmarkFollower(b *testing.B) {
	for _, puts := range []int{1, 100} {
		b.Run(fmt.Sprint("puts=", puts), func(b *testing.B) {
			const entries = 2000
			log := drawPuts(entries, puts)
			var r *Replica
			b.ReportAllocs()
			for n := 0; b.Loop(); n++ {
				if n%len(log) == 0 {
					r = New(Config{ID: 1, Applied: func(raft.CommitEntry, store.Applied) {}})
				}
				entry := raft.CommitEntry{Index: r.store.AppliedIndex() + 1, Term: 1, Command: log[n%len(log)]}
				if err := r.Apply(0, entry); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// drawPuts returns a log whose entries each put neighbouring keys. Most puts overwrite a value of 100 bytes.
func drawPuts(entries, puts int) [][]byte {
	const clients = 16
	random, value, keys := rand.New(rand.NewPCG(1, 2)), strings.Repeat("v", 100), entries*puts/10
	log := [][]byte{store.Command{Kind: store.KindSettings, Settings: store.DefaultSettings()}.Encode()}
	for n := range entries {
		first, acked := random.IntN(keys), uint64(n/clients*puts)
		operations := make([]store.Command, puts)
		for i := range operations {
			operations[i] = store.Command{
				Kind: store.KindPut, Key: fmt.Sprintf("key-%012d", (first+i)%keys), Value: value,
				ClientID: api.ClientID(fmt.Sprint("a client with the number ", n%clients)), RequestID: acked + uint64(i) + 1, AckedThrough: acked,
			}
		}
		if puts == 1 {
			log = append(log, operations[0].Encode())
		} else {
			log = append(log, store.Command{Kind: store.KindBatch, Operations: operations}.Encode())
		}
	}
	return log
}
