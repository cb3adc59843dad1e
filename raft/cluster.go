package raft

// FoundedLike reports whether two clusters were founded with the same name and the same first members.
//
// The upper half of an ID is a hash of those, so the founders recognise each other before their cluster has
// an ID. The lower half can be drawn at the founding, so that two such clusters are not taken for one.
func (c ClusterID) FoundedLike(other ClusterID) bool { return c>>32 == other>>32 }
