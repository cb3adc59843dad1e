package store

// DecodeOlder is like [Decode], for an entry of a log that release 0.1 (commit 88035eb) created. In
// such a log, version 1 of the command format has another meaning; see older.go.
//
// Deprecated: it is for package machine. [Store.Apply] reads the entries of every release.
func DecodeOlder(b []byte) (Command, error) {
	st := New()
	st.origin.older = true
	return st.decode(b)
}
