package judge

import (
	"slices"
	"strings"
)

// Students edit their earlier functions again in each lab. So a lab repeats the checks of the earlier labs
// that send messages to a single server. It does not repeat their clusters, because it runs clusters of
// its own.

// origin names the check whose hints explain a rule.
type origin struct{ part, id string }

func (o origin) command() string { return "raftlab hint " + o.id + " --part " + o.part }

func checksOf(part, ids string) (list []origin) {
	for id := range strings.FieldsSeq(ids) {
		list = append(list, origin{part, id})
	}
	return list
}

var (
	lab1 = checksOf("part1", "votes/1 votes/2 terms/1 timers/1")
	lab2 = checksOf("part2", "replication/3 replication/4 replication/5 votes/1 commit/1 commit/2 commit/4 commit/3 commit/5")
	lab3 = checksOf("part3", "save/1 save/2 save/3 storage/1 restart/1 conflict/1")
	lab4 = checksOf("part4", "store/1 store/2 waiters/1")
	lab5 = checksOf("part5", "refuse/1 dedup/1 dedup/4 dedup/5 dedup/6 waiters/1 waiters/2 waiters/3")
	lab6 = checksOf("part6", "compact/1 compact/2 append/1 storage/1 restart/1 send/1 install/1 install/2 install/3 reply/1 cluster/1 service/1 service/2 service/3")
	lab7 = checksOf("part7", "prevote/1 prevote/2 prevote/3 sticky/1 sticky/2 quorum/1 read/1 read/2 read/3 read/4 service/1")
)

// repeats has the earlier checks that earlierLabs runs in a check. From lab 5 on that is the lab's last check,
// because the earlier rules cannot run while the lab still has holes.
var repeats = map[origin][]origin{
	{"part2", "election/2"}:    lab1,
	{"part3", "election/1"}:    lab1,
	{"part3", "replication/2"}: lab2,
	{"part5", "chaos/1"}:       lab4,
	{"part6", "chaos/1"}:       slices.Concat(lab1, lab2, lab3, lab4, lab5),
	{"part7", "chaos/1"}:       slices.Concat(lab1, lab2, lab3, lab4, lab5, lab6),
	{"part8", "chaos/1"}:       slices.Concat(lab1, lab2, lab3, lab4, lab5, lab6, lab7),
}

func earlierLabs(t *T) { t.earlier(t) }

// repeat returns a check that runs checks of earlier labs.
func repeat(checks []origin) func(*T) {
	return func(t *T) {
		for _, c := range checks {
			t.origin = c
			t.aside(func() { functions[c.part][c.id](t) })
			t.forgetServers()
			t.Logf("check %s of %s passes", c.id, c.part)
		}
		t.origin = origin{}
	}
}

// notRepeated returns a part of a check that later labs leave out.
func notRepeated(part func(*T)) func(*T) {
	return func(t *T) {
		if t.origin == (origin{}) {
			part(t)
		}
	}
}

// firstSeed returns a part of a check that runs only with the check's first seed.
func firstSeed(part func(*T)) func(*T) {
	return func(t *T) {
		if !t.laterSeed {
			part(t)
		}
	}
}

// since reports whether the program is that of this part or of a later part.
func (t *T) since(part string) bool { return t.part >= part }

// nameOrigin adds to a failure the earlier lab whose rule is broken. If the program has reached a hole, the
// failure names only the hole. A panic or an endless loop breaks no rule of the earlier lab, and is as likely to be in
// the present lab's code.
func (t *T) nameOrigin() {
	switch _, hole, found := strings.Cut(t.property, holeMark); {
	case found && t.unfinished:
		t.property, t.origin = "To be written: "+hole, origin{}
		t.hole = hole
	case t.unfinished && !t.harm:
		t.origin = origin{}
	case t.failed && t.origin.part != "" && t.origin.part != t.part:
		t.property += " (from lab " + strings.TrimPrefix(t.origin.part, "part") + ")"
	}
}
