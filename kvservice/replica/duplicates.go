package replica

import (
	"slices"

	"raftkv/api"
	"raftkv/kvservice/store"
)

// Several copies of a write can wait at the same time, for example after a double click. The first entry
// answers them all. They cannot wait for their own entries instead, because the session table does not
// always keep a result. The store marks only the results of those later entries as duplicates, so the
// replica must mark the answers to the copies itself.

// isRecorded reports whether the session table has recorded a as the result of c, so that a retry
// would be answered as a duplicate. The table itself cannot tell, because a later operation of the same
// batch can have acknowledged the write.
func isRecorded(c *store.Command, a *store.Applied) bool {
	switch a.Result.Status {
	case api.StatusSessionExpired, api.StatusBusy, api.StatusStaleRequest, api.StatusWindowExceeded, api.StatusRequestMismatch:
		return false // the write was refused before its execution
	default:
		refusedAsAWhole := c.Kind == store.KindBatch && len(a.Operations) == 0
		return c.RequestID > 0 && !refusedAsAWhole
	}
}

// asDuplicate returns a copy of a in which each result is marked as a duplicate.
func asDuplicate(a store.Applied) store.Applied {
	a.Result.Duplicate = true
	a.Operations = slices.Clone(a.Operations) // the unmarked answer shares them
	for i := range a.Operations {
		a.Operations[i].Result.Duplicate = true
	}
	return a
}
