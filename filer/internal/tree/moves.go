package tree

import (
	"context"
	"errors"
	"sync"

	"weed/filer/store"
)

// moves reports to a walk of the tree which records were moved meanwhile, because the walk may have missed them.
type moves struct {
	// place is locked for reading while a record is moved, and for writing while the number of moves is read.
	place sync.RWMutex
	watch *MoveWatch // guarded by place; nil if no walk is watching
}

// maxMoved bounds the paths of one walk.
const maxMoved = 100_000

// MoveWatch collects the moves that happen during one walk.
type MoveWatch struct {
	begun uint64 // the value of store.Moves when the watch began

	mu      sync.Mutex
	renames uint64 // renames through this filer since then, including renames with an unknown outcome
	paths   []store.Path
	lost    bool // there were more than maxMoved paths
}

func (w *MoveWatch) note(path store.Path, rename bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if rename {
		w.renames++
	}
	if len(w.paths) < maxMoved {
		w.paths = append(w.paths, path)
	} else {
		w.lost = true
	}
}

// relocate runs do, which brings existing records to a new path: a rename, or a load of entries. The current watch is notified, unless do has
// certainly failed.
func (t *Tree) relocate(to store.Path, rename bool, do func() error) error {
	t.moves.place.RLock()
	defer t.moves.place.RUnlock()
	err := do()
	sure := IsConflict(err) || IsNotFound(err) || errors.Is(err, store.ErrNoParent) || errors.Is(err, store.ErrNotDirectory) ||
		errors.Is(err, store.ErrIsDirectory) || errors.Is(err, store.ErrIntoItself)
	if w := t.moves.watch; w != nil && !sure {
		w.note(to, rename)
	}
	return err
}

// WatchMoves starts to record moves. Only one watch may be active at a time.
func (t *Tree) WatchMoves(ctx context.Context) (*MoveWatch, error) {
	t.moves.place.Lock()
	defer t.moves.place.Unlock()
	n, err := t.store.Moves(ctx)
	if err != nil {
		return nil, err
	}
	t.moves.watch = &MoveWatch{begun: n}
	return t.moves.watch, nil
}

// UnwatchMoves ends the watch that WatchMoves started.
func (t *Tree) UnwatchMoves() {
	t.moves.place.Lock()
	defer t.moves.place.Unlock()
	t.moves.watch = nil
}

// TakeMoved returns the paths that records were moved to since the last call. unknown is true if the list is incomplete: other filers have moved
// records, or there were too many moves.
func (t *Tree) TakeMoved(ctx context.Context, w *MoveWatch) (paths []store.Path, unknown bool, err error) {
	t.moves.place.Lock()
	defer t.moves.place.Unlock()
	n, err := t.store.Moves(ctx)
	if err != nil {
		return nil, false, err
	}
	paths, w.paths = w.paths, nil
	return paths, w.lost || n-w.begun > w.renames, nil
}
