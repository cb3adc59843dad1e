package drive

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"
)

// These patterns match the usual names of fields in a Raft and in its messages. A name or a type only
// makes a field a candidate: playCalm uses a field as the log or the vote only if the field behaves
// that way in a run.
var (
	voteName      = regexp.MustCompile(`(?i)(^|\.)(my)?vot(e|ed)_?(for|to)?(id)?$`)
	termName      = regexp.MustCompile(`(?i)^(candidate|current|log|entry)?_?term$`)
	grantName     = regexp.MustCompile(`(?i)grant|^voted?$`)
	lastIndexName = regexp.MustCompile(`(?i)last.*(index|idx)$`)
	lastTermName  = regexp.MustCompile(`(?i)last.*term$`)
)

// paths returns the dotted paths, such as "state.log", of all fields whose type satisfies fits. It
// searches the struct t and its nested structs, at most depth levels deep.
func paths(t reflect.Type, depth int, fits func(reflect.Type) bool) (found []string) {
	if t = pointee(t); t.Kind() != reflect.Struct || depth == 0 {
		return nil
	}
	for f := range t.Fields() {
		if fits(f.Type) {
			found = append(found, f.Name)
		}
		for _, inner := range paths(f.Type, depth-1, fits) {
			found = append(found, f.Name+"."+inner)
		}
	}
	return found
}

func pointee(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

func isNumber(t reflect.Type) bool {
	return pointee(t).Kind() >= reflect.Int && pointee(t).Kind() <= reflect.Uint64
}

func isCommand(t reflect.Type) bool { return t.Kind() == reflect.Interface }

func isLog(t reflect.Type) bool {
	return pointee(t).Kind() == reflect.Slice && len(paths(pointee(t).Elem(), 1, isCommand)) > 0
}

// field returns the Raft's field at a dotted path. The result is invalid if a pointer on the path is
// nil.
func (s *server) field(path string) reflect.Value {
	v := s.life.raft.value
	for name := range strings.SplitSeq(path, ".") {
		if v = reflect.Indirect(v); v.IsValid() {
			v = v.FieldByName(name)
		}
	}
	return reflect.Indirect(v)
}

func (s *server) number(path string) int { return numberOf(s.field(path)) }

// numberOf returns the value of an integer of any type, or -1 if v is not an integer.
func numberOf(v reflect.Value) int {
	switch v = reflect.Indirect(v); {
	case v.CanInt():
		return int(v.Int())
	case v.CanUint():
		return int(v.Uint()) //nolint:gosec // the largest uint64 becomes -1, and both mean "none"
	}
	return -1
}

// entries reads the log from the Raft's field at a dotted path. Many logs begin with placeholder
// entries, and dummies is their number. Those entries are skipped unless they hold a command, because
// some logs have no placeholder after a snapshot.
func (s *server) entries(path string, dummies int) (log []Entry) {
	v := s.field(path)
	if !v.IsValid() {
		return nil
	}
	term := fieldsLike(pointee(v.Type().Elem()), termName, isNumber)
	for i := range v.Len() {
		var e Entry
		if entry := reflect.Indirect(v.Index(i)); entry.IsValid() {
			if len(term) == 1 {
				e.Term = numberOf(entry.Field(term[0]))
			}
			for n := range entry.NumField() {
				if f := entry.Field(n); f.Kind() == reflect.Interface && f.Elem().Kind() == reflect.Int && f.Elem().Int() >= firstCommand {
					e.Command = int(f.Elem().Int())
				}
			}
		}
		if i >= dummies || e.Command != 0 {
			log = append(log, e)
		}
	}
	return log
}

type search struct {
	t    reflect.Type
	name *regexp.Regexp
}

// searched caches the results of fieldsLike. Only the story's goroutine uses it, so it needs no lock.
var searched = map[search][]int{}

// fieldsLike returns the indexes of those fields of the struct t whose name matches the pattern and
// whose type satisfies fits.
func fieldsLike(t reflect.Type, name *regexp.Regexp, fits func(reflect.Type) bool) []int {
	found, ok := searched[search{t, name}]
	if !ok && t.Kind() == reflect.Struct {
		for f := range t.Fields() {
			if name.MatchString(f.Name) && fits(f.Type) {
				found = append(found, f.Index[0])
			}
		}
		searched[search{t, name}] = found
	}
	return found
}

// askedNumber returns the integer field of a RequestVote whose name matches the pattern. It returns
// false for all other messages, including pre-votes. It also returns false if no field or several
// fields match.
func (m *message) askedNumber(name *regexp.Regexp) (int, bool) {
	found := fieldsLike(m.body.Elem().Type(), name, isNumber)
	if !m.isRequest() || !strings.Contains(m.method, "Vote") || strings.Contains(m.method, "Pre") || len(found) != 1 {
		return 0, false
	}
	return numberOf(m.body.Elem().Field(found[0])), true
}

func (m *message) voteTerm() (int, bool) { return m.askedNumber(termName) }

func (m *message) lastEntry() (logPosition, bool) {
	index, hasIndex := m.askedNumber(lastIndexName)
	term, hasTerm := m.askedNumber(lastTermName)
	return logPosition{index, term}, hasIndex && hasTerm
}

func (m *message) grants() bool {
	found := fieldsLike(m.body.Elem().Type(), grantName, func(t reflect.Type) bool { return t.Kind() == reflect.Bool })
	return len(found) == 1 && m.body.Elem().Field(found[0]).Bool()
}

// candidateFields returns the paths of the Raft's fields whose type satisfies fits. If the user has
// named a field, it returns only the paths that end with that name.
func candidateFields(s *server, named string, fits func(reflect.Type) bool) []string {
	return slices.DeleteFunc(paths(s.life.raft.value.Type(), 4, fits), func(path string) bool {
		return named != "" && path != named && !strings.HasSuffix(path, "."+named)
	})
}

// singlePath returns the only path. Several paths can lead to the same field through a back pointer,
// such as "log" and "peer.raft.log"; then it returns the shortest. If there is no path, or the paths
// are different fields, it returns "".
func singlePath(paths []string) string {
	if len(paths) == 0 {
		return ""
	}
	shortest := slices.MinFunc(paths, func(a, b string) int { return len(a) - len(b) })
	if slices.ContainsFunc(paths, func(path string) bool { return !strings.HasSuffix("."+path, "."+shortest) }) {
		return ""
	}
	return shortest
}

// playCalm runs the first story (test scenario). It finds out which features a Raft has, and which of
// its fields hold the log and the vote.
func playCalm(c *cluster) bool {
	named, found := c.result.Found, &c.result.Found
	*found = Found{}
	first := c.servers[0]
	if !c.until(patience, func() bool { return first.read }) {
		first.hangs()
	}
	logs, dummies := candidateFields(first, named.Log, isLog), map[string]int{}
	for _, path := range logs {
		dummies[path] = len(first.entries(path, 0))
	}
	c.waitLeader(c.servers...)
	found.Leader, found.NoCommands = true, first.life.raft.submit == nil
	found.Vote = c.findVote(named.Vote)
	found.Disk = first.hasSaved()
	c.save()
	if found.NoCommands {
		return true
	}
	c.heal()
	c.waitLeader(c.servers...)
	if c.tryCommit(patience/3, c.servers...) == nil && c.refused == c.commands && len(c.indexOf) == 0 {
		found.NoCommands = true // the method that submits commands is still the stub from the course's starter code
		return true
	}
	for range 2 {
		c.commit(c.servers...)
	}
	found.Commands, found.Disk = true, first.hasSaved()
	c.save()
	log := c.findLog(logs)
	found.Log, found.Dummies = log, dummies[log]
	if c.save(); c.parts.Make != nil {
		c.trySnapshots()
	}
	return true
}

// trySnapshots finds out whether the Raft saves snapshots, and whether the field of its log then
// still has the entries after the snapshot.
func (c *cluster) trySnapshots() {
	found := &c.result.Found
	log := found.Log
	found.Log, c.snapshotEvery = "", 3
	for n := 0; n < 12 && (c.compacted == 0 || len(c.uncompacted()) == 0); n++ {
		c.commit(c.servers...)
	}
	c.pass(time.Second)
	found.Snapshots = slices.ContainsFunc(c.servers, func(s *server) bool { return s.savedSnapshot() > 0 })
	found.LogAfterSnapshot = log != "" && !slices.ContainsFunc(c.servers, func(s *server) bool {
		return slices.ContainsFunc(c.uncompacted(), func(e commit) bool { return !holds(s.entries(log, 0), e.command.number) })
	})
	found.Log = log
}

// findVote returns the path of the field that holds the vote, or "". It lets two different candidates
// win, and looks for a field of the voter that holds the candidate's id both times.
func (c *cluster) findVote(named string) string {
	votes := slices.DeleteFunc(candidateFields(c.servers[0], named, isNumber), func(path string) bool { return named == "" && !voteName.MatchString(path) })
	tried := map[*server]bool{}
	for n := 0; n < 6 && len(tried) < 2; n++ {
		candidate, voter := c.servers[n%3], c.servers[(n+1)%3]
		c.heal()
		c.pass(time.Second)
		if !candidate.leads && c.elect(candidate, voter) && c.until(moment, func() bool { return voter.read }) {
			tried[candidate] = true
			votes = slices.DeleteFunc(votes, func(path string) bool { return voter.number(path) != candidate.id })
		}
	}
	if len(tried) < 2 {
		return ""
	}
	return singlePath(votes)
}

// findLog returns the path of the field that holds the log, or "". That field must have the applied
// commands in order, must have a command before it is committed, and must lose that command when
// another leader overwrites it.
func (c *cluster) findLog(logs []string) string {
	keep := func(s *server, more ...int) {
		settled := c.until(time.Second, func() bool { return s.read })
		var want []int
		for _, e := range c.uncompacted() {
			want = append(want, e.command.number)
		}
		logs = slices.DeleteFunc(logs, func(path string) bool {
			var has []int
			for _, e := range s.entries(path, 0) {
				if e.Command != 0 {
					has = append(has, e.Command)
				}
			}
			return !settled || !slices.Equal(has, append(want, more...))
		})
	}
	old := c.commit(c.servers...)
	c.connectOnly(old.others()...)
	lost := []int{c.submit(old), c.submit(old), c.submit(old)}
	c.pass(moment)
	keep(old, lost...)

	want, right, wrong := c.positions[c.committed[len(c.committed)-1].command.number], false, false
	c.rule = func(m *message) fate {
		if last, ok := m.lastEntry(); ok && m.from != old {
			right, wrong = right || last == want, wrong || last != want
		}
		return pass
	}
	c.waitLeader(old.others()...)
	c.resetMessagesAndClocks()
	c.result.Found.LastEntry = right && !wrong
	c.commit(old.others()...)
	c.requireRecovery()
	for _, s := range c.servers {
		keep(s)
	}
	return singlePath(logs)
}
