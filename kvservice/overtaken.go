package kvservice

import (
	"raftkv/api"
	"raftkv/kvservice/store"
)

// A write can wait before it reaches the replica (replica.Replica, which submits writes to Raft): for a
// snapshot that shortens the log, or for the format upgrade. Meanwhile a retry of the same write can
// overtake it and get DiskFull, which tells the client that the write was not applied. If the waiting
// attempt then entered the log, that answer would be false. The replica does not know about the waiting
// attempt, so the service must keep it out of the log.

// refuseOvertaken returns Busy for a command that has waited, if the server has answered DiskFull in
// the meantime. The parameter before is the value of KVService.diskFullAnswers when the wait began. A
// delete or a read never gets DiskFull, so it is never refused here.
//
// That DiskFull may have been for an unrelated write. This does no harm, because the client retries
// after Busy.
func (s *KVService) refuseOvertaken(command *store.Command, before uint64) (refusal api.Response) {
	neverRefused := command.Kind == store.KindDelete || command.Kind == store.KindGet
	if neverRefused || s.diskFullAnswers.Load() == before {
		return nil
	}
	return s.refuse(api.StatusBusy, "the store became full while this attempt waited; this attempt did nothing; try again")
}
