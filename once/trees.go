package once

import "github.com/google/btree"

// The table keeps its sessions in B-trees, because they can be copied in constant time. A tree must let go
// of every item that it replaces or deletes. Otherwise dropped results stay in memory, where no limit counts
// them. That rules out github.com/tidwall/btree 1.8, in which the two halves of a split node share an array,
// so that each half keeps the other's old items alive.
//
// github.com/google/btree is archived, so it gets no more fixes. If a bug appears, switch to the fork that
// Kubernetes maintains, k8s.io/utils/third_party/forked/golang/btree (github.com/kubernetes/utils/pull/336).
//
// The trees are behind interfaces, and their constructors are not inlined. Otherwise Go compiles
// all methods of package btree again in each package that can see a Table.

// degree is half the number of children that a node can have.
const degree = 32

// byID has sessions in the order of their ids.
type byID interface {
	Get(id string) (held, bool)
	Set(id string, s held)
	Delete(id string) (held, bool)
	Scan(func(id string, s held) bool)
	Len() int
	lastID() string // "" if the tree is empty
	clone() byID
}

// held has one of its two fields. An interface for both would need another object for each packed
// session, and a collection would take three times as long.
type held struct {
	session interface{ places() int } // a *Session without its type parameter, so that byID need not be generic
	packed  packed
}

type idItem struct {
	id   string
	held held
}

type idTree struct{ tree *btree.BTreeG[idItem] }

//go:noinline
func newByID() byID {
	return idTree{btree.NewG(degree, func(a, b idItem) bool { return a.id < b.id })}
}

func (t idTree) Get(id string) (held, bool) {
	item, found := t.tree.Get(idItem{id: id})
	return item.held, found
}

func (t idTree) Set(id string, s held) { t.tree.ReplaceOrInsert(idItem{id, s}) }

func (t idTree) Delete(id string) (held, bool) {
	item, found := t.tree.Delete(idItem{id: id})
	return item.held, found
}

func (t idTree) Scan(f func(id string, s held) bool) {
	t.tree.Ascend(func(item idItem) bool { return f(item.id, item.held) })
}

func (t idTree) Len() int { return t.tree.Len() }

func (t idTree) lastID() string {
	item, _ := t.tree.Max()
	return item.id
}

func (t idTree) clone() byID { return idTree{t.tree.Clone()} }

// byUse has the ids of sessions in the order of their last use, to within placeMillis.
type byUse interface {
	Set(use)
	Delete(use)
	Len() int
	firstExcept(id string) (use, bool)
	clone() byUse
}

type useTree struct{ tree *btree.BTreeG[use] }

//go:noinline
func newByUse() byUse { return useTree{btree.NewG(degree, use.before)} }

func (t useTree) Set(u use) { t.tree.ReplaceOrInsert(u) }

func (t useTree) Delete(u use) { t.tree.Delete(u) }

func (t useTree) Len() int { return t.tree.Len() }

// firstExcept returns the earliest use by a client with a different id.
func (t useTree) firstExcept(id string) (first use, found bool) {
	t.tree.Ascend(func(u use) bool {
		if u.id != id {
			first, found = u, true
		}
		return !found
	})
	return first, found
}

func (t useTree) clone() byUse { return useTree{t.tree.Clone()} }
