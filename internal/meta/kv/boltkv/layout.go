package boltkv

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"go.etcd.io/bbolt"

	"weed/internal/disk/reserve"
	"weed/internal/meta/kv"
)

const (
	format   = 5 // with checksums
	metaName = "meta"
	// listedPages is the number of free pages (1 GiB) up to which each transaction writes the free list (2 MiB). With the list the file opens at
	// once. Without it bbolt reads all pages, which takes minutes for a large file on a slow disk.
	listedPages = 1 << 18
)

var formatKey = []byte("format")

// layout is what the root page says about one version of the file. The snapshots of that version share it.
type layout struct {
	header
	txid   int
	pages  pageFile
	format uint64 // 0 in a new file
	seeds  [kv.Tables]seed
	roots  [kv.Tables]*treePage
	errs   [kv.Tables]error // why a root is nil
	empty  bool             // there is no table yet
	whole  bool             // the file has all tables and keys that later releases have added
}

func key64(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

func tableOf(name []byte) (kv.Table, bool) {
	for t := range kv.Table(kv.Tables) {
		if t.String() == string(name) {
			return t, true
		}
	}
	return 0, false
}

func (f *file) pagesOf(tx *bbolt.Tx) pageFile {
	return pageFile{db: f, size: f.pageBytes, count: uint64(tx.Size()) / f.pageBytes, mapped: f.mapping.covering(f.raw, tx.Size())}
}

// rootPage returns the page whose entries are the tables.
func rootPage(tx *bbolt.Tx) uint64 { return uint64(tx.Cursor().Bucket().Root()) }

// walkTables returns a cursor over the root bucket.
func (f pageFile) walkTables(tx *bbolt.Tx) *treeCursor {
	root := &treePage{}
	f.flags = 1
	if err := f.read(rootPage(tx), root); err != nil {
		return &treeCursor{broken: err}
	}
	return newTreeCursor(f, root)
}

func (f *file) readLayout(tx *bbolt.Tx) (*layout, error) {
	l := &layout{txid: tx.ID(), pages: f.pagesOf(tx)}
	return l, f.guard(func() error { return l.read(tx) })
}

// read treats an unknown name as damage. Otherwise a table with a damaged name would count as missing, and start empty.
func (l *layout) read(tx *bbolt.Tx) error {
	pages, db := l.pages.forScrub(), l.pages.db
	meta, found, unknown := map[string]uint64{}, 0, ""
	h, copies := header{}, 0
	meant := func(name []byte) []byte { // so that Salvage can go on
		for _, known := range knownNames {
			if differsInOneByte(name, known) {
				unknown = string(name)
				return []byte(known)
			}
		}
		return name
	}
	tables := pages.walkTables(tx)
	for tables.seek(""); tables.key != nil; tables.next() {
		root, err := pages.bucketRoot(tables.key, tables.value)
		switch t, known := tableOf(meant(tables.key)); {
		case known:
			l.roots[t], l.errs[t] = root, err
			l.LastID = max(l.LastID, native.Uint64(tables.value[8:])) // a legacy file has its ids in bbolt's sequences
			found++
		case string(meant(tables.key)) != metaName:
			unknown = string(tables.key)
		case err != nil:
			return err
		default:
			for i := range root.count {
				switch key, value := string(meant(root.key(i))), root.value(i); {
				case len(value) == 8 && (key == string(formatKey) || key == legacyDone || key == legacySalt):
					meta[key] = binary.BigEndian.Uint64(value)
				case key != headerKeys[0] && key != headerKeys[1]:
					unknown = key
				}
			}
			h, copies = findHeader(root.data)
		}
	}
	l.format, l.Position, l.salt = meta[string(formatKey)], meta[legacyDone], meta[legacySalt]
	if copies > 0 {
		l.setHeader(h)
	}
	_, salted := meta[legacySalt]
	l.empty, l.whole = found == 0 && len(meta) == 0, found == kv.Tables && (salted || copies > 0)
	switch {
	case tables.err != nil:
		return tables.err
	case l.format > math.MaxUint8: // no release writes that, and a member has to fetch its copy again
		l.format &= math.MaxUint8 // for Salvage
		return db.damaged("the number of its format is damaged")
	case l.format > stripesFormat:
		return fmt.Errorf("open %s: its format is %d, this version of weed knows 1 to %d only", db.path, l.format, stripesFormat)
	case unknown != "":
		return db.damaged(fmt.Sprintf("it has the unknown name %.40q", unknown))
	case (l.format >= format) != (copies > 0), l.format >= format && !l.whole:
		return db.damaged("its header does not fit its format")
	case copies == 1:
		_ = db.damaged("one of its two headers has a wrong checksum") // the other header is used
	}
	return nil
}

// knownNames are the names in the root page, but for those of the headers, which are found by their checksums.
var knownNames = func() []string {
	names := []string{metaName, string(formatKey), legacyDone, legacySalt}
	for t := range kv.Table(kv.Tables) {
		names = append(names, t.String())
	}
	return names
}()

func differsInOneByte(a []byte, b string) bool {
	differences := 0
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			differences++
		}
	}
	return len(a) == len(b) && differences == 1
}

func (l *layout) setHeader(h header) {
	l.header = h
	for t := range l.seeds {
		l.seeds[t] = newSeed(h.salt, kv.Table(t))
	}
}

// prepare creates the tables of a new file, and completes a file of an early format. It does not write to a complete file, so such a file opens on a
// full disk.
func (f *file) prepare(first header) error {
	var l layout
	if err := f.inspect(func(s *snapshot) error { l = *s.layout; return nil }); err != nil {
		return err
	}
	if !l.empty {
		f.legacy = l.format < format
	}
	if l.whole && (l.format >= format || l.format == legacyTree || l.format == legacyS3) {
		return nil
	}
	err := f.Update(func(tx *bbolt.Tx) error {
		meta, err := tx.CreateBucketIfNotExists([]byte(metaName))
		for t := kv.Table(0); t < kv.Tables && err == nil; t++ {
			_, err = tx.CreateBucketIfNotExists([]byte(t.String()))
		}
		switch {
		case err != nil:
			return err
		case f.legacy:
			return completeLegacy(tx, l.format, first.salt)
		}
		return errors.Join(meta.Put(formatKey, key64(format)), putHeader(tx, &first))
	})
	if err != nil {
		return fmt.Errorf("prepare %s: %w", f.path, err)
	}
	return f.finish()
}

func putHeader(tx *bbolt.Tx, h *header) error {
	meta, value := tx.Bucket([]byte(metaName)), h.encode()
	return errors.Join(meta.Put([]byte(headerKeys[0]), value), meta.Put([]byte(headerKeys[1]), value))
}

// listPages lets the running transaction write the list of free pages, unless the list is longer than most.
func (f *file) listPages(most int) {
	now := f.Stats()
	f.NoFreelistSync = now.FreePageN+now.PendingPageN > most
}

// finish writes an empty transaction with the whole list of free pages. Afterwards both meta pages of bbolt lead to the same rows. That matters
// because bbolt silently uses the other meta page if one is damaged, and no log would have the commits in between.
func (f *file) finish() error {
	if f.knownDamage() != nil {
		return nil
	}
	err := f.Update(func(*bbolt.Tx) error {
		f.listPages(math.MaxInt)
		return nil
	})
	if err != nil && !reserve.IsNoSpace(err) { // the file is complete without it
		return fmt.Errorf("write %s: %w", f.path, err)
	}
	return nil
}
