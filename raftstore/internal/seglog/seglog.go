// Package seglog is a Raft log in a series of files, for a group that appends thousands of entries a second.
//
// An append is one durable write, where a B-tree needs two syncs. Every entry has a checksum. The start of the log is deleted in whole files.
// The log does not keep an entry's Extensions and AppendedAt.
//
// Wrong bytes in the very last append look like an append that a crash has torn, and the log then ends before it. A bad sector there is damage.
package seglog

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"weed/internal/disk/vfs"
	"weed/internal/meta/badsector"
)

// ErrDamaged says that the log has lost an entry that was durable.
var ErrDamaged = errors.New("the log is damaged")

const (
	aheadBytes  = 256 << 10 // a file grows in steps of this size, because a write is quicker if the file need not grow
	recentBytes = 4 << 20   // of the newest entries in memory
	entryBytes  = 128       // the memory of an entry without its data
)

// Log implements raft.LogStore and raft.MonotonicLogStore.
type Log struct {
	disk         vfs.FS
	dir          string
	segmentBytes int64
	damage       atomic.Pointer[error]

	// io is held while a file is used. Appends bypass the page cache, so a read must not fill the cache meanwhile.
	io        sync.Mutex
	tail      *vfs.Appender // of the last segment; nil if its file may have bytes after the last record
	tailBytes int64         // the size of that file

	// Writers hold io and mu, so readers need only one of them.
	mu         sync.RWMutex
	segments   []*segment
	recent     []*raft.Log // the last entries
	recentSize int
}

// Open opens the log in an existing directory. A file is full at segmentBytes. Errors: ErrDamaged, or those of the disk.
func Open(disk vfs.FS, dir string, segmentBytes int64) (*Log, error) {
	l := &Log{disk: disk, dir: dir, segmentBytes: segmentBytes}
	if err := l.load(); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

func (l *Log) load() error {
	files, err := l.disk.ReadDir(l.dir)
	if err != nil {
		return err
	}
	for _, f := range files {
		s := &segment{}
		if _, err := fmt.Sscanf(f.Name(), nameFormat, &s.first, &s.salt); err != nil || s.name() != f.Name() {
			continue
		}
		if s.file, err = l.disk.OpenFile(path.Join(l.dir, s.name()), os.O_RDWR, 0); err != nil {
			return err
		}
		before := l.last()
		l.add(s)
		if before != nil && before.next() != s.first {
			return before.damaged(before.next())
		}
		if err := s.scan(); err != nil {
			return err
		}
	}
	// The last process may have ended before its last append was durable. Raft acknowledges every entry that it finds.
	if s := l.last(); s != nil {
		return errors.Join(s.file.Sync(), l.disk.SyncDir(l.dir))
	}
	return nil
}

func (l *Log) last() *segment {
	if len(l.segments) == 0 {
		return nil
	}
	return l.segments[len(l.segments)-1]
}

func (l *Log) add(s *segment) {
	if before := l.last(); before != nil {
		s.start = before.start + before.size()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.segments = append(l.segments, s)
}

// Close closes the files.
func (l *Log) Close() error {
	l.io.Lock()
	defer l.io.Unlock()
	err := l.closeTail()
	for _, s := range l.segments {
		err = errors.Join(err, s.file.Close())
	}
	return err
}

func (l *Log) closeTail() error {
	tail := l.tail
	if l.tail = nil; tail == nil {
		return nil
	}
	return tail.Close()
}

// Damage returns the first damage that a read has found, or nil.
func (l *Log) Damage() error {
	if err := l.damage.Load(); err != nil {
		return *err
	}
	return nil
}

// IsMonotonic tells Raft that the log can't have gaps.
func (l *Log) IsMonotonic() bool { return true }

// bounds returns the first and the last index, or 0 twice.
func (l *Log) bounds() (first, last uint64) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if s := l.last(); s != nil && s.next() > l.segments[0].first {
		return l.segments[0].first, s.next() - 1
	}
	return 0, 0
}

// FirstIndex implements raft.LogStore.
func (l *Log) FirstIndex() (uint64, error) {
	first, _ := l.bounds()
	return first, nil
}

// LastIndex implements raft.LogStore.
func (l *Log) LastIndex() (uint64, error) {
	_, last := l.bounds()
	return last, nil
}

// find returns the first segment that has this index or a later one, or nil.
func (l *Log) find(index uint64) *segment {
	if i := sort.Search(len(l.segments), func(i int) bool { return l.segments[i].next() > index }); i < len(l.segments) {
		return l.segments[i]
	}
	return nil
}

// BytesAfter returns the size of all entries after an index.
func (l *Log) BytesAfter(index uint64) int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	s := l.find(index + 1)
	if s == nil {
		return 0
	}
	return l.last().start + l.last().size() - s.start - s.offset(max(index+1, s.first))
}

// GetLog implements raft.LogStore.
func (l *Log) GetLog(index uint64, into *raft.Log) (err error) {
	if l.getRecent(index, into) {
		return nil
	}
	l.io.Lock()
	defer l.io.Unlock()
	s := l.find(index)
	if s == nil || index < s.first {
		return raft.ErrLogNotFound
	}
	if *into, err = s.read(index); err != nil {
		l.damage.CompareAndSwap(nil, &err)
	}
	return err
}

func (l *Log) getRecent(index uint64, into *raft.Log) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if len(l.recent) == 0 || index < l.recent[0].Index || index-l.recent[0].Index >= uint64(len(l.recent)) {
		return false
	}
	*into = *l.recent[index-l.recent[0].Index]
	return true
}

// StoreLog implements raft.LogStore.
func (l *Log) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (l *Log) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 0 {
		return nil
	}
	l.io.Lock()
	defer l.io.Unlock()
	s, err := l.segmentFor(entries[0].Index)
	if err != nil {
		return err
	}
	var records []byte
	ends := make([]int64, len(entries))
	for i, e := range entries {
		if e.Index != s.next()+uint64(i) {
			return fmt.Errorf("entry %d does not follow entry %d", e.Index, s.next()+uint64(i)-1)
		}
		records = s.appendRecord(records, e, i)
		ends[i] = s.size() + int64(len(records))
	}
	end := ends[len(ends)-1]
	if step := min(aheadBytes, l.segmentBytes); end > l.tailBytes {
		end = (end + step - 1) / step * step
	}
	if err := l.tail.Append(records, end); err != nil {
		return errors.Join(fmt.Errorf("write %s: %w", s.file.Name(), err), l.closeTail())
	}
	l.tailBytes = max(l.tailBytes, end)
	l.mu.Lock()
	defer l.mu.Unlock()
	s.ends = append(s.ends, ends...)
	l.remember(entries)
	return nil
}

func (l *Log) remember(entries []*raft.Log) {
	for _, e := range entries {
		l.recent, l.recentSize = append(l.recent, &raft.Log{Index: e.Index, Term: e.Term, Type: e.Type, Data: e.Data}), l.recentSize+entryBytes+len(e.Data)
	}
	for l.recentSize > recentBytes && len(l.recent) > 1 {
		l.forgetOldest()
	}
}

func (l *Log) forgetOldest() {
	l.recentSize -= entryBytes + len(l.recent[0].Data)
	l.recent[0], l.recent = nil, l.recent[1:]
}

// segmentFor returns the segment to append an index to, and prepares the tail.
func (l *Log) segmentFor(index uint64) (*segment, error) {
	s := l.last()
	// Raft skips indexes only after a snapshot. It has then ended before it could delete the older entries.
	if first, _ := l.bounds(); s != nil && (index > s.next() || first == 0 && index != s.first) {
		if err := l.truncate(0); err != nil {
			return nil, err
		}
		s = nil
	}
	if s != nil && l.tail == nil {
		if err := l.openTail(s, s.size()); err != nil {
			return nil, err
		}
	}
	if s != nil && (s.size() < l.segmentBytes || index != s.next()) {
		return s, nil
	}
	s = &segment{first: index, salt: rand.Uint32()}
	var err error
	if s.file, err = l.disk.OpenFile(path.Join(l.dir, s.name()), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o640); err != nil {
		return nil, err
	}
	l.add(s)
	return s, l.openTail(s, 0)
}

// openTail cuts a segment's file, so that no remains of a failed append can follow a new record.
func (l *Log) openTail(s *segment, size int64) error {
	if err := l.closeTail(); err != nil {
		return err
	}
	// The read comes first. A cut within a page reads that page too, and its error would look like a disk that takes no writes.
	tail := vfs.NewAppender(s.file)
	err := tail.Resume(size)
	if badsector.In(s.file, err) {
		err = s.damaged(s.next() - 1)
		l.damage.CompareAndSwap(nil, new(err))
	}
	if err == nil {
		err = errors.Join(s.file.Truncate(size), s.file.Sync(), l.disk.SyncDir(l.dir))
	}
	if err != nil {
		return errors.Join(err, tail.Close())
	}
	l.tail, l.tailBytes = tail, size
	return nil
}

// DeleteRange implements raft.LogStore for the end of the log, and for its start. At the start it deletes only whole segments.
func (l *Log) DeleteRange(from, to uint64) error {
	l.io.Lock()
	defer l.io.Unlock()
	if _, last := l.bounds(); to >= last {
		return l.truncate(from)
	}
	for len(l.segments) > 1 && l.segments[0].next() <= to+1 {
		if err := l.remove(0); err != nil {
			return err
		}
	}
	return nil
}

// truncate deletes all entries from an index on, the newest first. So a crash leaves no gap.
func (l *Log) truncate(from uint64) error {
	l.mu.Lock()
	l.recent, l.recentSize = nil, 0
	l.mu.Unlock()
	if err := l.closeTail(); err != nil {
		return err
	}
	for s := l.last(); s != nil && s.first >= from; s = l.last() {
		if err := l.remove(len(l.segments) - 1); err != nil {
			return err
		}
	}
	s := l.last()
	if s == nil || from >= s.next() {
		return nil
	}
	l.mu.Lock()
	s.ends = s.ends[:from-s.first]
	l.mu.Unlock()
	return l.openTail(s, s.size())
}

// remove deletes the first or the last segment durably.
func (l *Log) remove(i int) error {
	s := l.segments[i]
	if err := l.disk.Remove(path.Join(l.dir, s.name())); err != nil {
		return err
	}
	l.mu.Lock()
	l.segments = slices.Delete(l.segments, i, i+1)
	for i == 0 && len(l.recent) > 0 && l.recent[0].Index < s.next() {
		l.forgetOldest()
	}
	l.mu.Unlock()
	return errors.Join(s.file.Close(), l.disk.SyncDir(l.dir))
}
