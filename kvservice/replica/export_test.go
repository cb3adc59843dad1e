package replica

// SpareBytes returns the memory that the spare results count towards their limit.
func (r *Replica) SpareBytes() uint64 { return r.spares.bytes }
