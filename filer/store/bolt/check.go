package bolt

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"weed/filer/store"
)

const (
	// startCheckTime is how long Open checks pages. The rest of a larger file is checked when it is walked or written.
	startCheckTime = time.Second
	// checkStep is how many keys Check reads from one snapshot. bbolt can't map a longer file while a snapshot is open.
	checkStep = 10_000
)

// damaged returns the error for damage, and remembers the first one. From then on the store takes no changes.
func (f *file) damaged(what string) error {
	err := fmt.Errorf("%w: %s: %s", store.ErrDamaged, f.path, what)
	f.damage.CompareAndSwap(nil, &err)
	return err
}

// knownDamage returns the first damage that was found, or nil.
func (f *file) knownDamage() error {
	if err := f.damage.Load(); err != nil {
		return *err
	}
	return nil
}

// guard runs do, which reads the file's mapping or parses its values. Damage makes such code panic or fault.
func (f *file) guard(do func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if reason := recover(); reason != nil {
			err = f.damaged(fmt.Sprintf("a page or a row can't be read (%v)", reason))
		}
	}()
	return do()
}

// inspect lets do read a snapshot of the file, without the changes that are only in the logs.
func (f *file) inspect(do func(*snapshot) error) error {
	s, err := f.borrow()
	if err != nil {
		return err
	}
	defer f.giveBack(s)
	return f.guard(func() error { return do(s) })
}

// checkPages reads all pages until ctx ends, and checks that each is either in use or free. Nothing may write meanwhile.
func (s *snapshot) checkPages(ctx context.Context) error {
	pages := s.pages()
	used := map[uint64]bool{0: true, 1: true}
	note := func(p *treePage) {
		for i := range uint64(len(p.data)) / pages.size {
			used[p.id+i] = true
		}
	}
	tables, err := s.tables()
	if err != nil {
		return err
	}
	note(&tables.path[0].treePage)
	tables.visit = note
	for tables.seek(""); tables.key != nil; tables.next() {
		root, err := pages.bucketRoot(tables.key, tables.value)
		if err != nil {
			return err
		}
		note(root)
		c := newTreeCursor(pages, root)
		c.visit = note
		for c.seek(""); c.key != nil && ctx.Err() == nil; {
			c.next()
		}
		if err := cmp.Or(c.err, ctx.Err()); err != nil {
			return err
		}
	}
	if tables.err != nil {
		return tables.err
	}
	for id := uint64(0); id < pages.count; id++ {
		info, err := s.tx.Page(int(id))
		switch {
		case err != nil:
			return err
		case info.Type == "freelist" && !used[id]:
			for range info.OverflowCount {
				if id++; used[id] || id >= pages.count {
					return pages.damaged(uint64(info.ID), "has a wrong header")
				}
			}
		case used[id] == (info.Type == "free"):
			// A reference may lead to a sound page that is the wrong one. No walk would notice, so none is trusted.
			s.db.misplaced = pages.damaged(id, "is both in use and free, or neither")
			return s.db.misplaced
		}
	}
	return nil
}

// checkRow checks that a key can belong to its bucket. That finds a flipped key which is still in order, as the first and the
// last key often are.
func (s *snapshot) checkRow(b bucket, key, value []byte) error {
	ok := true
	switch b {
	case treeBucket:
		ok = s.isOwned(key, value) && !bytes.ContainsAny(key[8:], "/\x00") && binary.BigEndian.Uint64(key) != s.db.orphan.Load()
	case s3Rows:
		if ok = s.isOwned(key, value) && store.Set(key[8]) >= store.Objects && store.Set(key[8]) <= store.Parts; ok {
			var err error
			if ok, err = s.hasBucket(binary.BigEndian.Uint64(key)); err != nil {
				return err
			}
		}
	case removedBucket, dropsBucket, s3Removed:
		ok = len(key) == 8
	}
	if !ok {
		return s.stray(b, key)
	}
	return nil
}

func (s *snapshot) stray(b bucket, key []byte) error {
	return s.db.damaged(fmt.Sprintf("key %.80q does not belong in table %s", key, bucketNames[b]))
}

// isOwned reports whether a key can begin with the id of a directory or an S3 bucket. Ids and versions come from one sequence, and
// a row is younger than its owner.
func (s *snapshot) isOwned(key, value []byte) bool {
	if len(key) <= 8 || len(value) < headLen {
		return false
	}
	id, version := binary.BigEndian.Uint64(key), binary.BigEndian.Uint64(value)
	return id >= rootID && id < version && version <= s.sequence(treeBucket)
}

// hasBucket reports whether an S3 bucket of this id exists, or still has rows to sweep.
func (s *snapshot) hasBucket(id uint64) (bool, error) {
	if s.bucketIDs == nil {
		ids := make(map[uint64]bool)
		live, removed := s.walk(s3Buckets), s.walk(s3Removed)
		for live.seek(""); live.key != nil; live.next() {
			ids[parseS3Bucket(live.value).id] = true
		}
		for removed.seek(""); removed.key != nil; removed.next() {
			from, _ := decodeRun(removed.value)
			ids[binary.BigEndian.Uint64([]byte(from))] = true
		}
		if err := cmp.Or(live.err, removed.err); err != nil {
			return false, err
		}
		s.bucketIDs = ids
	}
	return s.bucketIDs[id], nil
}

// checkPaths checks the pages that a flush is about to rewrite. bbolt would turn a damaged page into a sound one that lacks keys.
func (s *snapshot) checkPaths(g *generation) error {
	for b := range g.tables {
		if g.tables[b].heads[0] == nil {
			continue
		}
		c := s.walk(bucket(b))
		for n := g.tables[b].heads[0]; n != nil && c.err == nil; n = n.next {
			c.seek(n.key)
		}
		if c.err != nil {
			return c.err
		}
	}
	return nil
}

// Check implements store.Checker.
func (s *Store) Check(ctx context.Context) error {
	select {
	case s.checking <- struct{}{}:
		defer func() { <-s.checking }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := s.db.knownDamage(); err != nil {
		return err
	}
	err := s.checkTree(ctx)
	for b := treeBucket + 1; b < buckets && err == nil; b++ {
		err = s.checkBucket(ctx, b, func(_, _ []byte) {})
	}
	return closedOr(err)
}

// Damage returns the first damage that the store has found in its file, or nil.
func (s *Store) Damage() error { return s.db.knownDamage() }

// checkAtStart checks as much as it can in a short time. The file remembers damage, and what is sound is still served.
func (s *Store) checkAtStart() error {
	ctx, cancel := context.WithTimeout(context.Background(), startCheckTime)
	defer cancel()
	err := s.db.inspect(func(snap *snapshot) error { return snap.checkPages(ctx) })
	if err == nil {
		err = s.checkTree(ctx)
	}
	if errors.Is(err, store.ErrDamaged) || errors.Is(err, context.DeadlineExceeded) {
		return nil
	}
	return err
}

func (s *Store) checkTree(ctx context.Context) error {
	var dirs directories
	if err := s.db.inspect(dirs.begin); err != nil {
		return err
	}
	if err := s.checkBucket(ctx, treeBucket, dirs.note); err != nil {
		return err
	}
	return s.db.inspect(dirs.findOrphan)
}

func (s *Store) checkBucket(ctx context.Context, b bucket, visit func(key, value []byte)) (err error) {
	for from, more := "", true; more && err == nil; err = cmp.Or(err, ctx.Err()) {
		err = s.db.inspect(func(snap *snapshot) error {
			c := snap.walk(b)
			c.seek(from)
			for n := 0; c.key != nil && n < checkStep; n++ {
				if err := snap.checkRow(b, c.key, c.value); err != nil {
					return err
				}
				visit(c.key, c.value)
				c.next()
			}
			from, more = string(c.key), c.key != nil
			return c.err
		})
	}
	return err
}

// directories finds rows of the tree that are in no directory. No walk from the root meets such a row.
type directories struct {
	lastID  uint64   // when the check began
	moves   string   // the number of renames then
	ids     []uint64 // of the directories that have a row
	parents []uint64 // of the directories that hold rows, ascending
}

func (d *directories) begin(s *snapshot) error {
	moves, err := s.find(settingsBucket, []byte(movesName))
	d.ids, d.lastID, d.moves = []uint64{rootID}, s.sequence(treeBucket), string(moves)
	return err
}

func (d *directories) note(key, value []byte) {
	if r := parseRow(value); r.dir {
		d.ids = append(d.ids, r.id)
	}
	if id := binary.BigEndian.Uint64(key); id <= d.lastID && (len(d.parents) == 0 || d.parents[len(d.parents)-1] != id) {
		d.parents = append(d.parents, id)
	}
}

func (d *directories) findOrphan(s *snapshot) error {
	// The check has read several snapshots. It may have missed the row of a directory that was renamed meanwhile.
	if moves, err := s.find(settingsBucket, []byte(movesName)); err != nil || string(moves) != d.moves {
		return err
	}
	slices.Sort(d.ids)
	rows, removed := s.walk(treeBucket), s.walk(removedBucket)
	for _, id := range d.parents {
		if _, ok := slices.BinarySearch(d.ids, id); ok {
			continue
		}
		prefix := key64(id)
		rows.seek(string(prefix))
		removed.seek(string(prefix))
		if err := cmp.Or(rows.err, removed.err); err != nil {
			return err
		}
		if bytes.HasPrefix(rows.key, prefix) && !bytes.Equal(removed.key, prefix) {
			s.db.orphan.Store(id) // the listing that has lost this row is next to it, and fails from now on
			return s.stray(treeBucket, rows.key)
		}
	}
	return nil
}
