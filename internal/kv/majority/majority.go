// Package majority says which members are alive, and whether a change leaves a live majority.
// The leader decides with it, and `raftkv status` shows the same verdict.
package majority

import (
	"slices"

	"raftkv/api"
)

// Responds reports whether the leader considers a follower alive. A leader that runs another Raft
// implementation (see engines/) never sets m.Silent; then only the connection counts.
func Responds(m api.Member) bool { return m.Connected && !m.Silent }

// After returns the voters after a change, and those of them that do not respond. ok is false if
// the others are no majority. Such a change cannot commit, and no other change can undo it.
func After(now *api.MembersResponse, r *api.MembersRequest) (voters, dead []uint64, ok bool) {
	for _, m := range now.Members {
		promoted := slices.Contains(r.Promote, m.ID)
		if !promoted && !slices.Contains(now.Voters, m.ID) || slices.Contains(r.Demote, m.ID) || slices.Contains(r.Remove, m.ID) {
			continue
		}
		voters = append(voters, m.ID)
		starting := promoted && m.Match == 0 // not counted as dead, because the leader promotes it only after it has answered
		if m.ID != now.Leader && !Responds(m) && !starting {
			dead = append(dead, m.ID)
		}
	}
	onlyAdds := len(r.Promote)+len(r.Demote)+len(r.Remove) == 0
	return voters, dead, onlyAdds || len(dead) == 0 || 2*len(dead) < len(voters)
}
