package replica

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

func (r *ticking) write(c store.Command) *caller {
	h := &caller{r: r}
	if c.RequestID == 0 {
		c.Nonce = r.config.Nonce()
	}
	r.Write(h, r.now, &c)
	return h
}

func (r *ticking) commitOne() {
	command := r.submitted[0]
	r.submitted = r.submitted[1:]
	r.apply(raft.CommitEntry{Command: command})
}

// confirmed lets a majority confirm the read of a refusalCheck, and returns the answers so far.
func (h *caller) confirmed() []Answer {
	h.confirm(raft.Answer{Index: h.r.Store().AppliedIndex()})
	return h.answers
}

// The method room changes the memory and disk limits. Unlike the method limit, it does not restart the
// nonces, so they stay unique.
func (r *ticking) room(room Room) { r.config.Room = func() Room { return room } }

func TestRefusalDoesNotOvertakeAnAttemptThatWaitsForItsCheck(t *testing.T) {
	r := newTicking(t)
	r.limit(Room{MemoryBytes: 2000})
	r.write(store.Command{Kind: store.KindPut, Key: "large", Value: strings.Repeat("v", 2000)})
	r.commit() // the store is full

	r.pay("another order") // its check is the first entry
	r.write(store.Command{Kind: store.KindDelete, Key: "large"})
	first, _ := r.pay("order") // its check is the third entry
	r.commitOne()
	second, _ := r.pay("order") // no write that stores data is in flight, so its check needs only a read index
	require.Contains(t, second.confirmed()[0].Why, "nothing was done")

	r.commit() // the delete frees memory, and the check of the first attempt ends
	require.False(t, r.Store().Get("paid").KeyFound)
	require.Equal(t, api.StatusBusy, first.answers[0].Refusal)
	require.Empty(t, r.admission.checks)
}

func TestRefusalDoesNotOvertakeAnAttemptThatHasLeftItsCheck(t *testing.T) {
	r := newTicking(t)
	r.limit(fullDisk)
	first, _ := r.pay("order")
	second, _ := r.pay("order")
	r.room(Room{})
	first.confirmed() // the first attempt goes into the log
	r.room(fullDisk)
	require.Empty(t, second.confirmed(), "the read index does not cover the first attempt")
	r.commit()
	require.True(t, second.answers[0].Applied.Result.Duplicate)
}

// The server loses and regains the leadership during a check. In between, another leader may have
// refused a later attempt of the write, so the checked attempt must not be submitted.
func TestCheckOfAnEarlierLeadershipSubmitsNothing(t *testing.T) {
	r := newTicking(t)
	r.limit(fullDisk)
	h, _ := r.pay("order")
	r.elect()
	r.room(Room{})
	require.Equal(t, api.StatusNotLeader, h.confirmed()[0].Refusal)
}

func TestFailedCheckSettlesNothing(t *testing.T) {
	r := newTicking(t)
	r.limit(Room{})
	r.pay("order")
	r.room(fullDisk)
	_, second := r.pay("order")
	r.GiveUp(second, false)
	third, _ := r.pay("order")
	require.Nil(t, third.confirm, "the first attempt is still uncommitted, and a read index would not cover it")
	r.commit()
	require.True(t, third.answers[0].Applied.Result.Duplicate)
}

func TestCheckSettlesOnlyTheCommandsBeforeIt(t *testing.T) {
	r := newTicking(t)
	r.limit(Room{})
	r.pay("first order")
	r.room(fullDisk)
	r.pay("second order") // its check is the second entry
	r.room(Room{})
	r.pay("order") // the third entry
	r.room(fullDisk)
	r.commitOne()
	r.commitOne()
	retry, _ := r.pay("order")
	require.Nil(t, retry.confirm, "the first attempt is still uncommitted, and a read index would not cover it")
	r.commit()
	require.True(t, retry.answers[0].Applied.Result.Duplicate)
}

func TestRetryNeedsNoEntryWhileDiskSpaceIsShort(t *testing.T) {
	put := store.Command{Kind: store.KindPut, Key: "x", Value: "1", ClientID: "ann", RequestID: 1}
	other := put
	other.Value = "2"
	get := store.Command{Kind: store.KindGet, Key: "x"}
	anonymousDelete := store.Command{Kind: store.KindDelete, Key: "y"}
	newDelete := store.Command{Kind: store.KindDelete, Key: "y", ClientID: "ann", RequestID: 2}
	batch := func(operations ...store.Command) store.Command {
		return store.Command{Kind: store.KindBatch, Operations: operations}
	}
	r := newTicking(t)
	r.limit(Room{})
	r.write(put)
	r.commit()
	r.room(fullDisk)
	r.pay("a refused write, whose check settles the put")
	r.commit()
	before := r.Store().Hash()

	require.True(t, r.write(put).confirmed()[0].Applied.Result.Duplicate)
	require.Equal(t, api.StatusRequestMismatch, r.write(other).confirmed()[0].Applied.Result.Status)
	results := r.write(batch(put, get)).confirmed()[0].Applied.Operations
	require.True(t, results[0].Result.Duplicate)
	require.Equal(t, "1", results[1].Result.Value)
	require.Equal(t, api.OutcomeUnknown, r.write(batch(put, anonymousDelete)).confirmed()[0].Outcome)
	require.Empty(t, r.submitted)
	require.Equal(t, before, r.Store().Hash())

	require.Empty(t, r.write(batch(put, newDelete)).confirmed())
	require.Len(t, r.submitted, 1, "a new delete needs its entry")
}

func TestDiskSpaceIsReservedForTheNextSnapshot(t *testing.T) {
	large := store.Command{Kind: store.KindPut, Key: "large", Value: strings.Repeat("v", 6000)}
	disk := Room{DiskKnown: true, DiskBytes: 5000}
	r := newTicking(t)
	r.limit(disk)
	r.EndSnapshot(100)
	r.write(large)
	require.NotZero(t, r.shortage(), "the write is in flight")
	r.commit()
	require.NotZero(t, r.shortage(), "the state has outgrown its last snapshot")

	installed := newTicking(t)
	installed.limit(disk)
	entry := raft.CommitEntry{Index: r.Store().AppliedIndex(), Installed: &raft.InstalledSnapshot{}}
	require.NoError(t, installed.Install(entry, r.Store().Clone()))
	require.NotZero(t, installed.shortage(), "the state came from a snapshot")

	r.EndSnapshot(6000)
	r.write(store.Command{Kind: store.KindDelete, Key: "large"})
	r.commit()
	require.Zero(t, r.shortage(), "the next snapshot is small")
}

func TestWriteThatHasGivenUpReservesNoDiskSpace(t *testing.T) {
	r := newTicking(t)
	r.limit(Room{DiskKnown: true, DiskBytes: 5000})
	large := store.Command{Kind: store.KindPut, Key: "large", Value: strings.Repeat("v", 6000), Nonce: store.Nonce{1}}
	r.GiveUp(r.Write(&caller{r: r}, r.now, &large), false)
	require.Zero(t, r.shortage())
}

// Applying the retry to a clone of the state would expire the session and execute the write again, but
// no server would store that result.
func TestRetryOfAnOverdueSessionGoesIntoTheLog(t *testing.T) {
	r := withSessions(t, time.Minute)
	r.limit(fullDisk)
	r.now += time.Hour
	r.pay("a refused write, whose check ends the first 32 sessions")
	r.commitOne()
	r.submitted = nil // drops the tick that would expire the next 32 sessions
	require.Equal(t, 90-32, r.Store().Sessions().Len())

	h, _ := r.pay(string(rune('a' + 40)))
	require.Empty(t, h.confirmed())
	require.Len(t, r.submitted, 1)
}
