// Package page is a cluster as a browser shows it.
//
// There are four main types: a [World] is the cluster at one moment, with each [Server] and
// the messages between them. A [Line] says what has just happened. A [Frame] holds one World and
// its Line. The demo and raftlab explore make frames, and the scripts in the folder files draw them.
package page

// Frame is a moment.
type Frame struct {
	World World
	Line  *Line `json:",omitzero"` // nil if nothing worth a sentence has happened
}

// World is a cluster at a moment. All times are in milliseconds since the run began.
type World struct {
	Now     float64
	Servers []Server
	Clients []Client `json:",omitzero"`
	Cut     [][2]int `json:",omitzero"` // the connections that are broken, the smaller number first
	Faults  []string `json:",omitzero"` // what the simulator does to the cluster at this moment

	// Messages are those that were sent, or have arrived or got lost, since the frame before.
	Messages []Message `json:",omitzero"`
}

// Server is one server. What is not known is left out.
type Server struct {
	ID     int
	State  string // follower, precandidate, candidate, leader; or starting, down, paused, scripted, service
	Term   int
	Leader int               `json:",omitzero"` // the server that it follows
	First  int               `json:",omitzero"` // the index of the first entry in Log
	Log    []Entry           `json:",omitzero"`
	Commit int               `json:",omitzero"`
	Data   map[string]string `json:",omitzero"` // the keys, after the committed entries

	Notes []string `json:",omitzero"` // in the demo: its [RoleNotes] since the frame before

	VotedFor int     `json:",omitzero"`
	Timeout  float64 `json:",omitzero"` // when it will ask for votes, if it hears no leader
	Snapshot int     `json:",omitzero"` // a snapshot has replaced the entries up to this index
	Unsaved  int     `json:",omitzero"` // so many entries at the end of Log are not on the disk yet
	Kept     int     `json:",omitzero"` // in a recorded run: so many entries of the frame before come before Log

	Remembers []string `json:",omitzero"` // the last request of each client that it has executed, such as "A 4"
	Reads     int      `json:",omitzero"` // so many reads wait until a majority confirms that it leads
	Voters    []int    `json:",omitzero"` // its configuration
	OldVoters []int    `json:",omitzero"` // not empty while its configuration is joint
}

// The texts of entries that no client has asked for.
const (
	EmptyEntry    = "empty" // a new leader's first entry
	SettingsEntry = "settings"
)

// Entry is an entry of a log.
type Entry struct {
	Term     int
	Text     string
	By       string `json:",omitzero"` // the client's request, such as "A 1"
	Repeated bool   `json:",omitzero"` // committed, but must not be executed: it repeats an earlier request
	More     int    `json:",omitzero"` // it also stands for so many entries after it, which are like it
}

// Message is a message between two servers, or between a client and a server. The first client is
// -1, the second -2.
type Message struct {
	ID       int `json:",omitzero"` // if it can be named in an order
	From, To int
	Sent     float64
	Arrived  float64 `json:",omitzero"` // 0 if it got lost
	Kind     string  // prevote, would, vote, yes, no, beat, append, ack, refuse, snapshot, handover
	Term     int
	Text     string // the label of its arrow
	Fields   string `json:",omitzero"` // all its fields, which a click shows
}

// Client is a client and its latest calls.
type Client struct {
	ID     string
	Calls  []Call
	Column int `json:",omitzero"` // in a recorded run: its number as in Message; 0 if it has no column
}

// Call is a request of a client, with all attempts.
type Call struct {
	Text      string
	Server    int // that was asked last
	Attempts  int
	Began     float64
	Ended     float64 `json:",omitzero"` // 0 while it waits
	Answer    string  `json:",omitzero"`
	Duplicate bool    `json:",omitzero"`
}

// Line says what has happened, in words for a reader who does not know Raft.
type Line struct {
	Text  string
	Turn  string  `json:",omitzero"` // such as leader, fault, call or expiry
	Since float64 // when it began

	Server    int    `json:",omitzero"` // where it has happened; numbered as in Message
	Dull      bool   `json:",omitzero"` // the button Next passes over it
	Detail    string `json:",omitzero"` // the same for a reader who looks for a bug
	Statement int    `json:",omitzero"` // in a story: the number of the line that is played
}
