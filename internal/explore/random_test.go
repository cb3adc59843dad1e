package explore

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/rafttest"
)

// visitor makes up a link by giving orders to a running cluster, as a visitor of the page does.
type visitor struct {
	*explorer
	random *rand.Rand
	fields string   // of the link, without its orders
	orders []string // those that the cluster has taken

	sent map[string]raft.Body // the messages between servers, by their description
	said map[int]string       // rafttest's own text for each message, by number
}

// newVisitor follows a link up to the frame that its field "at" names.
func newVisitor(t *testing.T, text string, seed int) *visitor {
	l, err := parseLink(text)
	require.NoError(t, err)
	e, err := l.start()
	require.NoError(t, err)
	fields, err := Fields(text)
	require.NoError(t, err)
	at := number(fields.Get("at"))
	fields.Del("at")
	fields.Del("do")
	v := &visitor{explorer: e, random: rand.New(rand.NewPCG(uint64(seed), 113)), fields: fields.Encode()}
	v.sent, v.said = map[string]raft.Body{}, map[int]string{}
	onLost := e.c.OnLost
	e.c.OnLost = func(w rafttest.Waiting) { v.overhear(w); onLost(w) }
	for _, o := range l.orders {
		v.wait(o.after - (len(e.frames) - 1))
		v.order(o.words)
	}
	v.wait(at - (len(e.frames) - 1))
	return v
}

func (v *visitor) link() string { return v.fields + "&do=" + strings.Join(v.orders, ";") }

func (v *visitor) overhear(all ...rafttest.Waiting) {
	for _, w := range all {
		if w.Kind == "message" && (w.Number == 0 || v.said[w.Number] == "") {
			v.sent[rafttest.Describe(w.Body)] = PaperBody(w.Body)
		}
		v.said[w.Number] = w.Text
	}
}

func (v *visitor) wait(events int) {
	for range events {
		if v.broken == "" {
			v.event()
			v.overhear(v.c.Waiting()...)
		}
	}
}

// order gives an order, unless the cluster cannot take it now.
func (v *visitor) order(words string) {
	if after := len(v.frames) - 1; v.broken == "" && v.obey(words) == nil {
		v.orders = append(v.orders, fmt.Sprintf("%d:%s", after, strings.ReplaceAll(words, " ", "+")))
		v.overhear(v.c.Waiting()...)
	}
}

// anyOrder gives a random order: a fault, a repair or a request.
func (v *visitor) anyOrder() {
	server := func() int { return 1 + v.random.IntN(v.servers) }
	orders := []string{
		fmt.Sprint("crash ", server()), fmt.Sprint("restart ", server()), fmt.Sprint("restart ", server()), "heal",
		fmt.Sprint("isolate ", server()), fmt.Sprintf("cut 1-%d", max(2, server())), fmt.Sprint("timeout ", server()), fmt.Sprint("timeout ", server()),
	}
	if v.kv != nil {
		orders = append(orders, "A append x bar", fmt.Sprint("B put y 1 to ", server()), fmt.Sprint("C get x to ", server()), "A append x bar")
	} else if v.part.hasLog {
		orders = append(orders, "submit x=bar", fmt.Sprint("submit y=1 to ", server()))
	}
	if v.part.hasMembers {
		orders = append(orders, fmt.Sprintf("voters %d,%d,%d", server(), server(), server()), "voters 1,2,3,4,5")
	}
	if ids := slices.Sorted(maps.Keys(v.messages)); len(ids) > 0 {
		for _, harm := range []string{"lose", "delay", "delay", "double", "double"} {
			orders = append(orders, fmt.Sprint("message ", harm, " ", ids[v.random.IntN(len(ids))]))
		}
	}
	v.order(orders[v.random.IntN(len(orders))])
}

// randomVisit makes a run of one of the parts or the store, with many faults in quick succession.
func randomVisit(t *testing.T, seed int) *visitor {
	p := explorable[seed%len(explorable)]
	servers := []int{3, 5, 3, 4, 3, 2, 5, 1}[seed/len(explorable)%8]
	v := newVisitor(t, fmt.Sprintf("part=%s&seed=%d&servers=%d", p.name, seed, servers), seed)
	for range 30 {
		v.wait(v.random.IntN([]int{2, 6, 30}[v.random.IntN(3)]))
		v.anyOrder()
	}
	for end := v.c.Now() + runsOn; v.c.Now() < end && v.broken == "" && len(v.c.Waiting()) > 0; {
		v.wait(1)
	}
	return v
}

// randomAttempt returns an attempt at a lesson: its Way, with orders left out, late or added.
func randomAttempt(t *testing.T, l Lesson, seed int) string {
	v := newVisitor(t, fmt.Sprintf("lesson=%d&%s", l.Number, l.Begin), seed)
	way, err := parseLink(l.Way)
	require.NoError(t, err)
	previous := len(v.frames) - 2
	for _, o := range way.orders[len(v.orders):] {
		v.wait(o.after - previous - 1)
		previous = o.after
		for v.random.IntN(4) == 0 {
			v.anyOrder()
			v.wait(v.random.IntN(4))
		}
		if strings.HasPrefix(o.words, "message lose") && len(v.messages) > 0 { // the numbers have changed
			o.words = fmt.Sprint("message lose ", slices.Max(slices.Collect(maps.Keys(v.messages))))
		}
		if v.random.IntN(6) > 0 {
			v.order(o.words)
		}
	}
	for range v.random.IntN(6) {
		v.wait(v.random.IntN(15))
		v.anyOrder()
	}
	return v.link()
}
