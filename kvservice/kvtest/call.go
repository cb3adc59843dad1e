package kvtest

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"sync"

	"raftkv/api"
	"raftkv/raft"
)

const (
	keptBytes  = 1024 // of a request and of an answer, with the headers
	shownRunes = 120  // of a body
)

// call is one HTTP request of a client, and what became of it. Most calls are never printed, so a call
// keeps the first bytes as they were sent, and only describe looks into them.
type call struct {
	client clientID
	server raft.ServerID

	mu              sync.Mutex
	request, answer []byte
	faults          []string
}

func (c *call) addRequest(b []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.request = append(c.request, b[:min(len(b), keptBytes-len(c.request))]...)
}

func (c *call) setAnswer(b []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.answer = bytes.Clone(b[:min(len(b), keptBytes)])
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

// looksLikeLocking reports whether a write sets a TTL or deletes a key.
func (c *call) looksLikeLocking() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return bytes.Contains(c.request, []byte(`"TTLMillis"`)) || secondWord(c.request) == api.PathDelete
}

// isWrite reports whether the request can change keys.
func (c *call) isWrite() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	path, _, _ := strings.Cut(secondWord(c.request), "?")
	switch strings.TrimSuffix(path, "/") {
	case api.PathPut, api.PathAppend, api.PathCAS, api.PathDelete, api.PathAdd, api.PathRenew, api.PathTxn, api.PathBatch:
		return true
	}
	return false
}

// secondWord returns the path of an HTTP request, or the status code of an answer.
func secondWord(message []byte) string {
	_, rest, _ := bytes.Cut(message, []byte(" "))
	word, _, _ := bytes.Cut(rest, []byte(" "))
	return string(word)
}

// A body can be cut off, so it cannot be decoded as JSON.
var (
	keyHeader     = regexp.MustCompile(`(?i)\n(` + api.HeaderIdempotencyKey + `:[^\r]*)`)
	sessionFields = regexp.MustCompile(`,"(ClientID|AckedThrough)":[^,}]*`)
	statusField   = regexp.MustCompile(`"RespStatus":"(\w+)"`)
	resultFields  = regexp.MustCompile(`"Value":"(\\.|[^"\\])*"?|"PrevValue":"-?\d+"|"Duplicate":true|"Swapped":false|"Outcome":"unknown"`)
)

// describe returns the request and its result, as the report shows them.
func (c *call) describe() (request, result string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	header, body, _ := strings.Cut(string(c.request), "\r\n\r\n")
	request = shorten(secondWord(c.request) + " " + sessionFields.ReplaceAllString(body, ""))
	if key := keyHeader.FindStringSubmatch(header); key != nil {
		request += " " + key[1]
	}
	switch status := statusField.FindSubmatch(c.answer); {
	case c.answer == nil:
		result = "no answer"
	case status == nil:
		result = "HTTP " + secondWord(c.answer)
	default:
		result = shorten(fmt.Sprintf("%s %s", status[1], bytes.Join(resultFields.FindAll(c.answer, -1), []byte(" "))))
	}
	return request, strings.Join(append([]string{result}, c.faults...), ", ")
}

// shorten returns the beginning of text, on one line.
func shorten(text string) string {
	runes := []rune(strings.NewReplacer("\r", "", "\n", " ").Replace(strings.TrimSpace(text)))
	if len(runes) > shownRunes {
		return string(runes[:shownRunes]) + "…"
	}
	return string(runes)
}
