package judge

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	raft "raftkv/part8-membership"
	"raftkv/rafttest"
)

// mismatch is a value that differs from what a check wants. The functions in this file make the arguments of
// occasion.compare, and return nil if the value is right. They only choose words, and never decide a check.
type mismatch struct {
	got, want phrase
	field     string // the message field that is wrong, which the explorer then shows on its arrows
}

// unless is a mismatch in free words.
func unless(ok bool, got, want string) *mismatch {
	if ok {
		return nil
	}
	return &mismatch{got: phrasef("%s", got), want: phrasef("%s", want)}
}

// onlyIf drops a mismatch that does not matter in the current situation.
func onlyIf(matters bool, m *mismatch) *mismatch {
	if !matters {
		return nil
	}
	return m
}

// equal compares a part of the server's state.
func equal[V comparable](name string, got, want V) *mismatch {
	if got == want {
		return nil
	}
	return &mismatch{got: phrasef("%s is %v", name, got), want: phrasef("%s is %v", name, want)}
}

// field compares a field of a message, such as "its reply".
func field[V comparable](message, name string, got, want V) *mismatch {
	if got == want {
		return nil
	}
	return &mismatch{phrasef("%s has %s=%v", message, name, got), phrasef("%s=%v", name, want), name}
}

// replyField compares a field of the server's reply.
func replyField[V comparable](name string, got, want V) *mismatch {
	return field("its reply", name, got, want)
}

// sends finds a missing message. It comes before the comparisons of that message's fields.
func sends[B any](d did, to int) *mismatch {
	name := reflect.TypeFor[B]().Name()
	if slices.ContainsFunc(d.SendAfter, func(m rafttest.Message) bool { return m.To == to && typeOf(m) == name }) {
		return nil
	}
	return &mismatch{got: phrasef("it sends no %s to server %d", name, to), want: phrasef("it sends server %d its %s", to, name)}
}

// verdictOn compares the field Success of the reply to an AppendEntries.
func verdictOn(d did, leader int, want bool) *mismatch {
	reply, _ := lastSent[raft.AppendEntriesReply](d, leader)
	return cmp.Or(sends[raft.AppendEntriesReply](d, leader), replyField("Success", reply.Success, want))
}

// timerAction compares what a step has done with the election, heartbeat or contact timer.
func timerAction(name string, got, want rafttest.TimerAction) *mismatch {
	if got == want {
		return nil
	}
	return &mismatch{got: describeTimer(name, got), want: describeTimer(name, want)}
}

func (s *server) roleIs(want string) *mismatch {
	return equal("server 1", role(s.node.Status().State), role(want))
}
func (s *server) termIs(want int) *mismatch   { return equal("currentTerm", s.term(), want) }
func (s *server) commitIs(want int) *mismatch { return equal("commitIndex", s.commit(), want) }
func (s *server) voteIs(want int) *mismatch {
	return equal("votedFor", who(s.node.Status().VotedFor), who(want))
}
func (s *server) leaderIs(want int) *mismatch {
	return equal("leaderID", who(s.node.Status().LeaderID), who(want))
}

// statusIs compares everything in the server's status.
func (s *server) statusIs(want rafttest.Status) *mismatch {
	return cmp.Or(s.termIs(want.Term), s.roleIs(want.State), s.voteIs(want.VotedFor), s.leaderIs(want.LeaderID), s.commitIs(want.CommitIndex))
}

// logIs compares the terms of the entries after the snapshot.
func (s *server) logIs(want ...int) *mismatch { return sameLog("its log", s.covered(), s.log(), want) }

// sameLog compares the terms of two logs that both begin after the index base. If they are long, it leaves out
// their common beginning.
func sameLog[N int | raft.Term](name string, base int, got, want []N) *mismatch {
	if slices.Equal(got, want) {
		return nil
	}
	if max(len(got), len(want)) > mostTerms {
		for len(got) > 0 && len(want) > 0 && got[0] == want[0] {
			base, got, want = base+1, got[1:], want[1:]
		}
		got, want = got[:min(len(got), mostTerms)], want[:min(len(want), mostTerms)]
	}
	describe := func(terms []N) phrase {
		if base == 0 {
			return phrasef("%s has %v", name, logOf(terms))
		}
		return phrasef("after index %d, %s has %v", base, name, logOf(terms))
	}
	return &mismatch{got: describe(got), want: describe(want)}
}

// sameData compares two stores, and names the first key that differs.
func sameData(got, want map[string]string) *mismatch {
	key, differs := firstDifference(got, want)
	if !differs {
		return nil
	}
	return unless(false, storedBeside(got, want, key), storedBeside(want, got, key))
}

// firstDifference returns the lowest key at which two maps differ.
func firstDifference[K cmp.Ordered, V comparable](a, b map[K]V) (key K, differs bool) {
	if maps.Equal(a, b) {
		return key, false
	}
	keys := slices.DeleteFunc(slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b)), func(k K) bool {
		x, inA := a[k]
		y, inB := b[k]
		return x == y && inA == inB
	})
	return slices.Min(keys), true
}

// tellsTerm compares the term in the server's reply, whatever the type of that reply.
func tellsTerm(d did, to, want int) *mismatch {
	i := slices.IndexFunc(d.SendAfter, func(m rafttest.Message) bool { return m.To == to })
	if i < 0 {
		return &mismatch{got: phrasef("it sends no reply"), want: phrasef("a reply with Term=%d", want)}
	}
	return replyField("Term", termOf(d.SendAfter[i]), want)
}

// sameSnapshot compares where the snapshot of a server, or of its disk, ends.
func sameSnapshot(owner string, got, want snapshotEnd) *mismatch {
	if got == want {
		return nil
	}
	return &mismatch{got: phrasef("%s has %v", owner, got), want: phrasef("%s has %v", owner, want)}
}

func (s *scriptedServer) appliedIs(want int) *mismatch {
	return equal("the last index delivered to the state machine", s.applied, want)
}

// sameVoters compares two results of describeVoters. verb says who has them, as in "it uses".
func sameVoters(verb, got, want string) *mismatch {
	return unless(got == want, verb+" "+got, verb+" "+want)
}

// carriesSnapshot compares an InstallSnapshot with the snapshot that it must carry.
func carriesSnapshot(args raft.InstallSnapshotArgs, want raft.Snapshot) *mismatch {
	const message = "its InstallSnapshot"
	data, wantedData := string(args.Data), string(want.Data)
	return cmp.Or(
		field(message, "LastIncludedIndex", args.LastIncludedIndex, want.Index),
		field(message, "LastIncludedTerm", args.LastIncludedTerm, want.Term),
		field(message, "Data", quotedBeside(data, wantedData), quotedBeside(wantedData, data)))
}

// stillWaits completes the account of a read that has been allowed too early.
func stillWaits(read int) *mismatch {
	return &mismatch{got: phrasef("read %d gets a read index", read), want: phrasef("read %d keeps waiting", read)}
}

// readState says what has become of a read.
func (s *scriptedServer) readState(read int) phrase {
	switch result, answered := s.reads[read]; {
	case !answered:
		return phrasef("there is no result for read %d", read)
	case result.Refused:
		return phrasef("read %d gets an error", read)
	default:
		return phrasef("read %d gets the read index %d", read, result.Index)
	}
}
