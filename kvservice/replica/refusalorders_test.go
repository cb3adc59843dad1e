package replica

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/store"
)

// A client gives up after DiskFull with the outcome "not applied". So no attempt of that write may have
// been applied, and none may be applied later. This test sends a few writes repeatedly, alone and in
// batches, while the disk fills and recovers, and while entries and reads complete in random orders.
func TestRefusedWriteIsNeverApplied(t *testing.T) {
	refusals := 0
	for seed := range uint64(1500) {
		run := &refusalRun{ticking: newTicking(t), random: rand.New(rand.NewPCG(seed, 0))}
		run.limit(Room{})
		for range 14 {
			run.step()
		}
		run.room(Room{})
		for run.confirmRead() || len(run.submitted) > 0 {
			run.commit()
		}
		story := fmt.Sprintf("seed %d:\n%s", seed, strings.Join(run.steps, "\n"))
		for _, w := range repeatedWrites {
			if run.refused(w) {
				refusals++
				require.False(t, run.Store().Sessions().Has(string(w.ClientID)), "%s's write was refused and applied; %s", w.ClientID, story)
			}
		}
		for _, a := range run.attempts {
			require.Len(t, a.answers, 1, story)
		}
		require.Empty(t, run.admission.checks, story)
		require.EqualValues(t, run.Store().Bytes(), run.diskNeeded(), "disk space stays reserved with nothing in flight; %s", story)
	}
	require.Greater(t, refusals, 100, "the runs hardly ever reach a refusal")
}

// Each of these writes opens a session of its own, so the session table shows whether it was applied.
var repeatedWrites = []store.Command{
	{Kind: store.KindPut, Key: "x", Value: "1", ClientID: "ann", RequestID: 1},
	{Kind: store.KindDelete, Key: "x", ClientID: "bob", RequestID: 1},
	{Kind: store.KindAppend, Key: "y", Value: "2", ClientID: store.NewKeyID("order"), RequestID: 1},
}

type refusalRun struct {
	*ticking
	random   *rand.Rand
	attempts []sentAttempt
	steps    []string
}

type sentAttempt struct {
	*caller
	clients []api.ClientID
}

func (r *refusalRun) step() {
	switch r.random.IntN(6) {
	case 0, 1:
		r.send()
	case 2:
		r.steps = append(r.steps, "the disk is full")
		r.room(fullDisk)
	case 3:
		r.steps = append(r.steps, "the disk has space")
		r.room(Room{})
	case 4:
		r.confirmRead()
	case 5:
		if len(r.submitted) > 0 {
			r.steps = append(r.steps, "an entry is committed")
			r.commitOne()
		}
	}
}

// send sends one write, or a batch of two, leaving out the writes that a client has given up.
func (r *refusalRun) send() {
	command := store.Command{Kind: store.KindBatch}
	var clients []api.ClientID
	for _, i := range r.random.Perm(len(repeatedWrites))[:1+r.random.IntN(2)] {
		if w := repeatedWrites[i]; !r.refused(w) {
			command.Operations = append(command.Operations, w)
			clients = append(clients, w.ClientID)
		}
	}
	switch len(clients) {
	case 0:
		return
	case 1:
		command = command.Operations[0]
	}
	r.steps = append(r.steps, fmt.Sprintf("attempt %d has the writes of %q", len(r.attempts), clients))
	r.attempts = append(r.attempts, sentAttempt{r.write(command), clients})
}

// confirmRead lets a majority confirm the read of one check. It returns false if no read waits.
func (r *refusalRun) confirmRead() bool {
	for _, i := range r.random.Perm(len(r.attempts)) {
		if a := r.attempts[i]; a.confirm != nil {
			r.steps = append(r.steps, fmt.Sprintf("the read of attempt %d is confirmed", i))
			waiting := *a.caller
			a.confirm = nil // the check can start another read
			waiting.confirmed()
			return true
		}
	}
	return false
}

// refused reports whether an attempt with this write got DiskFull and "not applied".
func (r *refusalRun) refused(w store.Command) bool {
	return slices.ContainsFunc(r.attempts, func(a sentAttempt) bool {
		return slices.Contains(a.clients, w.ClientID) && len(a.answers) > 0 &&
			a.answers[0].Refusal == api.StatusDiskFull && a.answers[0].Outcome != api.OutcomeUnknown
	})
}
