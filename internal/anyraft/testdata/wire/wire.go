// Package wire has the names that the lab's network has, and no network.
package wire

// ClientEnd is the way to one server.
type ClientEnd struct{ Name string }

// Call sends nothing.
func (e *ClientEnd) Call(method string, args, reply any) bool { return false }
