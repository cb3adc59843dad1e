package rafttest

// This file lets a test call Expect for each key of a large store. The only way to read a key on a server is to copy
// all of its data, so Expect keeps that copy until the server applies something other than a get.

// storeCopy is a server's data after it has applied some entries.
type storeCopy struct {
	data          map[string]string
	life, applied int
}

// holds reports whether a key has the wanted value on a server. If not, it also returns the actual value.
func (kv *KV) holds(s *Server, key, want string) (got string, ok bool) {
	applied := len(s.bulk().applied)
	if c := kv.copies[s]; c != nil && c.life == s.life && c.applied == applied && c.data[key] == want {
		return want, true
	}
	data := s.Node().(Service).Data()
	if len(data) > mostKeys { // a small store is copied every time, which also catches a get that changes it
		kv.copies[s] = &storeCopy{data, s.life, applied}
	}
	return data[key], data[key] == want
}

// keepCopy keeps the copy of a server's data valid while the server applies a get.
func (kv *KV) keepCopy(s *Server, get Entry) {
	if c := kv.copies[s]; c != nil && c.applied == get.Index-1 {
		c.applied = get.Index
	}
}
