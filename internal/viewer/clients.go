package viewer

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/trace"
)

// takeCall adds a trace line about a client's call. A client with a name has a column, in which boxes
// show the beginning of each call and its result. The page only lists the calls of other clients.
func (r *recording) takeCall(line trace.Line) {
	switch l := line.(type) {
	case trace.Call:
		r.names[l.Client] = l.Name
		r.call(l.At, l.Client, l.Call, page.Call{Text: l.Text, Began: millis(l.At)}, "calls “"+l.Text+"”.")
		if l.Name != "" {
			r.causes = append(r.causes, r.box(-l.Client, l.Text))
		}
	case trace.Attempt:
		if c, open := r.calls[l.Client][l.Call]; open {
			c.Server, c.Attempts = int(l.Server), c.Attempts+1
			r.call(l.At, l.Client, l.Call, c, fmt.Sprintf("sends “%s” to server %d.", c.Text, r.label(c.Server)))
			r.Frames[len(r.Frames)-1].Line.Dull = r.names[l.Client] != "" // for a client with a column, the request's arrow already shows this
		}
	case trace.Effect:
		text := fmt.Sprintf("%s’s call takes effect at entry %d.", capital(r.name(-l.Client)), l.Index)
		r.frame(l.At, page.Line{Text: text, Detail: r.calls[l.Client][l.Call].Text})
	case trace.Answer:
		c := r.calls[l.Client][l.Call]
		c.Ended, c.Answer = millis(l.At), l.Outcome
		r.call(l.At, l.Client, l.Call, c, fmt.Sprintf("gets the result “%s”: %s", l.Outcome, cmp.Or(l.Text, c.Text)))
		if r.names[l.Client] != "" {
			r.effects = append(r.effects, r.box(-l.Client, c.Text+" → "+l.Outcome))
		}
		delete(r.calls[l.Client], l.Call)
	}
}

// call records the new state of a call, and adds a frame. A client can have several open calls at once.
func (r *recording) call(at time.Duration, client, number int, c page.Call, text string) {
	if r.calls[client] == nil {
		r.calls[client] = map[int]page.Call{}
	}
	r.calls[client][number] = c
	shown := page.Client{ID: strconv.Itoa(client), Calls: inOrder(r.calls[client])}
	if name := r.names[client]; name != "" {
		shown.ID, shown.Column = name, -client
	}
	r.next.Clients = []page.Client{shown}
	r.frame(at, page.Line{Text: fmt.Sprintf("Client %s %s", shown.ID, text)})
}

// clientMessage returns a request of a client, or an answer to a client.
func (r *recording) clientMessage(l trace.Send) page.Message {
	m := page.Message{From: -l.Client, To: int(l.To), Kind: "request", Text: shorten(l.Text)}
	if l.To == 0 {
		m.From, m.To, m.Kind = int(l.From), -l.Client, "answer"
	}
	m.Sent = max(millis(l.At), r.next.Now) // the frames with the same time have caused the message, so it must not be drawn before them
	return m
}
