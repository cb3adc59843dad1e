package store

// DecodeOlder is [Decode] for an entry of a log that began with the release 88035eb. There version 1
// has another meaning.
//
// Deprecated: it is for package machine. [Store.Apply] reads the entries of every release.
func DecodeOlder(b []byte) (Command, error) {
	st := New()
	st.origin.older = true
	return st.decode(b)
}
