package store

import (
	"slices"
	"strings"
)

// You can skip this file and items.go. Together they are an ordered map. A million keys with
// values of 100 bytes take 128 MiB here, and 173 MiB in a map of package tidwall/btree.

// blockTree is an ordered map from keys to blocks: a B+ tree, with all blocks in the
// lowest nodes. Several trees can share nodes and blocks. Each node and block has an
// owner, and a tree only changes those that have its own owner. It clones the others
// first. So to copy a tree, give a new owner to both copies.
type blockTree struct {
	root  *node
	owner *owner
}

// owner is compared by its address.
type owner struct {
	large   string   // of a block that has a large value, see largeBlock
	growing *growing // the memory of large, if an append has made it
}

// node has children or, in the lowest level, blocks. keys[i] is the lowest key in
// children[i], or that of blocks[i]. Invariant: every node but the root has a key. The
// root's first key is "".
type node struct {
	owner    *owner
	keys     []string
	children []*node
	blocks   []block

	// For index: prefix is what all keys but the first begin with, and heads has the next
	// bytes of each key; see noteHeads. Invariant: heads never changes.
	prefix string
	heads  []uint32
}

// nodeWidth is how many keys a node can have.
const nodeWidth = 64

// newBlockTree returns a tree with an empty block under "". That block is never removed,
// so that every key has a block.
func newBlockTree() blockTree {
	o := new(owner)
	return blockTree{&node{owner: o, keys: []string{""}, blocks: []block{{owner: o}}}, o}
}

// clone returns an independent copy, for any goroutine.
func (t *blockTree) clone() blockTree {
	t.owner = new(owner)
	return blockTree{t.root, new(owner)}
}

// own returns a node that t can change: n or a clone.
func (t *blockTree) own(n *node) *node {
	if n.owner == t.owner {
		return n
	}
	return &node{t.owner, slices.Clone(n.keys), slices.Clone(n.children), slices.Clone(n.blocks), n.prefix, n.heads}
}

// index returns the last place whose key is not above key, or the first place. Every
// write calls it on each level. In a large store the keys are not in the processor's
// cache, so it first compares heads, which are next to each other in memory.
func (n *node) index(key string) int {
	if !strings.HasPrefix(key, n.prefix) { // then all keys but the first are above key, or none
		if key < n.prefix {
			return 0
		}
		return len(n.keys) - 1
	}
	head := headOf(key[len(n.prefix):])
	low, high := 1, len(n.keys) // those from high on are above key; those before low are not, or it is the first
	for low < high {
		middle := int(uint(low+high) / 2)
		if h := n.heads[middle]; h < head || h == head && n.keys[middle] <= key {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low - 1
}

// noteHeads sets prefix and heads. Call it when keys have changed.
func (n *node) noteHeads() {
	n.prefix, n.heads = "", make([]uint32, len(n.keys))
	if len(n.keys) < 2 {
		return
	}
	first, last := n.keys[1], n.keys[len(n.keys)-1]
	common := 0
	for common < len(first) && first[common] == last[common] { // last is above first, so it is not shorter here
		common++
	}
	n.prefix = first[:common]
	for i, key := range n.keys[1:] {
		n.heads[i+1] = headOf(key[common:])
	}
}

// headOf returns the first four bytes of a text as a number. If one text is below
// another, its head is not greater.
func headOf(text string) (head uint32) {
	for i := range 4 {
		head <<= 8
		if i < len(text) {
			head |= uint32(text[i])
		}
	}
	return head
}

// below returns the last place whose key is below key; -1 if there is none.
func (n *node) below(key string) int {
	i, _ := slices.BinarySearch(n.keys, key)
	return i - 1
}

// blockPlace is the place of a block in a tree. It is valid until the next change.
type blockPlace struct {
	node  *node // in the lowest level
	index int
}

func (p blockPlace) key() string  { return p.node.keys[p.index] }
func (p blockPlace) block() block { return p.node.blocks[p.index] }

// nextIsAbove reports whether the node has another block after p, with a key above key. Like
// index, it avoids reading that block's key. For a key without the node's prefix it says no.
func (p blockPlace) nextIsAbove(key string) bool {
	n, next := p.node, p.index+1
	if next == len(n.keys) || !strings.HasPrefix(key, n.prefix) {
		return false
	}
	head := headOf(key[len(n.prefix):])
	return head < n.heads[next] || head == n.heads[next] && key < n.keys[next]
}

// find returns the place of the last block whose key is not above key.
func (t *blockTree) find(key string) blockPlace {
	n := t.root
	for n.children != nil {
		n = n.children[n.index(key)]
	}
	return blockPlace{n, n.index(key)}
}

// floor returns the last block whose key is not above key.
func (t *blockTree) floor(key string) (from string, b block) {
	p := t.find(key)
	return p.key(), p.block()
}

// replace puts b in the place p. It reports whether p is still valid.
func (t *blockTree) replace(p blockPlace, b block) (valid bool) {
	if p.node.owner == t.owner { // then t owns all nodes above it, too
		p.node.blocks[p.index] = b
		return true
	}
	t.set(p.key(), b)
	return false
}

// after returns the block after the one under from. ok is false if there is none.
func (t *blockTree) after(from string) (next string, b block, ok bool) {
	t.ascend(from, func(key string, found block) bool {
		next, b, ok = key, found, key != from
		return !ok
	})
	return next, b, ok
}

// before returns the block before the one under from, which must not be "".
func (t *blockTree) before(from string) (previous string, b block) {
	n := t.root
	for n.children != nil {
		n = n.children[n.below(from)]
	}
	i := n.below(from)
	return n.keys[i], n.blocks[i]
}

// ascend calls f for each block, beginning with the one under from, until f returns
// false.
func (t *blockTree) ascend(from string, f func(key string, b block) bool) { t.root.ascend(from, f) }

func (n *node) ascend(from string, f func(key string, b block) bool) bool {
	for i := n.index(from); i < len(n.keys); i++ {
		if n.children != nil && !n.children[i].ascend(from, f) || n.children == nil && !f(n.keys[i], n.blocks[i]) {
			return false
		}
	}
	return true
}

// drain calls f for each block, until f returns false. t is empty from the beginning on,
// and each block is freed after f has seen it, unless another tree has it.
func (t *blockTree) drain(f func(block) bool) {
	root := t.root
	*t = newBlockTree()
	root.drain(f)
}

func (n *node) drain(f func(block) bool) bool {
	for _, b := range n.blocks {
		if !f(b) {
			return false
		}
	}
	children := slices.Clone(n.children) // another tree can have n
	for i, child := range children {
		children[i] = nil
		if !child.drain(f) {
			return false
		}
	}
	return true
}

// set stores b under key.
func (t *blockTree) set(key string, b block) {
	root, right := t.setIn(t.root, key, b)
	if right != nil {
		root = &node{owner: t.owner, keys: []string{root.keys[0], right.keys[0]}, children: []*node{root, right}}
		root.noteHeads()
	}
	t.root = root
}

// setIn is set for the tree below n. It returns the node that replaces n, and a second
// one if that became too wide.
func (t *blockTree) setIn(n *node, key string, b block) (changed, right *node) {
	n = t.own(n)
	i := n.index(key)
	if n.children == nil {
		if n.keys[i] == key {
			n.blocks[i] = b
			return n, nil
		}
		n.keys = insert(n.keys, i+1, key)
		n.blocks = insert(n.blocks, i+1, b)
		return n, t.split(n)
	}
	n.children[i], right = t.setIn(n.children[i], key, b)
	if right == nil {
		return n, nil
	}
	n.keys = insert(n.keys, i+1, right.keys[0])
	n.children = insert(n.children, i+1, right)
	return n, t.split(n)
}

// split moves the second half of a node that is too wide into a new one, which it
// returns.
func (t *blockTree) split(n *node) (right *node) {
	defer n.noteHeads()
	if len(n.keys) <= nodeWidth {
		return nil
	}
	half := len(n.keys) / 2
	right = &node{owner: t.owner}
	right.keys, n.keys = cut(n.keys, half)
	if n.children != nil {
		right.children, n.children = cut(n.children, half)
	} else {
		right.blocks, n.blocks = cut(n.blocks, half)
	}
	right.noteHeads()
	return right
}

// insert is slices.Insert, but it grows the slice by a few elements only. slices.Insert
// would double it, and half of it would stay empty: new blocks are rare.
func insert[T any](s []T, at int, v T) []T {
	if len(s) == cap(s) {
		s = append(make([]T, 0, len(s)+nodeWidth/16), s...)
	}
	return slices.Insert(s, at, v)
}

// remove removes one element, and frees memory if the slice has become much shorter.
func remove[T any](s []T, at int) []T {
	s = slices.Delete(s, at, at+1)
	if len(s) < cap(s)/2 {
		s = slices.Clone(s)
	}
	return s
}

// cut divides s into two slices that share no memory.
func cut[T any](s []T, at int) (second, first []T) {
	return slices.Clone(s[at:]), slices.Clone(s[:at])
}

// remove removes the block under key, which must exist and not be "". A node is removed
// when it is empty; nodes are not balanced again.
func (t *blockTree) remove(key string) { t.root = t.removeIn(t.root, key) }

func (t *blockTree) removeIn(n *node, key string) *node {
	n = t.own(n)
	defer n.noteHeads()
	i := n.index(key)
	if n.children == nil {
		n.keys, n.blocks = remove(n.keys, i), remove(n.blocks, i)
		return n
	}
	child := t.removeIn(n.children[i], key)
	if len(child.keys) == 0 {
		n.keys, n.children = remove(n.keys, i), remove(n.children, i)
		return n
	}
	n.keys[i], n.children[i] = child.keys[0], child
	return n
}
