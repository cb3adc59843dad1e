package demo

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"raftkv/api"
	"raftkv/cmd/raftkv/page"
	"raftkv/kvservice/store"
	"raftkv/once"
	"raftkv/raft"
)

const (
	shownEntries = 12
	tickText     = "tick"
)

// showLog returns the end of a server's log after entries have replaced everything from the index from on,
// and the index of the first entry that it returns. A tick is an entry that only carries the leader's time,
// so that keys can expire. Consecutive ticks of the same term are shown as one entry, so that they do not
// push the other entries off the page.
func showLog(s page.Server, from int, entries []raft.LogEntry) (shown []page.Entry, first int) {
	first = from + len(entries)
	prepend := func(e page.Entry) (fits bool) {
		if len(shown) > 0 && e.Text == tickText && shown[0].Text == tickText && shown[0].Term == e.Term {
			shown[0].More += 1 + e.More
		} else if len(shown) < shownEntries {
			shown = slices.Insert(shown, 0, e)
		} else {
			return false
		}
		first -= 1 + e.More
		return true
	}
	for _, logged := range slices.Backward(entries) {
		if !prepend(showEntry(logged)) {
			return shown, first
		}
	}
	for i, e := range slices.Backward(s.Log) {
		e.More = min(e.More, from-1-indexAt(s, i)) // negative if the entry has been replaced
		if e.More >= 0 && !prepend(e) {
			break
		}
	}
	return shown, first
}

// indexAt returns the log index of s.Log[i]. i can be the length of s.Log.
func indexAt(s page.Server, i int) int {
	index := s.First
	for _, e := range s.Log[:i] {
		index += 1 + e.More
	}
	return index
}

// markRepeated returns a copy of a server's log in which the entry at an index is marked as a duplicate.
func markRepeated(s page.Server, index int) []page.Entry {
	log := slices.Clone(s.Log)
	for i := range log {
		log[i].Repeated = log[i].Repeated || indexAt(s, i) == index
	}
	return log
}

func showEntry(e raft.LogEntry) page.Entry {
	shown := page.Entry{Term: int(e.Term)}
	c, err := store.Decode(e.Command)
	switch {
	case e.Kind == raft.EntryEmpty:
		shown.Text = page.EmptyEntry
	case e.Kind != raft.EntryCommand:
		shown.Text = "members"
	case err != nil:
		shown.Text = "unknown command"
	default:
		shown.Text = showCommand(c)
		if c.RequestID != 0 {
			shown.By = showRequest(c.ClientID, c.RequestID)
		}
	}
	return shown
}

// tabID matches the ClientID of a browser tab that shows the page. The last four characters are random.
// In the folder of a demo up to release 0.14, the first tab is called "you".
var tabID = regexp.MustCompile(`^(?:you|tab(\d{1,9}))-[0-9a-f]{4}$`)

// showRequest names a write. All tabs get the same words, so no write is called "your request".
func showRequest(id api.ClientID, number uint64) string {
	switch tab := tabID.FindStringSubmatch(string(id)); {
	case once.IsKey(string(id)):
		return "Idempotency-Key " + brief(strings.TrimPrefix(string(id), once.NewKeyID("")))
	case once.KindOf(string(id)) == once.Issued: // it is random, so its beginning is enough
		return fmt.Sprintf("request %d of %.6s…", number, id)
	case tab == nil:
		return fmt.Sprintf("request %d of %s", number, brief(string(id)))
	case tab[1] == "" || tab[1] == "1":
		return fmt.Sprint("request ", number)
	default:
		return fmt.Sprintf("request %d of tab %s", number, tab[1])
	}
}

// showCommand returns a command in words, with its condition.
func showCommand(c store.Command) string {
	c.Key, c.Value, c.CompareValue = brief(c.Key), briefValue(c.Value), briefValue(c.CompareValue)
	switch {
	case c.Kind == store.KindCheck:
		return "if " + showCondition(c)
	case c.IfVersion != nil:
		return fmt.Sprintf("if %s: %s", showCondition(c), showAction(c))
	}
	return showAction(c)
}

func showCondition(c store.Command) string {
	if c.IfVersion == nil || *c.IfVersion == 0 {
		return c.Key + " is absent"
	}
	return fmt.Sprintf("%s has version %d", c.Key, *c.IfVersion)
}

func showAction(c store.Command) string {
	ttl := fmt.Sprintf("TTL %g s", float64(c.TTLMillis)/1000)
	switch c.Kind {
	case store.KindSettings, store.KindRaiseLimits:
		return page.SettingsEntry
	case store.KindOpenSession:
		return "open a session"
	case store.KindCloseSession:
		return "close a session"
	case store.KindMark:
		return "compare the data"
	case store.KindTick:
		return tickText
	case store.KindPut:
		return fmt.Sprintf("put %s %s", c.Key, c.Value)
	case store.KindPutTTL:
		return fmt.Sprintf("put %s %s (%s)", c.Key, c.Value, ttl)
	case store.KindAppend:
		return fmt.Sprintf("append %s %s", c.Key, c.Value)
	case store.KindAdd:
		if amount, negative := strings.CutPrefix(strconv.FormatInt(c.Amount, 10), "-"); negative {
			return fmt.Sprintf("take %s from %s", amount, c.Key)
		}
		return fmt.Sprintf("add %d to %s", c.Amount, c.Key)
	case store.KindCAS:
		if c.ExpectAbsent {
			return fmt.Sprintf("if %s is absent: put %[1]s %s", c.Key, c.Value)
		}
		return fmt.Sprintf("if %s holds %q: put %[1]s %[3]s", c.Key, c.CompareValue, c.Value)
	case store.KindDelete:
		return "delete " + c.Key
	case store.KindRenew:
		return fmt.Sprintf("renew %s (%s)", c.Key, ttl)
	case store.KindGet:
		return "get " + c.Key
	case store.KindTxn:
		if len(c.Operations) != 2 {
			return "transaction of " + operations(len(c.Operations))
		}
		if c.Operations[0].Kind == store.KindCheck {
			return showCommand(c.Operations[0]) + ": " + showCommand(c.Operations[1])
		}
		return showCommand(c.Operations[0]) + ", " + showCommand(c.Operations[1])
	case store.KindBatch:
		return "batch of " + operations(len(c.Operations))
	}
	return "unknown command"
}

func operations(n int) string {
	if n == 1 {
		return "1 operation"
	}
	return fmt.Sprint(n, " operations")
}
