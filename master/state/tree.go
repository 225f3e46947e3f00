package state

import (
	"cmp"

	"github.com/tidwall/btree"

	"weed/internal/blob"
)

// tree is an ordered map that can be frozen at no cost. A copy of the struct stays as it is if all later changes of the original
// have a higher edit number. Both then share the nodes that have not changed. The zero value is empty.
type tree[K cmp.Ordered, V any] struct {
	edit    uint64 // under which entries may be changed in place
	entries btree.Map[K, V]
}

// idSet is a set of volume ids in ascending order.
type idSet = tree[blob.VolumeID, struct{}]

func (t *tree[K, V]) len() int { return t.entries.Len() }

func (t *tree[K, V]) get(key K) (value V, ok bool) { return t.entries.Get(key) }

// last returns the highest key, or the zero value for an empty tree.
func (t *tree[K, V]) last() K {
	key, _, _ := t.entries.Max()
	return key
}

// each calls yield for the entries in ascending order until it returns false. The tree must not be changed meanwhile.
func (t *tree[K, V]) each(yield func(K, V) bool) { t.entries.Scan(yield) }

func (t *tree[K, V]) set(edit uint64, key K, value V) { t.own(edit).Set(key, value) }

func (t *tree[K, V]) delete(edit uint64, key K) { t.own(edit).Delete(key) }

// own returns the entries for a change. After Copy, the map copies each shared node before it changes that node.
func (t *tree[K, V]) own(edit uint64) *btree.Map[K, V] {
	if t.edit != edit {
		t.edit, t.entries = edit, *t.entries.Copy()
	}
	return &t.entries
}
