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
	"raftkv/raft"
)

const (
	shownEntries = 12
	tickText     = "tick"
)

// showLog returns the last entries of a log as the demo's web page shows them, and the index of the first
// of these entries. A tick is an entry that only carries the leader's time, so that keys can expire.
// Consecutive ticks of the same term are shown as one entry, so that they do not push the other entries
// off the page.
func showLog(log raft.PersistentState) (shown []page.Entry, first int) {
	first = int(log.Start.Index) + len(log.Entries) + 1
	for _, logged := range slices.Backward(log.Entries) {
		e := showEntry(logged)
		if n := len(shown) - 1; n >= 0 && e.Text == tickText && shown[n].Text == tickText && shown[n].Term == e.Term {
			shown[n].More++
		} else if len(shown) < shownEntries {
			shown = append(shown, e)
		} else {
			break
		}
		first--
	}
	slices.Reverse(shown)
	return shown, first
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
var tabID = regexp.MustCompile(`^(?:you|tab(\d+))-[0-9a-f]{4}$`)

// showRequest names a write. All tabs get the same words, so no write is called "your request".
func showRequest(id api.ClientID, number uint64) string {
	switch tab := tabID.FindStringSubmatch(string(id)); {
	case tab == nil:
		return fmt.Sprintf("request %d of %s", number, id)
	case tab[1] == "":
		return fmt.Sprint("request ", number)
	default:
		return fmt.Sprintf("request %d of tab %s", number, tab[1])
	}
}

// showCommand returns a command in words, with its condition.
func showCommand(c store.Command) string {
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
