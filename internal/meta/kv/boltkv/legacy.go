package boltkv

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/bbolt"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

// Files of formats 1 to 4 have no checksums. They are served unchanged while they can't be migrated. Damage in them can only be found from the
// meaning of their rows, so this source file knows the rows of those formats.
const (
	legacyTree = 2 // the same as 1, with logs
	legacyS3   = 4 // the same as 2, with S3 buckets. In 3 the bodies of rows are under the rows' keys

	legacyDone, legacySalt = "done", "salt" // keys of the table meta

	legacyRoot  = 1 // the id of the root directory
	legacyMoves = "\x00moves"
)

// completeLegacy turns format 1 into 2, and 3 into 4.
func completeLegacy(tx *bbolt.Tx, found, salt uint64) error {
	meta, tree := tx.Bucket([]byte(metaName)), tx.Bucket([]byte(kv.Tree.String()))
	raised := uint64(legacyTree)
	if found > legacyTree {
		raised = legacyS3
	}
	err := errors.Join(meta.Put(formatKey, key64(raised)), tree.SetSequence(max(tree.Sequence(), legacyRoot)))
	if meta.Get([]byte(legacySalt)) == nil {
		err = errors.Join(err, meta.Put([]byte(legacySalt), key64(salt)))
	}
	return err
}

func putLegacyHeader(tx *bbolt.Tx, p kv.Point) error {
	return errors.Join(tx.Bucket([]byte(kv.Tree.String())).SetSequence(p.LastID), tx.Bucket([]byte(kv.Drops.String())).SetSequence(p.LastID),
		tx.Bucket([]byte(metaName)).Put([]byte(legacyDone), key64(p.Position)))
}

// allowBuckets raises format 2 to 4 before the first S3 bucket is logged. Releases without buckets refuse the file from then on, because they would
// count the chunks of objects as leaked.
func (f *file) allowBuckets() error {
	var found uint64
	if err := f.inspect(func(s *snapshot) error { found = s.format; return nil }); err != nil || found != legacyTree {
		return err
	}
	return f.Update(func(tx *bbolt.Tx) error { return tx.Bucket([]byte(metaName)).Put(formatKey, key64(legacyS3)) })
}

// legacyDirectory returns the directory id in a row of the tree, or 0 for a file.
func legacyDirectory(value []byte) uint64 {
	if len(value) < 17 || value[8] != 1 {
		return 0
	}
	return binary.BigEndian.Uint64(value[9:])
}

// checkLegacyRow checks that a key can belong to its table. That finds a flipped key which is still in order, as the first and the
// last key often are.
func (s *snapshot) checkLegacyRow(t kv.Table, key, value []byte) (err error) {
	ok := s.isPlausible(t, key, value)
	if ok && t == kv.Tree {
		ok = binary.BigEndian.Uint64(key) != s.db.orphan.Load()
	} else if ok && t == kv.Rows {
		ok, err = s.hasBucket(binary.BigEndian.Uint64(key))
	}
	if !ok && err == nil {
		err = s.misfit(t, key)
	}
	return err
}

func (s *snapshot) misfit(t kv.Table, key []byte) error {
	return s.db.damaged(fmt.Sprintf("key %.80q does not belong in table %s", key, t))
}

// isPlausible is the part of checkLegacyRow that needs no other row.
func (l *layout) isPlausible(t kv.Table, key, value []byte) bool {
	switch {
	case t == kv.Tree:
		return l.isOwned(key, value) && !bytes.ContainsAny(key[8:], "/\x00")
	case t == kv.Rows:
		return l.isOwned(key, value) && store.Set(key[8]) >= store.Objects && store.Set(key[8]) <= store.Parts
	}
	return !t.IsQueue() || len(key) == 8
}

// isOwned reports whether a key can begin with the id of a directory or an S3 bucket. Ids and versions come from one sequence, and
// a row is younger than its owner.
func (l *layout) isOwned(key, value []byte) bool {
	if len(key) <= 8 || len(value) <= 8 {
		return false
	}
	id, version := binary.BigEndian.Uint64(key), binary.BigEndian.Uint64(value)
	return id >= legacyRoot && id < version && version <= l.LastID
}

// hasBucket reports whether an S3 bucket with this id exists, or still has rows to sweep.
func (s *snapshot) hasBucket(id uint64) (bool, error) {
	if s.bucketIDs == nil {
		ids := make(map[uint64]bool)
		for t, offset := range map[kv.Table]int{kv.Buckets: 8, kv.RemovedRows: 2} {
			c := s.walk(t, s.pages.forScrub())
			for c.seek(""); c.key != nil; c.next() {
				ids[binary.BigEndian.Uint64(c.value()[offset:])] = true
			}
			if c.err != nil {
				return false, c.err
			}
		}
		s.bucketIDs = ids
	}
	return s.bucketIDs[id], nil
}

// directories finds rows of the tree that are in no directory. No walk from the root meets such a row.
type directories struct {
	lastID  uint64   // when the check began
	moves   string   // the number of renames then
	ids     []uint64 // of the directories that have a row
	parents []uint64 // of the directories that hold rows, ascending
}

func (d *directories) begin(s *snapshot) error {
	moves, err := s.get(kv.Settings, legacyMoves)
	d.ids, d.lastID, d.moves = []uint64{legacyRoot}, s.LastID, string(moves)
	return err
}

func (d *directories) note(key, value []byte) {
	if id := legacyDirectory(value); id != 0 {
		d.ids = append(d.ids, id)
	}
	if id := binary.BigEndian.Uint64(key); id <= d.lastID && (len(d.parents) == 0 || d.parents[len(d.parents)-1] != id) {
		d.parents = append(d.parents, id)
	}
}

func (d *directories) findOrphan(s *snapshot) error {
	// The check has read several snapshots. It may have missed the row of a directory that was renamed meanwhile.
	if moves, err := s.get(kv.Settings, legacyMoves); err != nil || string(moves) != d.moves {
		return err
	}
	slices.Sort(d.ids)
	rows := s.take(kv.Tree)
	for _, id := range d.parents {
		if _, ok := slices.BinarySearch(d.ids, id); ok {
			continue
		}
		prefix := key64(id)
		rows.seek(string(prefix))
		removed, err := s.get(kv.RemovedDirs, string(prefix))
		if err := cmp.Or(rows.err, err); err != nil {
			return err
		}
		if bytes.HasPrefix(rows.key, prefix) && removed == nil {
			s.db.orphan.Store(id) // the listing that has lost this row is next to it, and fails from now on
			return s.misfit(kv.Tree, rows.key)
		}
	}
	return nil
}
