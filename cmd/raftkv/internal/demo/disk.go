package demo

import (
	"fmt"
	"regexp"
	"sort"
	"time"

	"raftkv/api"
	"raftkv/cmd/raftkv/page"
	"raftkv/kvservice/store"
	"raftkv/raft"
	"raftkv/raft/storage"
)

const (
	shownEntries = 12
	shownKeys    = 6
)

// disk is what a server's own files hold. So the page shows also what a server that is down has.
type disk struct {
	dir   string
	saved raft.Index // the end of the log, as the server has reported it

	known string // for what the files were last read
	next  time.Time
	log   raft.PersistentState

	// What the committed entries make, by the code of the store.
	store    *store.Store
	repeated map[raft.Index]bool
}

// read fills in the log and the data of a server. It reads the files only if they have changed, as
// far as the server has reported, or if that must be known now. It spends at most a twentieth of the
// time on it.
func (d *disk) read(s *page.Server, now bool) {
	began := time.Now()
	known := fmt.Sprint(d.saved, s.Term, s.State)
	if (now || known != d.known) && began.After(d.next) {
		log, err := storage.Peek(d.dir, writtenFS{})
		d.next = time.Now().Add(20 * time.Since(began))
		if err == nil { // otherwise the server is just writing; the next time will do
			d.log, d.known = log, known
		}
	}
	d.apply(raft.Index(s.Commit))
	first := int(d.log.Start.Index) + 1
	from := max(0, len(d.log.Entries)-shownEntries)
	s.First, s.Log, s.Data = first+from, nil, nil
	for i, e := range d.log.Entries[from:] {
		shown := showEntry(e)
		shown.Repeated = d.repeated[raft.Index(s.First+i)]
		s.Log = append(s.Log, shown)
	}
	if s.State == "down" {
		return // the data was in its memory
	}
	items, _ := d.store.View().Scan("", "", shownKeys, 100)
	for _, item := range items {
		if s.Data == nil {
			s.Data = map[string]string{}
		}
		s.Data[item.Key] = item.Value
	}
}

// apply does what the server does with its committed entries. If a snapshot has replaced the
// beginning of the log, that is not possible, and there is no data to show.
func (d *disk) apply(commit raft.Index) {
	if d.store == nil || d.store.AppliedIndex() > commit {
		d.store, d.repeated = store.New(), map[raft.Index]bool{}
	}
	last := d.log.Start.Index + raft.Index(len(d.log.Entries))
	for i := d.store.AppliedIndex() + 1; i <= min(commit, last) && i > d.log.Start.Index; i++ {
		e := d.log.Entries[i-d.log.Start.Index-1]
		applied, err := d.store.Apply(raft.CommitEntry{Index: i, Term: e.Term, Kind: e.Kind, Command: e.Command})
		if err != nil {
			return
		}
		if applied.Event == store.EventDuplicate {
			d.repeated[i] = true
		}
	}
}

// writtenFS hides the zeros at the end of a file. A new log file has up to 16 MiB of them, and to read
// them after each change would take more time than all the rest of the demo.
type writtenFS struct{ storage.OSFS }

func (fsys writtenFS) Open(name string) (storage.File, error) {
	f, err := fsys.OSFS.Open(name)
	return writtenFile{f}, err
}

type writtenFile struct{ storage.File }

func (f writtenFile) Size() (int64, error) {
	size, err := f.File.Size()
	var block [4096]byte
	blocks := sort.Search(int(size/int64(len(block))), func(i int) bool {
		_, err := f.ReadAt(block[:], int64(i*len(block)))
		return err == nil && block == [len(block)]byte{}
	})
	return min(size, int64((blocks+1)*len(block))), err
}

func showEntry(e raft.LogEntry) page.Entry {
	shown := page.Entry{Term: int(e.Term)}
	c, err := store.Decode(e.Command)
	switch {
	case e.Kind == raft.EntryEmpty:
		shown.Text = "★"
		return shown
	case e.Kind != raft.EntryCommand:
		shown.Text = "members"
		return shown
	case err != nil:
		shown.Text = "?"
		return shown
	}
	if c.RequestID != 0 {
		shown.By = fmt.Sprint(clientName(c.ClientID), " ", c.RequestID)
	}
	shown.Text = showCommand(c)
	return shown
}

var tabID = regexp.MustCompile(`^(you|tab\d+)-[0-9a-f]{4}$`)

// clientName returns a ClientID without the random end that a tab of the page gives it.
func clientName(id api.ClientID) string { return tabID.ReplaceAllString(string(id), "$1") }

func showCommand(c store.Command) string {
	switch c.Kind {
	case store.KindSettings, store.KindRaiseLimits:
		return "⚙"
	case store.KindTick:
		return "tick"
	case store.KindPut:
		return c.Key + "=" + c.Value
	case store.KindPutTTL:
		return fmt.Sprintf("%s=%s for %gs", c.Key, c.Value, float64(c.TTLMillis)/1000)
	case store.KindAppend:
		return c.Key + "+=" + c.Value
	case store.KindAdd:
		return fmt.Sprintf("%s%+d", c.Key, c.Amount)
	case store.KindCAS:
		return fmt.Sprintf("%s=%s?%s", c.Key, c.CompareValue, c.Value)
	case store.KindDelete:
		return "delete " + c.Key
	case store.KindRenew:
		return "renew " + c.Key
	case store.KindCheck:
		return c.Key + "?"
	case store.KindGet:
		return "read " + c.Key
	case store.KindTxn:
		if len(c.Operations) == 2 {
			return showCommand(c.Operations[0]) + ", " + showCommand(c.Operations[1])
		}
		return fmt.Sprintf("%d as one", len(c.Operations))
	case store.KindBatch:
		return fmt.Sprintf("%d together", len(c.Operations))
	}
	return "client"
}
