package drive

import "slices"

// A handler that registers after its entry is applied waits in vain. The client of the posts hides that race,
// because it soon gives up and sends the request again. So the story kv-pauses watches the handler itself.

// watchHandler is called when the server gets an entry with these values of clerks. If that happens during a pause,
// the handler that has submitted the entry must still answer. Its connection stays open meanwhile, as if the network
// delayed the client's close, so that a slow handler is not taken for one that has missed its entry.
func (l *life) watchHandler(values []string) {
	c := l.server.c
	if !c.service.watchesHandlers || l.paused.Load() == 0 {
		return
	}
	for _, request := range l.serving {
		if request.from.clerk == nil || !hasSubmitted(request, values) {
			continue
		}
		sent := request.sent()
		sent.watched = true
		c.after(AnswerLimit, func() {
			if h := &c.result.History; h.Missed == nil && slices.Contains(l.serving, request) {
				c.line(sent.call, "the handler of copy %d still waits in %v", sent.number, l.server)
				h.Missed = sent.call.frozenAt(c.now)
			}
			sent.watched = false
			c.closeIfAbandoned(request)
		})
	}
}

// hasSubmitted reports whether an entry with these values can come only from this request: the request's server
// has led since the call began, and has received no other copy.
func hasSubmitted(request *message, values []string) bool {
	call, s := request.sent().call, request.to
	otherCopy := slices.ContainsFunc(request.from.clerk.sent, func(other *message) bool {
		return other != request && other.to == s && other.sent().call == call && other.sent().arrived > 0
	})
	return slices.Contains(values, call.Value) && s.leads && call.term == s.c.maxTerm && !otherCopy
}
