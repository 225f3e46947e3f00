package bolt

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/bbolt"

	"weed/filer/store"
	"weed/internal/reserve"
)

// prepare checks the file and completes a new or older one. It returns the number of the last transaction that is in the file, and
// the salt of the logs. A complete file is not written to, so it opens on a full disk.
func (s *Store) prepare() (done, salt uint64, err error) {
	var meta map[string]uint64
	err = s.db.inspect(func(snap *snapshot) (err error) { meta, err = snap.readMeta(); return err })
	if err != nil {
		return 0, 0, err
	}
	if found := meta[string(formatKey)]; found == format || found == formatS3 {
		s.raised = found == formatS3
		return meta[string(doneKey)], meta[string(saltKey)], s.checkAtStart()
	}
	if err = s.db.Update(func(tx *bbolt.Tx) (err error) { done, salt, err = prepare(tx); return err }); err != nil {
		return 0, 0, fmt.Errorf("prepare %s: %w", s.db.path, err)
	}
	return done, salt, s.checkAtStart()
}

// readMeta returns the numbers of the bucket meta, or nil if the file lacks a bucket or the salt. An unknown name is damage: the
// store would take what had that name for missing, and start it empty.
func (s *snapshot) readMeta() (map[string]uint64, error) {
	meta := make(map[string]uint64)
	var unknown []byte
	tables, err := s.tables()
	if err != nil {
		return nil, err
	}
	found := 0
	for tables.seek(""); tables.key != nil; tables.next() {
		if slices.ContainsFunc(bucketNames[:], func(name []byte) bool { return bytes.Equal(name, tables.key) }) {
			found++
			continue
		}
		if !bytes.Equal(tables.key, metaBucket) {
			unknown = bytes.Clone(tables.key)
			continue
		}
		root, err := s.root(metaBucket)
		if err != nil {
			return nil, err
		}
		c := newTreeCursor(s.pages(), root)
		for c.seek(""); c.key != nil; c.next() {
			if len(c.value) == 8 && (bytes.Equal(c.key, formatKey) || bytes.Equal(c.key, doneKey) || bytes.Equal(c.key, saltKey)) {
				meta[string(c.key)] = binary.BigEndian.Uint64(c.value)
			} else {
				unknown = bytes.Clone(c.key)
			}
		}
		if c.err != nil {
			return nil, c.err
		}
	}
	_, salted := meta[string(saltKey)]
	switch {
	case tables.err != nil:
		return nil, tables.err
	case meta[string(formatKey)] > formatS3: // it may have other names, and is refused for its format
	case unknown != nil:
		return nil, s.db.damaged(fmt.Sprintf("it has the unknown name %.40q", unknown))
	case found < buckets || !salted:
		return nil, nil
	}
	return meta, nil
}

// prepare makes what a file needs. It returns the number of the last transaction that is in the file, and the salt of
// the logs.
func prepare(tx *bbolt.Tx) (done, salt uint64, err error) {
	if err := checkFormat(tx); err != nil {
		return 0, 0, err
	}
	for _, name := range bucketNames {
		if _, err := tx.CreateBucketIfNotExists(name); err != nil {
			return 0, 0, err
		}
	}
	if tree := tx.Bucket(bucketNames[treeBucket]); tree.Sequence() < rootID {
		if err := tree.SetSequence(rootID); err != nil {
			return 0, 0, err
		}
	}
	meta := tx.Bucket(metaBucket)
	if b := meta.Get(doneKey); len(b) == 8 {
		done = binary.BigEndian.Uint64(b)
	}
	b := meta.Get(saltKey)
	if len(b) != 8 {
		b = make([]byte, 8)
		_, _ = rand.Read(b) // never fails
		if err := meta.Put(saltKey, b); err != nil {
			return 0, 0, err
		}
	}
	return done, binary.BigEndian.Uint64(b), nil
}

// recover puts what the logs hold into the file, whose last transaction is number done.
func (s *Store) recover(done, salt uint64) (err error) {
	if s.journal, err = openJournal(s.cfg.disk, s.dir); err != nil {
		return err
	}
	s.journal.salt = salt
	s.active, err = s.journal.replay(done)
	if err == nil && s.active.last == done {
		err = s.db.inspect(func(snap *snapshot) error {
			s.active.ids, s.active.drops = snap.sequence(treeBucket), snap.sequence(dropsBucket)
			return nil
		})
	} else if err == nil {
		// A full or damaged file does not take the changes. They stay in the logs and in memory, where reads find them.
		if err = s.drain(); reserve.IsNoSpace(err) || errors.Is(err, store.ErrDamaged) {
			err = nil
		}
	}
	if err != nil {
		return errors.Join(err, s.journal.close())
	}
	return nil
}

// checkFormat refuses a file of a later layout and marks one that is new or older.
func checkFormat(tx *bbolt.Tx) error {
	meta, err := tx.CreateBucketIfNotExists(metaBucket)
	if err != nil {
		return err
	}
	b := meta.Get(formatKey)
	switch {
	case b == nil:
	case len(b) != 8:
		return fmt.Errorf("its format is marked with %x, which is no number", b)
	case binary.BigEndian.Uint64(b) == format, binary.BigEndian.Uint64(b) == formatS3:
		return nil
	case binary.BigEndian.Uint64(b) == 3:
		return meta.Put(formatKey, key64(formatS3))
	case binary.BigEndian.Uint64(b) != 1:
		return fmt.Errorf("its format is %d, this version of weed knows 1 to %d only", binary.BigEndian.Uint64(b), formatS3)
	}
	return meta.Put(formatKey, key64(format))
}
