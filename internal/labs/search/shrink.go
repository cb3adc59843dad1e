package search

import "slices"

// shrink returns a failure with as few and as simple events as it can find. The result can break another
// safety rule than f does, but a broken safety rule never becomes a panic, nor the reverse.
func shrink(f *Failure, newServer func() Server) *Failure {
	// try plays other events, and keeps the run if it fails, too.
	spareBytes := mostBytesToShrink
	try := func(events []Event) bool {
		if spareBytes -= longBytes(events); spareBytes < 0 {
			return false
		}
		script := f.Script
		script.Events = events
		other := Play(script, newServer)
		if other == nil || other.Unsafe != f.Unsafe {
			return false
		}
		f = other
		return true
	}
	for longBytes(f.Script.Events) > 0 && try(withHalvedCommands(f.Script.Events)) {
	}
	// A round that removes nothing can still simplify an event, which can help the next round.
	for idleRounds := 0; idleRounds < 2; {
		before := len(f.Script.Events)
		for n := (before + 1) / 2; n > 0; n /= 2 { // long stretches first, single events last
			for i := len(f.Script.Events) - n; i >= 0; i = min(i, len(f.Script.Events)) - n {
				try(without(f.Script.Events, i, n))
			}
		}
		for _, simplify := range simplifications {
			for i := 0; i < len(f.Script.Events); i++ {
				events := slices.Clone(f.Script.Events)
				simplify(&events[i])
				if events[i] != f.Script.Events[i] {
					try(events)
				}
			}
		}
		// Some events can only go together, such as a timeout and the one that makes up for its term.
		for i := 0; i < len(f.Script.Events) && len(f.Script.Events) == before && before <= mostForPairs; i++ {
			for j := 0; j < i && !try(without(without(f.Script.Events, i, 1), j, 1)); j++ {
			}
		}
		idleRounds++
		if len(f.Script.Events) < before {
			idleRounds = 0
		}
	}
	return f
}

// mostForPairs is the length of the longest script in which shrink tries to remove every pair of events.
const mostForPairs = 80

// mostBytesToShrink limits the long commands in all runs that shrink tries. Without it, code that prints its
// messages would reach the search's time limit, and would get no mark although the search has found its mistake.
const mostBytesToShrink = 16 << 20

// longBytes returns the size of all long commands together.
func longBytes(events []Event) (sum int) {
	for _, e := range events {
		if e.Size > shortestCommand {
			sum += e.Size
		}
	}
	return sum
}

// withHalvedCommands returns a copy of events in which each command has half its size.
func withHalvedCommands(events []Event) []Event {
	events = slices.Clone(events)
	for i := range events {
		events[i].Size /= 2
	}
	return events
}

// simplifications each make an event easier to follow.
var simplifications = []func(*Event){
	func(e *Event) { e.CrashInSave = 0 },
	func(e *Event) { e.Size = min(e.Size, shortestCommand) },
	func(e *Event) { e.Behind = 0 },
	dropVoter(1), dropVoter(2), dropVoter(3), dropVoter(4), dropVoter(5),
	func(e *Event) { // the newest message of its type, so that the event that sent the older one can go
		if e.Kind == Receive {
			e.Origin.Number = e.Number
		}
	},
}

func dropVoter(id int) func(*Event) {
	return func(e *Event) {
		if e.Voters.size() > 1 {
			e.Voters &^= 1 << id
		}
	}
}

// without returns a copy of events that lacks n events from index i on.
func without(events []Event, i, n int) []Event { return slices.Concat(events[:i], events[i+n:]) }
