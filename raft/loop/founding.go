package loop

import (
	"maps"
	"slices"

	"raftkv/raft"
)

// A server with an empty directory may be new, or it may have lost its disk. A lost
// disk had votes and entries on which other servers rely. So an empty server first
// asks all others whether they have met an empty server before. If one has, the
// disk of that empty server was lost, and the asking server does not begin.
//
// Why this is safe: before a server counts the first vote or acknowledgement of
// another server, it saves that it has met that server (storage.RememberStore). So
// if no server has met an empty server, no vote of the empty server has counted.
// Then it can begin, even if the others have already begun. This happens if a server
// crashes while the cluster begins.
//
// All servers must answer, because any of them can be the only one that knows. If
// all disks with data are lost, no server can notice it.

// Founder is what one of the first servers of a cluster says of itself.
type Founder struct {
	New bool            // its data directory is empty, and it waits like this one
	Met []raft.ServerID // the servers whose votes or entries it may have counted

	Cluster raft.ClusterID // the ID in its data directory; meaningless if New is set
}

// Founding says why a new server cannot begin its cluster. If all fields are empty, it
// can begin.
type Founding struct {
	Missing []raft.ServerID // they have not answered yet

	// Lost is an empty server that server MetBy has met before, so its disk is lost.
	// If Lost is the server that asks, waiting is useless: an operator must mount its
	// disk or replace the server.
	Lost, MetBy raft.ServerID
}

// Found decides whether the new server self can begin its cluster. answers has what
// each of the others said last.
func Found(self raft.ServerID, others []raft.ServerID, answers map[raft.ServerID]Founder) (f Founding) {
	for _, id := range others {
		answer, ok := answers[id]
		if !ok {
			f.Missing = append(f.Missing, id)
		}
		for _, met := range answer.Met {
			if met == self || answers[met].New && f.Lost != self {
				f.Lost, f.MetBy = met, id
			}
		}
	}
	slices.Sort(f.Missing)
	return f
}

// ChooseID returns the ID with which self begins its cluster, once Found allows it to begin. drawn is an ID that
// self has drawn at random. ok is false if self must wait and ask again.
//
// Only the founder with the lowest server ID uses its own draw, and the others copy the ID from a founder that
// has begun. A founder has saved the ID before it reports it. So if the lowest founder crashes earlier, nobody
// knows its draw, and it can draw again. If it loses its disk later, it copies the ID like any other founder.
//
// Founders that have begun with different IDs belong to different clusters, and self cannot know which is wanted.
func ChooseID(self raft.ServerID, drawn raft.ClusterID, answers map[raft.ServerID]Founder) (id raft.ClusterID, ok bool) {
	lowest := true
	var begun []raft.ClusterID
	for _, server := range slices.Sorted(maps.Keys(answers)) {
		lowest = lowest && self < server
		if answer := answers[server]; !answer.New {
			begun = append(begun, answer.Cluster)
		}
	}
	if len(begun) == 0 {
		return drawn, lowest
	}
	return begun[0], len(slices.Compact(begun)) == 1
}
