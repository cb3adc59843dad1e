package store

// Bytes returns the length of all keys and values in v.
func (v *View) Bytes() uint64 { return v.store.bytes }

// BytesNotIn estimates how much memory v holds that it does not share with other. It skips shared
// subtrees. So if both are views of one store, its running time is proportional to the changes between
// them.
func (v *View) BytesNotIn(other *View) uint64 {
	bytes := v.store.items.blocks.root.bytesNotIn(&other.store.items.blocks)
	if v.deadlines.Len() > 0 {
		bytes += v.deadlines.blocks.root.bytesNotIn(&other.deadlines.blocks)
	}
	return bytes
}

// bytesNotIn returns the memory of the nodes and blocks below n that t does not have.
func (n *node) bytesNotIn(t *blockTree) uint64 {
	const perKey = 56 // the bytes that a node needs for each of its keys
	if t.has(n) {
		return 0
	}
	bytes := perKey * uint64(len(n.keys))
	for _, child := range n.children {
		bytes += child.bytesNotIn(t)
	}
	var p blockPlace
	for i, b := range n.blocks {
		// The next block of n is usually also the next block of t, so try that before a search.
		if p.index++; p.node == nil || p.index >= len(p.node.blocks) || !b.is(p.block()) {
			p = t.find(n.keys[i])
		}
		if !b.is(p.block()) {
			bytes += uint64(b.size())
		}
	}
	return bytes
}

// has reports whether n is a node of t.
func (t *blockTree) has(n *node) bool {
	at := t.root
	for at != n && at.children != nil {
		at = at.children[at.index(n.keys[0])]
	}
	return at == n
}

// The method is reports whether b and other point to the same memory.
func (b block) is(other block) bool {
	return len(b.packed) > 0 && len(other.packed) > 0 && &b.packed[0] == &other.packed[0]
}
