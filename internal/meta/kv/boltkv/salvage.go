package boltkv

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/bbolt"

	"weed/internal/disk/vfs"
	"weed/internal/meta/badsector"
	"weed/internal/meta/kv"
)

// Report is what Salvage has found.
type Report struct {
	Rows      int  // intact rows in the file
	Checksums bool // false for a file of an older release, in which most damage to values can't be found
	Damaged   bool
}

// salvage reads a stopped store that may be damaged anywhere. It relies on bbolt only for the lock and the meta page.
type salvage struct {
	Report
	*layout
	ctx    context.Context
	free   []bool // by page; nil if the file has no readable list of free pages
	report func(damage string)
	keep   func(kv.Write) error
}

// Salvage checks the store in dir, and passes each finding to report. No process may be using the store, and Salvage does not change it. If to is not
// empty, Salvage writes all intact rows into a new, compact store in that directory, which must be empty.
func Salvage(ctx context.Context, dir, to string, report func(damage string)) (_ Report, err error) {
	f, err := openBoltOr(filepath.Join(dir, FileName), bbolt.Options{ReadOnly: true}, copyMetaPages)
	if err != nil {
		return Report{}, err
	}
	defer f.raw.Close() //nolint:errcheck // bbolt has closed it, unless it got a copy
	defer func() { err = errors.Join(err, f.Close()) }()
	s := &salvage{ctx: ctx, keep: func(kv.Write) error { return nil }}
	s.report = func(damage string) { s.Damaged = true; report(damage) }
	err = f.View(func(tx *bbolt.Tx) error {
		if err := f.guard(func() error { return s.readLayout(f, tx) }); err != nil {
			return err
		}
		logged, err := s.readLogs(dir)
		if err != nil {
			return err
		}
		if to == "" {
			return s.readTables(tx)
		}
		return s.saveTo(to, tx, logged)
	})
	return s.Report, err
}

// copyMetaPages returns a temporary file with the meta pages, and with zeros for a bad sector. bbolt then uses the other page.
func copyMetaPages(f *file) (*os.File, error) {
	pages, _, err := badsector.ReadAround(f.unmapped, 2*int64(os.Getpagesize()))
	if err != nil {
		return nil, err
	}
	temporary, err := os.CreateTemp("", FileName)
	if err != nil {
		return nil, fmt.Errorf("%w: set TMPDIR to a directory that can be written", err)
	}
	_, err = temporary.Write(pages)
	if err = errors.Join(err, os.Remove(temporary.Name())); err != nil {
		return nil, errors.Join(err, temporary.Close())
	}
	return temporary, nil
}

// readLayout is layout.read for a root page of which any part may be damaged.
func (s *salvage) readLayout(f *file, tx *bbolt.Tx) (err error) {
	s.layout, err = f.readLayout(tx)
	s.pages = s.pages.forScrub()
	root := s.pages.readLoosely(rootPage(tx))
	h, copies := findHeader(root.data)
	s.Checksums, f.legacy = copies > 0, copies == 0
	switch {
	case err != nil && (copies == 0 && (s.format == 0 || s.format >= format || !s.whole) || s.format > stripesFormat && !bytes.Contains(root.data, h.encode())):
		return err
	case cmp.Or(err, f.knownDamage()) != nil:
		s.report(cmp.Or(err, f.knownDamage()).Error())
	}
	if s.Checksums {
		s.setHeader(h)
	}
	s.free = s.readFreelist(tx)
	return nil
}

// readFreelist returns the free pages, or nil.
func (s *salvage) readFreelist(tx *bbolt.Tx) (free []bool) {
	const freelistAt, countInList = 48, 0xffff // offset in a meta page; the count that means that the list starts with its length
	_ = s.pages.db.guard(func() error {
		id := native.Uint64(s.pages.readLoosely(uint64(tx.ID() % 2)).data[freelistAt:])
		// A page that can't be read would pass for an empty list, and outdated pages would count.
		if _, err := s.pages.bytes(id, 1); err != nil && id < s.pages.count {
			s.report(err.Error())
			return nil
		}
		list := s.pages.readLoosely(id).data
		count, ids := uint64(native.Uint16(list[10:])), list[pageHeadBytes:]
		if count == countInList {
			count, ids = native.Uint64(ids), ids[8:]
		}
		found := make([]bool, s.pages.count)
		for i := range count {
			found[native.Uint64(ids[8*i:])] = true
		}
		free = found
		return nil
	})
	return free
}

// readLogs returns the commits that are not in the file yet.
func (s *salvage) readLogs(dir string) (*generation, error) {
	g, err := readLogs(dir, s.header)
	if errors.Is(err, errDamaged) {
		s.report(fmt.Sprintf("the logs are damaged: the changes after number %d are lost", g.Position))
		return g, nil
	}
	return g, err
}

// readLogs replays the logs of a stopped store without changing them.
func readLogs(dir string, h header) (*generation, error) {
	var all [logs]*logged
	for i := range all {
		name := filepath.Join(dir, logName(i))
		f, err := vfs.OS.OpenFile(name, os.O_RDONLY, 0)
		if errors.Is(err, os.ErrNotExist) {
			all[i] = &logged{name: name}
			continue
		} else if err != nil {
			return nil, err
		}
		all[i], err = readLog(f, h.salt, h.Position)
		if err = errors.Join(err, f.Close()); err != nil {
			return nil, err
		}
	}
	return replayLogs(all, h.salt, h.Point)
}

func (s *salvage) saveTo(dir string, tx *bbolt.Tx, logged *generation) (err error) {
	if err := makeDir(vfs.OS, dir); err != nil {
		return err
	}
	// A new salt: logs of the old file must not fit the new one.
	h, path := newHeader(), filepath.Join(dir, FileName)
	h.Point = logged.Point
	b := &builder{}
	if b.file, err = openFile(path+partSuffix, config{listed: listedPages}, h); err != nil {
		return err
	}
	defer func() {
		if err = errors.Join(err, b.Close()); err != nil {
			_ = os.Remove(path + partSuffix) // the first error is more useful
		}
	}()
	s.keep = b.add
	if err := s.readTables(tx); err != nil {
		return err
	}
	if err := b.write(); err != nil {
		return err
	}
	b.batch = logged.commit().Writes
	return b.publish(dir, path)
}

func (s *salvage) readTables(tx *bbolt.Tx) error {
	snap := &snapshot{layout: s.layout, db: s.pages.db, tx: tx}
	for t := range kv.Table(kv.Tables) {
		if s.roots[t] == nil && s.errs[t] == nil {
			if !s.Checksums { // early formats have fewer tables
				continue
			}
			s.errs[t] = snap.db.damaged(fmt.Sprintf("table %s is missing", t))
		}
		// The first pass decides whether the tree's references can be trusted.
		damage := s.walkTable(snap, t, func(kv.Write) error { return nil })
		snap.db.misplaced.Store(nil)
		err := s.ctx.Err()
		if err == nil && damage == nil {
			err = s.walkTable(snap, t, s.save)
		} else if err == nil {
			s.report(damage.Error())
			err = s.gather(t, tx)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *salvage) save(w kv.Write) error {
	s.Rows++
	return s.keep(w)
}

// walkTable visits the rows of a table, and fails at any damage.
func (s *salvage) walkTable(snap *snapshot, t kv.Table, visit func(kv.Write) error) error {
	return snap.db.guard(func() error {
		var sum uint64
		c := snap.walk(t, s.pages)
		for c.seek(""); c.key != nil; c.next() {
			value := c.value()
			if err := cmp.Or(c.err, s.ctx.Err()); err != nil {
				return err
			}
			if s.Checksums {
				sum += uint64(rowSumOf(c.treeCursor.value))
			}
			if err := visit(kv.Write{Table: t, Key: string(c.key), Value: value}); err != nil {
				return err
			}
		}
		if c.err == nil && sum != s.tables[t].sum {
			return snap.db.damaged(fmt.Sprintf("table %s has lost rows, or has outdated ones", t))
		}
		return c.err
	})
}

// gather saves the intact rows of a damaged table, leaf by leaf.
func (s *salvage) gather(t kv.Table, tx *bbolt.Tx) error {
	leaves := map[string]*treePage{} // by their first intact key; without their data, unless they are stored in the root page
	note := func(p *treePage) {
		for key := range s.soundRows(t, p) {
			if p.id != 0 {
				p = &treePage{id: p.id}
			}
			leaves[key] = p
			return
		}
	}
	if s.Checksums && s.free != nil {
		// A row proves which table it belongs to. So every page that is not free is searched, and no reference is needed.
		for id := uint64(2); id < s.pages.count && s.ctx.Err() == nil; id++ {
			if !s.free[id] {
				note(s.pages.readLoosely(id))
			}
		}
		for _, p := range s.pages.readLoosely(rootPage(tx)).inlineLeaves() {
			note(p)
		}
	} else if s.roots[t] != nil {
		s.descend(s.roots[t], map[uint64]bool{}, note)
	}
	var sum uint64
	for _, first := range slices.Sorted(maps.Keys(leaves)) {
		p := leaves[first]
		if p.id != 0 {
			p = s.pages.readLoosely(p.id)
		}
		for key, value := range s.soundRows(t, p) {
			if err := cmp.Or(s.ctx.Err(), s.save(kv.Write{Table: t, Key: key, Value: value})); err != nil {
				return err
			}
			sum += uint64(rowSumOf(s.seeds[t].seal([]byte(key), value)))
		}
		s.reportLosses(t, p)
	}
	if s.Checksums && sum == s.tables[t].sum {
		s.report(fmt.Sprintf("all rows of table %s are intact nevertheless", t))
	}
	return s.ctx.Err()
}

// descend passes the leaves below a page to note.
func (s *salvage) descend(p *treePage, seen map[uint64]bool, note func(*treePage)) {
	if seen[p.id] = true; p.leaf {
		note(p)
		return
	}
	for i := range p.count {
		if id := p.child(i); id >= 2 && !seen[id] && (id >= uint64(len(s.free)) || !s.free[id]) {
			s.descend(s.pages.readLoosely(id), seen, note)
		}
	}
}

// sound returns the value of a row, or nil if the row is damaged.
func (s *salvage) sound(t kv.Table, key, stored []byte) []byte {
	switch {
	case key == nil:
		return nil
	case s.Checksums:
		return s.verified(t, key, stored)
	case s.isPlausible(t, key, stored):
		return stored
	}
	return nil
}

// judgedRows yields each row of a leaf, with a nil value if the row is damaged.
func (s *salvage) judgedRows(t kv.Table, p *treePage) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		i, followsSound, seen := 0, false, map[string]bool{}
		for key, stored := range p.looseRows() {
			value := s.sound(t, key, stored)
			// Where rows have one size, a flipped offset can lead to another row with a right checksum. The last offset can lead into
			// another page, which may be outdated.
			if seen[string(key)] || i == p.count-1 && followsSound && !p.isElement(i) {
				value = nil
			}
			if i, followsSound = i+1, value != nil; followsSound {
				seen[string(key)] = true
			}
			if !yield(key, value) {
				return
			}
		}
	}
}

func (s *salvage) soundRows(t kv.Table, p *treePage) func(yield func(string, []byte) bool) {
	return func(yield func(string, []byte) bool) {
		for key, value := range s.judgedRows(t, p) {
			if value != nil && !yield(string(key), value) {
				return
			}
		}
	}
}

func (s *salvage) reportLosses(t kv.Table, p *treePage) {
	for key, value := range s.judgedRows(t, p) {
		if value == nil {
			s.report(fmt.Sprintf("a row of table %s is lost; its key reads %.200q", t, key))
		}
	}
}
