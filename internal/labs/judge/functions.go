package judge

import (
	"cmp"
	"slices"

	"raftkv/rafttest"
	"raftkv/rafttest/program"
)

// Any is the name of the checks for a Raft in any language. They use its messages only as
// text, and test nothing that the paper leaves open.
const Any = "any"

// AnyChecks are the checks of Any: the stories of rafttest.
var AnyChecks = rafttest.Map(rafttest.Stories, func(s rafttest.Story) Check {
	c := Check{ID: s.Name, Title: s.Title, Seeds: s.Seeds}
	if s.After != "" {
		c.Needs = []string{s.After}
	}
	return c
})

// functions has the function of each check, by part and by the id in checks.txt.
var functions = map[string]map[string]func(*T){
	"part1": {
		"alone/1":    alone,
		"election/1": story("elections"),
		"election/2": leaderStays,
		"votes/1":    oneVoteATerm,
		"election/3": story("replaced"),
		"votes/2":    votesCounted,
		"terms/1":    newerTermWins,
		"timers/1":   timers,
		"chaos/1":    all(firstSeed(randomEvents), story("network"), swarms("steady", "late-votes", "reply-term", "swarm-election")),
		"extra/1":    stepsDown,
	},
	"part2": {
		"election/1":    leaderStays,
		"election/2":    earlierLabs,
		"replication/1": story("commands"),
		"replication/2": story("behind"),
		"replication/3": all(conflictingTail, story("conflicts")),
		"replication/4": all(staleMessages, sentEntriesStay),
		"replication/5": gapsRefused,
		"votes/1":       upToDate,
		"commit/1":      all(majority, duplicatedReply, refusalCommitsNothing),
		"commit/2":      figure8,
		"commit/3":      followersCommit,
		"commit/4":      inherited,
		"commit/5":      shortMessage,
		"alone/1":       story("alone"),
		"chaos/1":       all(firstSeed(randomEvents), story("chaos"), swarms("figure8", "second-term", "swarm")),
		"extra/1":       smallMessages,
	},
	"part3": {
		"replication/1": story("commands"),
		"election/1":    earlierLabs,
		"replication/2": earlierLabs,
		"save/1":        changesAreSaved,
		"save/2":        promisesWait,
		"save/3":        all(ownCopyWaits, replyBeforeOwnCopy),
		"alone/1":       story("alone"),
		"storage/1":     storage,
		"restart/1":     restored,
		"crash/1":       story("crashes"),
		"crash/2":       story("votes"),
		"conflict/1":    conflictSearch,
		"chaos/1":       all(firstSeed(randomEvents), story("chaos"), swarms("saved-vote", "swarm")),
	},
	"part4": {
		"store/1":    results,
		"store/2":    compareAndSet,
		"replicas/1": replicasAgree,
		"refuse/1":   refused,
		"waiters/1":  whoseEntry,
		"waiters/2":  all(lostCommands, sameIndexTwice),
		"waiters/3":  fastCommit,
		"reads/1":    reads,
		"crash/1":    serversCrash,
		"chaos/1":    all(firstSeed(randomRequests), writesSurvive, serviceSwarms),
	},
	"part5": {
		"store/1":   newRequests,
		"dedup/1":   duplicates,
		"dedup/2":   answerLost,
		"dedup/3":   lateRetry,
		"dedup/4":   everyReplica,
		"dedup/5":   gets,
		"dedup/6":   failedCAS,
		"refuse/1":  refused,
		"waiters/1": byIdentity,
		"waiters/2": all(lostCommands, sameIndexTwice),
		"waiters/3": fastCommit,
		"crash/1":   notesSurvive,
		"chaos/1":   all(earlierLabs, firstSeed(randomRequests), everythingOnce, serviceSwarms),
		"extra/1":   originalResult,
	},
	"part6": {
		"compact/1": compacts,
		"compact/2": compactsOnlyForward,
		"append/1":  all(appendsAcrossSnapshot, lateEntries, conflictingTail, followersCommit, shortMessage),
		"storage/1": snapshotStored,
		"restart/1": startsFromSnapshot,
		"send/1":    sendsSnapshot,
		"install/1": installs,
		"install/2": keepsOnlyWhatFollows,
		"install/3": olderSnapshot,
		"reply/1":   all(snapshotReply, oldSnapshotReply, lateSnapshotReply, sentEntriesStayAfterSnapshot, majority, duplicatedReply, refusalCommitsNothing, figure8),
		"cluster/1": all(compactedFollower, notRepeated(catchesUpBySnapshot), story("differences"), story("crashes")),
		"service/1": all(snapshotsAreTaken, notRepeated(dataSurvive)),
		"service/2": all(notRepeated(retryAfterSnapshot), retryAfterInstall),
		"service/3": coveredRequest,
		"chaos/1":   all(earlierLabs, firstSeed(all(randomEvents, randomRequests)), story("chaos"), serviceInChaos, swarms("late-snapshot"), serviceSwarms),
	},
	"part7": {
		"prevote/1": asksFirst,
		"prevote/2": answersPreVotes,
		"prevote/3": countsPreVotes,
		"sticky/1":  sticksToLeader,
		"sticky/2":  sticksAfterRestart,
		"quorum/1":  checksQuorum,
		"read/1":    readsWithMajority,
		"read/2":    all(olderHeartbeat, repliesRepeatRound, snapshotConfirmsRound, overtakenReply, roundOfEarlierTerm),
		"read/3":    all(readsAfterOwnEntry, readsUnderLoad),
		"read/4":    readsOfNoLeader,
		"cluster/1": all(story("elections"), story("replaced"), returnsQuietly, deafLeader),
		"service/1": all(getWaitsForStore, getAfterSnapshot, getFindsEmptyValue, notRepeated(getTakesLock)),
		"chaos/1":   all(cutOffLeaderReads, earlierLabs, firstSeed(randomRequests), serviceInChaos, swarms(), serviceSwarms),
		"extra/1":   all(lease, cutOffLeaderReads, serviceInChaos),
	},
	"part8": {
		"config/1":   all(indexOfConfiguration, latestConfiguration),
		"config/2":   all(truncatedConfiguration, truncatedAfterRestart),
		"snapshot/1": all(configurationInSnapshot, lateCompaction),
		"campaign/1": all(whoCampaigns, everyServerVotes, campaignsAfterSecondChange),
		"joint/1":    jointPreVote,
		"joint/2":    jointVotes,
		"joint/3":    jointQuorumCheck,
		"joint/4":    all(jointCommit, nestedCommit),
		"joint/5":    jointReads,
		"change/1":   all(changeInPartition, catchesUpFirst, catchesUpUnderLoad, replacedChange, cancelledChange),
		"change/2":   all(twoEntries, finishedByNextLeader, secondChange, changesUnderLoad),
		"change/3":   oneChangeAtATime,
		"leave/1":    leaderLeaves,
		"cluster/1":  all(allServersReplaced, sendsNewerData, changeAfterCompaction),
		"chaos/1":    all(earlierLabs, firstSeed(randomRequests), changesInChaos, swarms(), serviceSwarms),
		"extra/1":    all(handsOver, takesOver, transferEndsLease),
	},
}

// swarms returns the end of the last check of a Raft: the walks that draw their shape, the named stories, and
// the walks that go through the table of situations. They are costly, so they run only with the first seed.
func swarms(stories ...string) func(*T) {
	backlog := func(t *T) { // not part of commit/2, which must pass before the student writes handleConflict
		if !t.logless {
			t.aside(func() { figure8WithBacklog(t) })
		}
	}
	return firstSeed(withHigherLimits(all(swarmEvents, all(rafttest.Map(stories, story)...), backlog, visitEverySituation)))
}

// serviceSwarms is the same for a service.
var serviceSwarms = firstSeed(withHigherLimits(all(swarmRequests, serviceSwarm, freshKeys, repeatedValues)))

// withHigherLimits returns a part of a check in which a server can do ten times the usual work. A correct
// server needs that if a seed draws hundreds of clients and a long absence.
func withHigherLimits(part func(*T)) func(*T) {
	return func(t *T) {
		usual := t.program.Limits
		l := cmp.Or(usual, program.DefaultLimits())
		l.Output, l.Events, l.CPU = 10*l.Output, 10*l.Events, 10*l.CPU
		t.program.Limits = l
		part(t)
		t.program.Limits = usual
	}
}

// serviceSwarm runs a cluster of services in a shape that the seed draws.
func serviceSwarm(t *T) {
	o := rafttest.SwarmOptions{AtLeastOnce: !t.since("part5"), ChangeVoters: t.hasMembers}
	switch {
	case t.hasMembers:
		t.services(5, 1, 2, 3).Swarm(o)
	case t.since("part6"):
		t.services(3).Swarm(o)
	default:
		t.kv().Swarm(o)
	}
}

func functionOf(part, id string) func(*T) {
	if part == Any {
		return story(id)
	}
	if _, ok := SideRun(part, id); ok {
		return sideFunction(id)
	}
	return func(t *T) {
		t.earlier = firstSeed(repeat(repeats[origin{part, id}]))
		functions[part][id](t)
	}
}

// story returns a check that plays a story of rafttest.
func story(name string) func(*T) {
	i := slices.IndexFunc(rafttest.Stories, func(s rafttest.Story) bool { return s.Name == name })
	return notRepeated(func(t *T) { rafttest.Stories[i].Play(t.Cluster) })
}

// all returns a check that consists of several.
func all(parts ...func(*T)) func(*T) {
	return func(t *T) {
		for _, part := range parts {
			part(t)
			t.forgetServers()
		}
	}
}
