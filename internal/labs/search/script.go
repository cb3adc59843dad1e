package search

// Script is a run of a cluster.
type Script struct {
	Lab      int // 2, 3, 6, 7 or 8
	Servers  int // 3 to 5
	Founders Set // the first voters; before lab 8, all servers
	Events   []Event
}

const mostServers = 5

// Valid reports whether the script has a cluster that [Play] can start.
func (s Script) Valid() bool {
	all := allOf(s.Servers)
	return all != 0 && s.Founders != 0 && s.Founders&^all == 0 && (s.Founders == all || s.Lab >= firstLab[ChangeVoters])
}

// allOf returns the servers 1 to n, or the empty set if no cluster has that size.
func allOf(n int) Set {
	if n < 3 || n > mostServers {
		return 0
	}
	return 2<<n - 2
}

// Kind is the kind of an event.
type Kind uint8

// The kinds of events. The three timeouts come first, in the order of Effects.Timers.
const (
	ElectionTimeout Kind = iota
	HeartbeatTimeout
	ContactTimeout
	Receive
	Submit
	Start // the server starts from its disk; if it is running, it crashes first
	Compact
	Read
	ChangeVoters
	Saved // in no script, because it follows each save by itself
)

// firstLab has the first lab whose servers can get each kind of event.
var firstLab = map[Kind]int{
	ElectionTimeout: 2, HeartbeatTimeout: 2, Receive: 2, Submit: 2, Start: 3, Compact: 6, ContactTimeout: 7, Read: 7, ChangeVoters: 8,
}

// Event is something that happens to one server. It does not contain a message or an index, but says where
// to find them in the run so far. So a script cannot give a server anything that a real server could not
// get, and most events keep their meaning if earlier events are removed.
type Event struct {
	Number int // rises from event to event, and stays the same if other events are removed
	Server int
	Kind   Kind
	Voters Set    // for ChangeVoters; in the Input of a Start, the list that NewConsensusModule wants
	Origin Origin // for Receive
	Size   int    // for Submit: the bytes of the command
	Behind int    // for Compact: how many of the applied entries the snapshot leaves out

	// If CrashInSave is n > 0, the server crashes during the nth save that this event causes, and starts again.
	CrashInSave int
}

// Origin names a message by its sender, its type, and the event in which it was sent. If there is no such
// message, the name stands for the latest earlier message of that sender and type.
type Origin struct {
	From   int
	Type   string
	Number int // of the event
	Nth    int // how many messages that event had already sent to the same receiver
}

// Failure is a run that breaks a rule.
type Failure struct {
	Rule   string // has the form "Name: what must hold"
	What   string // what has happened, with the servers and the entries
	Unsafe bool   // the rule is a safety rule; otherwise a server could not finish its step
	Script Script // has only events that have happened, and the last one breaks the rule
}

// Play plays a script, and returns its failure or nil. It skips the events that cannot happen, such as the
// timeout of a timer that is not running. newServer returns a server with an empty disk.
func Play(script Script, newServer func() Server) *Failure {
	return newCluster(script).run(newServer, func(c *cluster) {
		for _, e := range script.Events {
			if first, ok := firstLab[e.Kind]; ok && first <= script.Lab && e.Number > c.now && 1 <= e.Server && e.Server <= script.Servers {
				c.play(e)
			}
		}
	})
}
