package kvtest

import (
	"bytes"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/api"
	"raftkv/raft"
)

// call is one HTTP request of a client, and what became of it. Most calls are never printed, so a call
// keeps the bytes as they were sent, and only the report decodes them.
type call struct {
	from   *link
	server raft.ServerID
	sent   time.Duration // journal.mu guards it
	began  time.Time

	mu              sync.Mutex
	request, answer []byte
	kept            *atomic.Int64 // the journal's count of bytes; nil if the journal does not hold the call
	faults          []string
	early           int  // how many of the faults came before the answer
	waited          bool // the answer came so long after the request that it belongs elsewhere in the report
	unheard         bool // the answer came after the client had closed the connection, or had been killed
}

func (c *call) addRequest(b []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keep(&c.request, b)
}

// slowAnswer is more than a healthy cluster needs for an answer.
const slowAnswer = 100 * time.Millisecond

// addAnswer adds a piece of the answer. It returns all pieces, or nil if more will follow.
func (c *call) addAnswer(b []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keep(&c.answer, b)
	c.early = len(c.faults)
	// A watch with a tag waits for a write, however soon that write comes.
	c.waited = time.Since(c.began) > slowAnswer || c.path() == api.PathWatch && bytes.Contains(c.request, []byte(`"Tag"`))
	c.unheard = c.from.closed.Load() || c.from.client.life.ended()
	header, body, _ := bytes.Cut(c.answer, []byte("\r\n\r\n"))
	_, length, _ := bytes.Cut(header, []byte("\nContent-Length: "))
	length, _, _ = bytes.Cut(length, []byte("\r"))
	if n, _ := strconv.Atoi(string(length)); len(body) < n && bytes.HasPrefix(c.request, []byte("POST ")) {
		return nil
	}
	return c.answer
}

func (c *call) keep(message *[]byte, b []byte) {
	*message = append(*message, b...)
	if c.kept != nil {
		c.kept.Add(int64(len(b)))
	}
}

// forget takes the call's bytes out of the journal's count.
func (c *call) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.kept != nil {
		c.kept.Add(-int64(len(c.request) + len(c.answer)))
		c.kept = nil
	}
}

// note records a fault that has hit the call.
func (c *call) note(fault string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.faults = append(c.faults, fault)
}

func (c *call) wasHit() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.faults) > 0
}

// answeredLate reports whether the answer needs an event of its own in the journal.
func (c *call) answeredLate() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.waited || len(c.faults) > 0
}

// writePaths are the paths of the writes. A write is a request that the server remembers until its client
// has acknowledged the answer, so it has the field AckedThrough.
var writePaths = slices.DeleteFunc(api.Paths(), func(path string) bool {
	_, remembered := reflect.TypeOf(api.NewRequest(path)).Elem().FieldByName("AckedThrough")
	return !remembered
})

// batchNames returns the names under which the requests of these paths can stand in a batch.
func batchNames(paths []string) (names []string) {
	for _, path := range paths {
		if name := api.BatchName(path); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// The faults look at a request before its end has arrived, so they cannot decode it as JSON.
var (
	writeInBatch = regexp.MustCompile(`(?i)"(` + strings.Join(batchNames(writePaths), "|") + `)"\s*:`)
	sessionField = regexp.MustCompile(`"ClientID"\s*:\s*([^,}\s]+)`)
)

// sender names the client. A client that has not joined the cluster's network is known only by its
// session, or else by its connection.
func (c *call) sender() string {
	if c.from.client != outsider {
		return c.from.client.name
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if session := sessionField.FindSubmatch(c.request); session != nil {
		return "the client with the ClientID " + string(session[1])
	}
	return "the client at " + c.from.RemoteAddr().String()
}

// looksLikeLocking reports whether a write sets a TTL or deletes a key.
func (c *call) looksLikeLocking() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return bytes.Contains(c.request, []byte(`"TTLMillis"`)) || c.path() == api.PathDelete
}

// isWrite reports whether the request can change keys.
func (c *call) isWrite() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.path() == api.PathBatch {
		return writeInBatch.Match(c.request)
	}
	return slices.Contains(writePaths, c.path())
}

func (c *call) path() string {
	path, _, _ := strings.Cut(secondWord(c.request), "?")
	return strings.TrimSuffix(path, "/")
}

// secondWord returns the path of an HTTP request, or the status code of an answer.
func secondWord(message []byte) string {
	_, rest, _ := bytes.Cut(message, []byte(" "))
	word, _, _ := bytes.Cut(rest, []byte(" "))
	return string(word)
}
