package parts

import (
	"fmt"
	"reflect"

	snapshots "raftkv/part6-snapshots"
	reads "raftkv/part7-reads"
	part "raftkv/part8-membership"
	"raftkv/raft"
)

// Parts 6, 7 and 8 each declare their own copy of nearly the same types, and their messages match
// those of package raft. Copying the fields by name, with reflection, avoids a conversion function
// for each type of each part.

// recast converts a value to the corresponding type of another package. It copies the fields that
// have the same name in both types, and leaves the other fields zero.
func recast[To, From any](from From) (to To) {
	copyByName(reflect.ValueOf(&to).Elem(), reflect.ValueOf(&from).Elem())
	return to
}

func copyByName(to, from reflect.Value) {
	switch {
	case !from.IsValid() || from.IsZero():
	case to.Type() == from.Type():
		to.Set(from)
	case from.Kind() == reflect.Interface: // an event, or the body of a message
		value := reflect.New(typesByName[to.Type().PkgPath()+"."+from.Elem().Type().Name()]).Elem()
		copyByName(value, from.Elem())
		to.Set(value)
	case from.Kind() == reflect.Struct:
		for i := range to.NumField() {
			copyByName(to.Field(i), from.FieldByName(to.Type().Field(i).Name))
		}
	case from.Kind() == reflect.Slice || from.Kind() == reflect.Array:
		if from.Kind() == reflect.Slice {
			to.Set(reflect.MakeSlice(to.Type(), from.Len(), from.Len()))
		}
		for i := range min(from.Len(), to.Len()) {
			copyByName(to.Index(i), from.Index(i))
		}
	case from.Type().Name() == "CMState": // part 6 has no precandidate, so its states have other numbers; match them by name
		for fmt.Sprint(to) != fmt.Sprint(from) {
			to.SetUint(to.Uint() + 1)
		}
	default:
		to.Set(from.Convert(to.Type()))
	}
}

// typesByName has the types of all events and messages, by package path and type name.
var typesByName = map[string]reflect.Type{}

func register[T any](values ...T) {
	for _, value := range values {
		t := reflect.TypeOf(value)
		typesByName[t.PkgPath()+"."+t.Name()] = t
	}
}

func init() {
	register[snapshots.Event](snapshots.ElectionTimeout{}, snapshots.HeartbeatTimeout{}, snapshots.Message{}, snapshots.Submit{}, snapshots.Saved{}, snapshots.Compact{})
	register[reads.Event](reads.ElectionTimeout{}, reads.HeartbeatTimeout{}, reads.Message{}, reads.Submit{}, reads.Saved{}, reads.Compact{},
		reads.ContactTimeout{}, reads.Read{})

	register[snapshots.Body](snapshots.RequestVoteArgs{}, snapshots.RequestVoteReply{}, snapshots.AppendEntriesArgs{}, snapshots.AppendEntriesReply{},
		snapshots.InstallSnapshotArgs{}, snapshots.InstallSnapshotReply{})
	register[reads.Body](reads.RequestVoteArgs{}, reads.RequestVoteReply{}, reads.AppendEntriesArgs{}, reads.AppendEntriesReply{},
		reads.InstallSnapshotArgs{}, reads.InstallSnapshotReply{}, reads.PreVoteArgs{}, reads.PreVoteReply{})
	register[part.Body](part.RequestVoteArgs{}, part.RequestVoteReply{}, part.AppendEntriesArgs{}, part.AppendEntriesReply{},
		part.InstallSnapshotArgs{}, part.InstallSnapshotReply{}, part.PreVoteArgs{}, part.PreVoteReply{})
	register[raft.Body](raft.RequestVoteArgs{}, raft.RequestVoteReply{}, raft.AppendEntriesArgs{}, raft.AppendEntriesReply{},
		raft.InstallSnapshotArgs{}, raft.InstallSnapshotReply{}, raft.PreVoteArgs{}, raft.PreVoteReply{})
}
