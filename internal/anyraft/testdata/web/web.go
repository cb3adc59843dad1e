// Package web is a key/value service of the kind that the posts have, with other names, routes and JSON.
// The variable PLANTED names a bug or a legal variation to switch on.
package web

import (
	"encoding/json"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"sync"

	"ours/posts"
	"ours/webapi"
)

var planted = os.Getenv("PLANTED")

type identity struct{ client, number int }

// Shop is one server.
type Shop struct {
	cm *posts.ConsensusModule

	mu      sync.Mutex
	data    map[string]string
	latest  map[int]int // by client: the number of its latest order
	waiting map[identity]chan webapi.Answer
}

// Open starts a server.
func Open(id int, peers []int, disk *posts.Storage, ready <-chan any) *Shop {
	rpcs, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	go rpcs.Accept()
	commits := make(chan posts.CommitEntry)
	s := &Shop{data: map[string]string{}, latest: map[int]int{}, waiting: map[identity]chan webapi.Answer{}}
	s.cm = posts.NewConsensusModule(id, peers, &posts.Server{}, disk, ready, commits)
	go func() {
		for entry := range commits {
			var order webapi.Order
			if text, ok := entry.Command.(string); ok && json.Unmarshal([]byte(text), &order) == nil {
				s.apply(order)
			}
		}
	}()
	return s
}

// Join would open a socket, but nothing calls it.
func (s *Shop) Join(peer string) (net.Conn, error) { return net.Dial("tcp", peer) }

// Run serves HTTP, and does not return.
func (s *Shop) Run(port int) {
	routes := http.NewServeMux()
	routes.HandleFunc("POST /v1.0/orders", s.handle)
	server := http.Server{Addr: fmt.Sprint("127.0.0.1:", port), Handler: routes}
	log.Fatal(server.ListenAndServe())
}

func (s *Shop) apply(order webapi.Order) {
	s.mu.Lock()
	defer s.mu.Unlock()
	answer := webapi.Answer{Number: order.Number}
	isNew := order.Number > s.latest[order.Client]
	switch {
	case isNew, planted == "no-table", planted == "equal-to-the-last" && order.Number != s.latest[order.Client]:
		s.latest[order.Client] = order.Number
		answer.Old, answer.Found = s.data[order.Key]
		if order.Verb == "put" {
			s.data[order.Key] = order.Text
		} else if order.Verb == "append" {
			s.data[order.Key] += order.Text
		}
	case planted == "duplicate-has-failed":
		answer.Verdict = webapi.StatusFailedCommit
	default:
		answer.Verdict = webapi.StatusDuplicateRequest
	}
	if waiter := s.waiting[identity{order.Client, order.Number}]; waiter != nil {
		waiter <- answer
		delete(s.waiting, identity{order.Client, order.Number})
	}
}

func (s *Shop) handle(w http.ResponseWriter, r *http.Request) {
	var order webapi.Order
	if err := json.NewDecoder(r.Body).Decode(&order); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	select {
	case answer := <-s.submit(order):
		json.NewEncoder(w).Encode(answer)
	case <-r.Context().Done():
	}
}

// submit returns the channel for an order's answer. A retry takes the place of the request before it.
func (s *Shop) submit(order webapi.Order) chan webapi.Answer {
	s.mu.Lock()
	defer s.mu.Unlock()
	id, waiter := identity{order.Client, order.Number}, make(chan webapi.Answer, 1)
	old, found := s.data[order.Key]
	if _, _, leads := s.cm.Report(); leads && order.Verb == "get" && planted == "reads-without-the-log" {
		waiter <- webapi.Answer{Old: old, Found: found}
		return waiter
	}
	text, _ := json.Marshal(order)
	switch _, _, leads := s.cm.Node.Submit(string(text)); {
	case !leads:
		waiter <- webapi.Answer{Verdict: webapi.StatusNotLeader}
	case planted == "answers-before-the-commit" && order.Verb != "get":
		waiter <- webapi.Answer{Old: old, Found: found}
	case planted == "one-waiter" && s.waiting[id] != nil:
		panic("a second waiter")
	default:
		s.waiting[id] = waiter
	}
	return waiter
}
