package store

import (
	"slices"
	"strings"
)

// You can skip this file. It only saves time. A block has little unused capacity, so if new keys come in
// their order, nearly each of them would make the block move. One block can therefore have its full capacity.

// makeRoomy gives the block at p its full capacity, and takes that from the previous such block.
func (t *items) makeRoomy(p *place) {
	if at := t.blocks.find(t.roomy); at != p.at && at.block().wastes(len(at.block().packed)) {
		t.blocks.replace(at, block{slices.Clone(at.block().packed), t.blocks.owner}) // moves no block, so p stays valid
	}
	t.roomy = strings.Clone(p.key)
	p.block = block{append(make(packed, 0, blockBytes), p.block.packed...), t.blocks.owner}
}
