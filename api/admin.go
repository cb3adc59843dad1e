package api

import (
	"errors"
	"fmt"
	"net/netip"

	"raftkv/internal/kv/hostport"
)

// StatusResponse is one server's view of the cluster. A server without a connection to
// the others can believe in a leader that was deposed long ago.
type StatusResponse struct {
	RespStatus Status
	Outcome    Outcome
	Cluster    string // 16 hexadecimal digits
	ID         uint64 // of the answering server
	Role       string // follower, precandidate, candidate or leader
	Term       uint64
	Leader     uint64 // 0 if it knows none
	LeaderHTTP string
	Commit     uint64 // the last index known to be committed
	Applied    uint64 // the last index that the store includes

	SnapshotIndex uint64 // the last index in the newest snapshot; 0 if there is none
	FirstIndex    uint64 // of the log on the disk
	LastIndex     uint64

	Sessions   int        // known to the store, without Idempotency-Keys
	Keys       int        // in the store
	Duplicates Duplicates `json:",omitzero"` // "" before the first leader has written it
	Format     int        `json:",omitzero"` // of the store: FormatFirst or FormatTxn

	Limits Limits `json:",omitzero"` // of the answering server

	LogBytes      uint64 // on the disk
	SnapshotBytes uint64

	TransferTo uint64 `json:",omitzero"` // the server that the leader hands over to; 0 if there is no transfer
	Forgetful  uint64 `json:",omitzero"` // a server whose directory is an older copy, as this leader has found

	// Foreign are the servers that this one refuses because they have its cluster's id, but not its
	// cluster's data. One of the two sides runs on a wrong or an empty directory.
	Foreign []uint64 `json:",omitzero"`

	ClusterName   string // part of what the cluster's id is made of
	Configuration Configuration
	Members       []Member // of the configuration, by id
	Error         string   `json:",omitzero"`
}

// Head returns the fields that all answers share.
func (r *StatusResponse) Head() ErrorResponse {
	return ErrorResponse{r.RespStatus, r.Outcome, r.Leader, r.LeaderHTTP, 0, r.Error, false, false}
}

// Configuration says which servers vote. Server ids are sorted.
type Configuration struct {
	Index     uint64   // of its entry in the log; 0 for the cluster's first one
	Voters    []uint64 // a majority of them decides
	OldVoters []uint64 `json:",omitzero"` // while the voters change: a majority of these must agree, too
	Learners  []uint64 `json:",omitzero"` // they get the log and do not vote
}

// Member is a server of the cluster.
type Member struct {
	ID   uint64
	Raft string // the address for other servers
	HTTP string // the address for clients; "" if it is not known
	Role MemberRole

	// Since is the index of the configuration that added the server; 0 for the first
	// members.
	Since uint64 `json:",omitzero"`

	// Match is the last index that the server is known to have stored. Only the leader
	// knows it; it is 0 otherwise.
	Match uint64 `json:",omitzero"`

	// Connected says that the answering server has a connection to this one. A server that
	// hangs stays connected.
	Connected bool `json:",omitzero"`

	// Silent says that the server has not responded to the leader for two election timeouts.
	// Only the leader knows it; it is false otherwise.
	Silent bool `json:",omitzero"`

	// Snapshot is the snapshot that the server needs before it can take entries. Only the
	// leader knows it; it is zero otherwise.
	Snapshot SnapshotProgress `json:",omitzero"`
}

// SnapshotProgress says how much of the leader's snapshot a member has received.
type SnapshotProgress struct {
	Index    uint64 // the last index that the snapshot includes
	Bytes    uint64 // its size
	Received uint64 // bytes

	// Restarts is how often the member had to begin again with a newer snapshot, because more
	// was written than the leader's log could keep for it.
	Restarts int `json:",omitzero"`
}

// MemberRole is what a server does in its cluster.
type MemberRole string

// The roles. Joining and leaving voters exist only while the voters change.
const (
	RoleVoter   MemberRole = "voter"
	RoleLearner MemberRole = "learner"
	RoleJoining MemberRole = "joining" // among the new voters, not the old ones
	RoleLeaving MemberRole = "leaving" // among the old voters, not the new ones
)

// MembersRequest changes the members. Everything that it names changes together. The
// change takes place only if Expected is the index of the present configuration, so a
// late copy changes nothing. A copy of the last change gets the same answer as the first
// one.
type MembersRequest struct {
	Expected uint64      // Configuration.Index
	Add      []NewMember `json:",omitzero"` // as learners
	Promote  []uint64    `json:",omitzero"` // learners that become voters
	Demote   []uint64    `json:",omitzero"` // voters become learners
	Remove   []uint64    `json:",omitzero"`

	// RequireLiveMajority is true if it is omitted. The leader then answers ConditionFailed unless a majority
	// of the new voters has responded recently. With false, a change can stop the cluster until the missing
	// voters are back.
	RequireLiveMajority *bool `json:",omitzero"`
}

// NewMember is a server that joins.
type NewMember struct {
	ID   uint64
	Raft string // the address for the other servers, host:port
}

func (r *MembersRequest) required() []string { return []string{"Expected"} }

// Validate implements Request. It checks what does not depend on the present
// configuration.
func (r *MembersRequest) Validate(Limits) error {
	named := map[uint64]bool{}
	for _, ids := range [][]uint64{newIDs(r.Add), r.Promote, r.Demote, r.Remove} {
		for _, id := range ids {
			switch {
			case id == 0:
				return badRequest("there is no server 0; ids start at 1")
			case named[id]:
				return badRequest("server %d is listed twice; list each server once", id)
			}
			named[id] = true
		}
	}
	if len(named) == 0 {
		return badRequest("the request changes nothing; set Add, Promote, Demote or Remove")
	}
	taken := map[string]uint64{}
	for _, m := range r.Add {
		if other, double := taken[m.Raft]; double {
			return badRequest(
				"servers %d and %d have the same address %s; give each its own", other, m.ID, m.Raft)
		}
		if err := CheckAddress(m.Raft); err != nil {
			return badRequest("server %d cannot have the address %q: %v; use host:port", m.ID, m.Raft, err)
		}
		taken[m.Raft] = m.ID
	}
	return nil
}

func newIDs(members []NewMember) []uint64 {
	ids := make([]uint64, len(members))
	for i, m := range members {
		ids[i] = m.ID
	}
	return ids
}

// MaxAddressBytes is the longest address of a server, in bytes.
const MaxAddressBytes = 256

// CheckAddress returns an error if address is not host:port, or if nobody can connect to
// it. A server can listen on 0.0.0.0:9080, but it must not be announced there.
func CheckAddress(address string) error {
	host, port, err := hostport.Split(address)
	if err != nil {
		return err
	}
	ip, err := netip.ParseAddr(host)
	switch {
	case host == "":
		return errors.New("it has no host")
	case err == nil && ip.Unmap().IsUnspecified():
		return fmt.Errorf("%s is a wildcard address, which other machines cannot connect to", host)
	case len(address) > MaxAddressBytes:
		return fmt.Errorf("it has more than %d bytes", MaxAddressBytes)
	case port == 0:
		return errors.New(`the port "0" is not a number from 1 to 65535`)
	}
	return nil
}

// MembersResponse has the present configuration and its members. The answer to a
// MembersRequest comes when the change is complete.
type MembersResponse struct {
	RespStatus    Status
	Outcome       Outcome
	Configuration          // its fields stand among the others
	Members       []Member // by id
	Leader        uint64   `json:",omitzero"`
	LeaderHTTP    string   `json:",omitzero"`
	Error         string   `json:",omitzero"`

	// Unconfirmed says that no majority has confirmed that the answering server still leads.
	// Another leader may have changed the members.
	Unconfirmed bool `json:",omitzero"`
}

// Head returns the fields that all answers share.
func (r *MembersResponse) Head() ErrorResponse {
	return ErrorResponse{r.RespStatus, r.Outcome, r.Leader, r.LeaderHTTP, 0, r.Error, false, false}
}

// TransferRequest asks the leader to hand over leadership to the server To. 0 means the
// voter that has most of the log, among those that have responded recently.
type TransferRequest struct {
	To uint64 `json:",omitzero"`
}

func (r *TransferRequest) required() []string { return nil }

// Validate implements Request. Only the leader knows which servers can lead.
func (r *TransferRequest) Validate(Limits) error { return nil }

// TransferResponse has the new leader in Leader and LeaderHTTP.
type TransferResponse ErrorResponse

// Head returns the answer itself.
func (r *TransferResponse) Head() ErrorResponse { return ErrorResponse(*r) }

// SnapshotRequest asks the server that gets it to take a snapshot of its store.
type SnapshotRequest struct{}

func (r *SnapshotRequest) required() []string { return nil }

// Validate implements Request.
func (r *SnapshotRequest) Validate(Limits) error { return nil }

// SnapshotResponse describes the snapshot that was taken.
type SnapshotResponse struct {
	RespStatus Status
	Outcome    Outcome
	Index      uint64 // the last index that it includes
	Bytes      uint64 // its size
	Millis     uint64 // how long it took
	Leader     uint64 `json:",omitzero"`
	LeaderHTTP string `json:",omitzero"`
	Error      string `json:",omitzero"`
}

// Head returns the fields that all answers share.
func (r *SnapshotResponse) Head() ErrorResponse {
	return ErrorResponse{r.RespStatus, r.Outcome, r.Leader, r.LeaderHTTP, 0, r.Error, false, false}
}

// HashRequest asks the leader to put a mark into the log. Each server notes the hash of
// its state there. The state does not change.
type HashRequest struct{}

func (r *HashRequest) required() []string { return nil }

// Validate implements Request.
func (r *HashRequest) Validate(Limits) error { return nil }

// HashResponse has the index of the mark (POST), or the hash of the answering server's
// state at that mark (GET). If two servers have different hashes at one index, the
// cluster is broken.
type HashResponse struct {
	RespStatus Status
	Outcome    Outcome
	Index      uint64
	Hash       string `json:",omitzero"` // of the whole state: 64 hexadecimal digits
	Keys       int    `json:",omitzero"`
	Sessions   int    `json:",omitzero"`
	Leader     uint64 `json:",omitzero"`
	LeaderHTTP string `json:",omitzero"`
	Error      string `json:",omitzero"`
}

// Head returns the fields that all answers share.
func (r *HashResponse) Head() ErrorResponse {
	return ErrorResponse{r.RespStatus, r.Outcome, r.Leader, r.LeaderHTTP, 0, r.Error, false, false}
}
