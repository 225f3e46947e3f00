package httpapi

import (
	"crypto/rand"
	"slices"
	"sync"

	"weed/master/state"
)

// maxKeyChanges is enough for the changes of some seconds. A client that has missed more gets all records.
const maxKeyChanges = 2048

// keyHistory remembers which S3 records differ between the revisions that this master has sent. The zero value is empty.
type keyHistory struct {
	mu      sync.Mutex
	name    string // see wire.S3KeysUpdate.History
	last    *state.S3Keys
	oldest  uint64 // all changes after this revision are known
	changes []keyChange
}

type keyChange struct {
	revision  uint64
	accessKey string
}

// since returns the current records, and the names of the records that have changed after a revision. complete is false if it does not know them all.
func (h *keyHistory) since(current func() *state.S3Keys, revision uint64) (now *state.S3Keys, name string, changed []string, complete bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch now = current(); { // under the mutex, so that the revisions arrive in order
	case now == h.last:
	case h.last == nil || now.Revision <= h.last.Revision:
		h.name, h.oldest, h.changes = rand.Text(), now.Revision, nil
	default:
		h.compare(h.last.Keys, now.Keys, now.Revision)
	}
	if h.last = now; revision < h.oldest || revision > now.Revision {
		return now, h.name, nil, false
	}
	for i := len(h.changes) - 1; i >= 0 && h.changes[i].revision > revision; i-- {
		changed = append(changed, h.changes[i].accessKey)
	}
	slices.Sort(changed)
	return now, h.name, slices.Compact(changed), true
}

// compare notes the differences of two ordered lists. A record never changes, so equal pointers are equal records.
func (h *keyHistory) compare(old, next []*state.S3Key, revision uint64) {
	for len(old)+len(next) > 0 {
		switch {
		case len(old) > 0 && len(next) > 0 && old[0] == next[0]:
			old, next = old[1:], next[1:]
		case len(next) == 0 || len(old) > 0 && old[0].AccessKey < next[0].AccessKey:
			h.changes, old = append(h.changes, keyChange{revision, old[0].AccessKey}), old[1:]
		default:
			h.changes, next = append(h.changes, keyChange{revision, next[0].AccessKey}), next[1:]
		}
	}
	if excess := len(h.changes) - maxKeyChanges; excess > 0 {
		h.oldest, h.changes = h.changes[excess-1].revision, h.changes[excess:]
	}
}
