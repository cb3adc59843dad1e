package once

import "github.com/tidwall/btree"

// The table keeps its sessions in B-trees, because they can be copied in constant time.
//
// The trees are behind interfaces, and their constructors are not inlined. Otherwise Go compiles
// all methods of package btree again in each package that can see a Table: 136 kB of code, and
// more than a second each time.

// byID has sessions in the order of their ids.
type byID interface {
	Get(id string) (held, bool)
	Set(id string, s held) (held, bool)
	Load(id string, s held) (held, bool) // Set, and fast if the id is the last
	Delete(id string) (held, bool)
	Max() (string, held, bool)
	Scan(func(id string, s held) bool)
	Len() int
	clone() byID
}

// held has one of its two fields. An interface for both would need another object for each packed
// session, and a collection would take three times as long.
type held struct {
	session interface{ places() int } // a *Session without its type parameter, so that byID need not be generic
	packed  packed
}

type idTree struct{ *btree.Map[string, held] }

//go:noinline
func newByID() byID { return idTree{new(btree.Map[string, held])} }

func (t idTree) clone() byID { return idTree{t.IsoCopy()} }

// byUse has the ids of sessions in the order of their last use, to within placeMillis.
type byUse interface {
	Set(use) (use, bool)
	Load(use) (use, bool) // Set, and fast if the use is the last
	Delete(use) (use, bool)
	GetAt(position int) (use, bool)
	Len() int
	clone() byUse
}

type useTree struct{ *btree.BTreeG[use] }

//go:noinline
func newByUse() byUse {
	return useTree{btree.NewBTreeGOptions(use.before, btree.Options{NoLocks: true})}
}

func (t useTree) clone() byUse { return useTree{t.IsoCopy()} }
