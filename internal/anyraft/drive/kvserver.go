package drive

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"
)

// maxRaftState is the size of the Raft's persistent state, in bytes, at which a service must take a
// snapshot. The course's tests use the same number.
const maxRaftState = 1000

// service is the cluster's state for a key/value service and its clerks. A clerk is the course's word
// for a client.
type service struct {
	clerks   []*clerk
	writer   *clerk               // an extra clerk that keeps the log growing while another clerk's call waits
	moments  int64                // counts calls and returns, which gives them a total order
	values   int                  // counts writes, which gives each write a unique value
	versions map[string]uint64    // by key: the highest version that any clerk has learned
	entries  map[int]appliedEntry // by index

	faultless bool // the story (the test scenario) has caused no fault so far
	pausing   bool // handlers can be paused; see [Pauser]
	paused    bool // at least one handler has been paused

	// The other fields are for the service of the posts.
	watchesHandlers bool  // see posts_race.go
	indexes         []int // the Raft's own Index of each entry on the commit channel
}

// startService calls StartKVServer, and returns the Raft that the service has created. StartKVServer
// calls Make, and the compiled copy of the user's code redirects that call to [Watch].
func startService(l *life, start reflect.Value) *raft {
	s, t := l.server, start.Type()
	numbers := []int{s.id, -1}
	if s.c.snapshotEvery > 0 {
		numbers[1] = maxRaftState
	}
	var args []reflect.Value
	for in := range t.Ins() {
		arg := reflect.New(in).Elem()
		switch {
		case isEnds(in):
			arg = l.ends(in)
		case s.disk.Type().AssignableTo(in):
			arg = s.disk
		case in.Name() == "Tgid": // the zero id is fine, because there is only one group of servers
		case arg.CanInt() && len(numbers) > 0:
			arg.SetInt(int64(numbers[0]))
			numbers = numbers[1:]
		default:
			l.interfaceLimitf("StartKVServer takes a %v; give it the parameters of the handout", in)
		}
		args = append(args, arg)
	}
	for _, out := range start.Call(args) {
		if out.Kind() != reflect.Slice {
			l.services = append(l.services, reflect.ValueOf(out.Interface()))
			continue
		}
		for i := range out.Len() {
			l.services = append(l.services, reflect.ValueOf(out.Index(i).Interface()))
		}
	}
	l.services = slices.DeleteFunc(l.services, func(v reflect.Value) bool { return !v.IsValid() })
	if l.below == nil {
		l.interfaceLimitf("StartKVServer has not called Make of the Raft; start the Raft with that function")
	}
	return l.below
}

func isEnds(t reflect.Type) bool {
	return t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Pointer && t.Elem().Elem().Name() == "ClientEnd"
}

// ends returns a slice of this type, with a ClientEnd for each server.
func (l *life) ends(t reflect.Type) reflect.Value {
	ends := reflect.MakeSlice(t, len(l.server.c.servers), len(l.server.c.servers))
	for to := range ends.Len() {
		ends.Index(to).Set(reflect.New(t.Elem().Elem()))
		endpoints.Store(ends.Index(to).Interface(), endpoint{l, to})
	}
	return ends
}

// interfaceLimitf ends the run with the status "limit": raftlab cannot run the service, because its
// interface differs from the course's starter code. It must be called in a goroutine of the server or
// clerk, and never returns.
func (l *life) interfaceLimitf(format string, args ...any) {
	l.tell(func() {
		l.server.c.result.Limit = true
		l.server.c.failf("The interface differs", format, args...)
	})
	select {}
}

// handler returns the method that a call such as "KVServer.Get" names.
func (l *life) handler(method string) reflect.Value {
	dot := strings.LastIndex(method, ".")
	for _, v := range l.services {
		if dot >= 0 && pointee(v.Type()).Name() == method[:dot] {
			return v.MethodByName(method[dot+1:])
		}
	}
	return l.raft.value.MethodByName(method[dot+1:])
}

// Watch calls the Raft's function Make on behalf of a service. It gives the Raft a different applyCh,
// so that raftlab can check each message before forwarding the message to the service.
func Watch(mk any, params ...any) any {
	var l *life
	var to, from reflect.Value
	args := argumentsOf(reflect.ValueOf(mk), params)
	for i, arg := range args {
		switch t := arg.Type(); {
		case isEnds(t):
			l = endpointOf(arg.Index(0).Interface()).life
		case t.Kind() == reflect.Chan && !to.IsValid():
			to, from = arg, makeChan(t)
			args[i] = from
		}
	}
	go l.relay(from, to, l.server.snapshotBytes() != "")
	value := reflect.ValueOf(mk).Call(args)[0].Interface()
	rf, ok := value.(interface{ GetState() (int, bool) })
	if !ok {
		l.interfaceLimitf("Make returns a %T; give it the method GetState() (int, bool)", value)
	}
	l.below = &raft{value: reflect.ValueOf(value), state: rf.GetState}
	return value
}

// argumentsOf gives each value the type of the function's parameter, even if the value is nil.
func argumentsOf(fn reflect.Value, params []any) (args []reflect.Value) {
	for i, param := range params {
		arg := reflect.New(fn.Type().In(i)).Elem()
		if param != nil {
			arg.Set(reflect.ValueOf(param))
		}
		args = append(args, arg)
	}
	return args
}

// relay forwards the messages from the Raft's applyCh to the service's applyCh, and queues a check of
// each message.
func (l *life) relay(from, to reflect.Value, hasSnapshot bool) {
	last := 0 // the index of the last entry or snapshot
	if hasSnapshot {
		last = unknownIndex
	}
	for m, open := from.Recv(); open; m, open = from.Recv() {
		s, before, body := l.server, last, reflect.Indirect(m)
		if index, ok := flagged(body, "SnapshotValid", "SnapshotIndex"); ok && index > 0 {
			last = index
			l.tell(func() { s.checkHandedSnapshot(index, before) })
		} else if index, ok := flagged(body, "CommandValid", "CommandIndex"); ok {
			last = index
			command := body.FieldByName("Command")
			values, content := valuesIn(command, 0), contentOf(command)
			l.tell(func() { s.checkHandedEntry(index, before, values, content) })
		}
		l.drawApplied(body)
		to.Send(m)
	}
}

// unknownIndex stands for the index of the snapshot with which a server starts. Only the service
// can decode that snapshot.
const unknownIndex = -1

// flagged returns the named integer field of an ApplyMsg, and whether the message has that field and
// the named flag is true.
func flagged(m reflect.Value, flag, number string) (int, bool) {
	if m.Kind() != reflect.Struct {
		return 0, false
	}
	set, n := m.FieldByName(flag), m.FieldByName(number)
	return numberOf(n), set.Kind() == reflect.Bool && set.Bool() && n.IsValid()
}

// valueText matches the values that clerks write, such as "(a3)".
var valueText = regexp.MustCompile(`\([a-z]\d+\)`)

// valuesIn returns the values written by clerks that occur anywhere in a command. Like package gob, it
// reads only exported fields.
func valuesIn(v reflect.Value, depth int) (values []string) {
	switch kind := v.Kind(); {
	case depth > 12:
	case kind == reflect.String:
		return valueText.FindAllString(v.String(), -1)
	case kind == reflect.Pointer, kind == reflect.Interface:
		return valuesIn(v.Elem(), depth+1)
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		return valueText.FindAllString(string(v.Bytes()), -1)
	case kind == reflect.Slice:
		for i := range v.Len() {
			values = append(values, valuesIn(v.Index(i), depth+1)...)
		}
	case kind == reflect.Struct:
		for field, inner := range v.Fields() {
			if field.IsExported() {
				values = append(values, valuesIn(inner, depth+1)...)
			}
		}
	}
	return values
}

// noteRaftFaultf records a fault of the Raft below a service, if it is the first. It does not end the
// run, because a service can tolerate some faults, such as an entry that is applied twice.
func (s *server) noteRaftFaultf(format string, args ...any) {
	if h := &s.c.result.History; h.Below == "" {
		h.Below = fmt.Sprintf("at %.3f s, %v ", s.c.now.Seconds(), s) + fmt.Sprintf(format, args...)
		s.c.save() // the service can panic next
	}
}

// asksToInstall reports whether the Raft has CondInstallSnapshot, as in the labs of 2021 and 2022.
// There the service asks before it installs a snapshot, so a correct Raft can send outdated snapshots
// and entries on applyCh.
func (s *server) asksToInstall() bool {
	return s.life.below != nil && s.life.below.value.MethodByName("CondInstallSnapshot").IsValid()
}

func (s *server) checkHandedSnapshot(index, before int) {
	s.news = append(s.news, fmt.Sprint("hands over the snapshot up to ", index))
	if index < before && !s.asksToInstall() {
		s.noteRaftFaultf("hands its service the snapshot up to %d after entry %d", index, before)
	}
}

func (s *server) checkHandedEntry(index, before int, values []string, command content) {
	c := s.c
	s.news = append(s.news, strings.TrimSpace(fmt.Sprint("applies entry ", index, " ", strings.Join(values, ""))))
	if before != unknownIndex && index != before+1 && (s.c.snapshotEvery == 0 || !s.asksToInstall()) {
		s.noteRaftFaultf("hands its service entry %d after entry %d", index, before)
	}
	if first, seen := c.service.entries[index]; seen {
		s.compareEntry(index, command, first)
		return
	}
	if c.service.entries == nil {
		c.service.entries = map[int]appliedEntry{}
	}
	c.service.entries[index] = appliedEntry{command, s}
	for _, value := range slices.Compact(slices.Clone(values)) {
		for _, call := range slices.Backward(c.result.History.Calls) {
			if call.Value == value {
				call.Entries = append(call.Entries, index)
				c.line(call, "it is committed as entry %d, which %v applies first", index, s)
				break
			}
		}
	}
}

// advanceClock moves the clock of a server or a clerk a little. Some services use the time as a request
// id, and a real clock would not show the same time for two requests.
func (s *server) advanceClock(span time.Duration) { s.step(Event{}, func() { time.Sleep(span) }) }

// snapshotBytes returns the snapshot on the disk.
func (s *server) snapshotBytes() string {
	if disk, ok := s.disk.Interface().(interface{ ReadSnapshot() []byte }); ok {
		return string(disk.ReadSnapshot())
	}
	return ""
}
