package raftwire

import "raftkv/rafttest"

// SlowDisk is the argument with which the disk never finishes writing a submitted command. A follower's
// reply can then arrive before the event Saved.
const SlowDisk = "slow-disk"

type slowDisk struct{ rafttest.LogNode }

func (n slowDisk) Submit(command []byte) rafttest.Effects {
	e := n.LogNode.Submit(command)
	e.Save, e.SendAfter = nil, nil
	return e
}

func (n slowDisk) ContactTimeout() rafttest.Effects {
	return n.LogNode.(rafttest.ContactNode).ContactTimeout()
}
