package drive

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"time"
)

// PostsService is the key/value service of Bendersky's posts, with the user's own client. The generated
// code fills in the exported fields.
type PostsService struct {
	New       any // the constructor of the service
	Serve     any // the method that starts its HTTP server, as a function that takes the receiver first
	NewClient any

	// The tested code calls [WatchPosts], ListenAndServe and http.DefaultTransport without saying which
	// server or client it belongs to. But only one of them runs at a time, and the process knows which.
	process *process

	servers     map[*life]*HTTPServer
	connections map[served]context.CancelFunc // each function closes the connection of its request
}

// served is a request whose handler is running in this life of a server.
type served struct {
	life    *life
	request *message
}

// Posts is the service that this process tests.
var Posts = &PostsService{servers: map[*life]*HTTPServer{}, connections: map[served]context.CancelFunc{}}

// running returns the server or the clerk whose code has called.
func (p *PostsService) running() *life {
	var l *life
	if p.process != nil {
		l = p.process.running.Load()
	}
	if l == nil { // the caller is an init function, or a goroutine that such a function has started
		misfitf("your code uses HTTP outside of the service and its client; move it there")
	}
	return l
}

// start starts a clerk, or a service with its Raft.
func (p *PostsService) start(l *life) *raft {
	p.process, http.DefaultTransport = l.server.c.process, transport{} // the user's init functions can have set another transport
	if l.server.clerk != nil {
		return startPostsClerk(l, reflect.ValueOf(p.NewClient))
	}
	const name = "the service's constructor"
	mk, serve := reflect.ValueOf(p.New), reflect.ValueOf(p.Serve)
	args := []reflect.Value{startedRaft(name, mk.Call(l.postsArguments(name, mk.Type())))}
	for i := 1; i < requiredParams(serve.Type()); i++ {
		switch t := serve.Type().In(i); {
		case t.Kind() == reflect.String:
			args = append(args, reflect.ValueOf(l.server.address()).Convert(t))
		case t.Kind() != reflect.Pointer && isNumber(t):
			args = append(args, reflect.ValueOf(l.server.port()).Convert(t))
		default:
			args = append(args, extraArgument("the method that serves HTTP", serve.Type(), i))
		}
	}
	go serve.Call(args) // it can return at once, as in the posts, or never
	for end := time.Now().Add(hangLimit / 3); p.servers[l] == nil || l.below == nil; time.Sleep(tick) {
		if time.Now().After(end) {
			l.interfaceLimitf("the service has not started both its Raft and its HTTP server; start the Raft in the constructor, and %s", howToListen)
		}
	}
	return l.below
}

// WatchPosts is like [Watch], for the constructor of a Raft of the posts.
func WatchPosts(mk any, params ...any) any {
	l, fn := Posts.running(), reflect.ValueOf(mk)
	args := argumentsOf(fn, params)
	for i, arg := range args {
		if isCommitChan(arg.Type()) {
			args[i] = makeChan(arg.Type())
			go l.relayPosts(args[i], arg)
		} else if isPostsServer(arg.Type()) {
			endpoints.Store(params[i], endpoint{life: l})
		}
	}
	call := fn.Call
	if fn.Type().IsVariadic() {
		call = fn.CallSlice
	}
	value := call(args)[0]
	l.below = &raft{value: value, state: stateMethod(value, "Report", 2, "() (id, term int, isLeader bool)")}
	return value.Interface()
}

// relayPosts is like [life.relay]. Users number their entries from 0 or from 1, so it counts them itself.
func (l *life) relayPosts(from, to reflect.Value) {
	field, numbered := neededField(from.Type(), "Command"), fieldOf(from.Type(), "Index") != ""
	for index := 1; ; index++ {
		m, open := from.Recv()
		if !open {
			return
		}
		if numbered { // a service finds the waiting request by this index
			own := numberOf(reflect.Indirect(m).FieldByName("Index"))
			l.tell(func() { l.server.checkOwnIndex(index-1, own) })
		}
		command := reflect.Indirect(m).FieldByName(field)
		values, content := valuesIn(command, 0), contentOf(command)
		l.tell(func() {
			l.server.checkHandedEntry(index, index-1, values, content)
			l.watchHandler(values)
		})
		l.drawIndex(index, false, values)
		to.Send(m)
	}
}

// checkOwnIndex checks the Index of an entry on the commit channel, where position entries have come before it. The Index must
// rise, and be the same on all servers. A gap is legal, because a Raft can keep its empty entries from the service.
func (s *server) checkOwnIndex(position, own int) {
	service, h := &s.c.service, &s.c.result.History
	if position == len(service.indexes) {
		service.indexes = append(service.indexes, own)
	}
	switch indexes := service.indexes; {
	case position > 0 && own <= indexes[position-1]:
		s.noteRaftFaultf("hands its service an entry with Index %d after one with Index %d", own, indexes[position-1])
	case own != indexes[position]:
		s.noteRaftFaultf("hands its service entry %d with Index %d, but that entry was first applied with Index %d", position+1, own, indexes[position])
	case position > 0 && own > indexes[position-1]+1 && h.Gap == "":
		h.Gap = fmt.Sprintf("Index %d follows Index %d", own, indexes[position-1])
	}
}
