package storage

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/blob"
	"weed/storage/idxfile"
	"weed/storage/record"
)

// pending is the whole records at the end of a log that are not published, in order. The writer of the log changes them;
// readers look for their keys.
type pending struct {
	n       atomic.Int64 // len(entries), so that readers need no lock while there are none
	mu      sync.Mutex   // guards what follows, and is not needed by the writer to read entries
	entries []pendingEntry
	changed chan struct{} // closed when entries go; nil while nobody waits
}

type pendingEntry struct {
	idxfile.Entry
	end int64 // of its record in the file
}

// maxSpareEntries bounds the memory that is kept for pending entries.
const maxSpareEntries = 4 << 10

// add takes in changes that were appended.
func (p *pending) add(changes []*Change) {
	if len(changes) == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range changes {
		p.entries = append(p.entries, pendingEntry{c.entry, c.entry.At() + c.rec.Length})
	}
	p.n.Store(int64(len(p.entries)))
}

// addOne takes in a record that another copy has sent.
func (p *pending) addOne(e idxfile.Entry, end int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.entries = append(p.entries, pendingEntry{e, end})
	p.n.Store(int64(len(p.entries)))
}

// published drops the first n entries.
func (p *pending) published(n int) { p.drop(0, n) }

// keep drops all but the first n entries.
func (p *pending) keep(n int) { p.drop(n, len(p.entries)) }

func (p *pending) drop(from, to int) {
	if from == to {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.entries = slices.Delete(p.entries, from, to)
	if len(p.entries) == 0 && cap(p.entries) > maxSpareEntries {
		p.entries = nil
	}
	p.n.Store(int64(len(p.entries)))
	if p.changed != nil {
		close(p.changed)
		p.changed = nil
	}
}

// shift moves the entries to where their records are after a compaction.
func (p *pending) shift(by int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range p.entries {
		p.entries[i].Offset = uint32(int64(p.entries[i].Offset) + by/record.Alignment)
		p.entries[i].end += by
	}
}

// wait returns a channel that is closed when entries have gone, nil if key is not among them.
func (p *pending) wait(key blob.Key) <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.ContainsFunc(p.entries, func(e pendingEntry) bool { return e.Key == key }) {
		return nil
	}
	if p.changed == nil {
		p.changed = make(chan struct{})
	}
	return p.changed
}

// Settled waits until it is known what becomes of the appends for a key that are under way. ErrWait: that took longer than
// within, or the log has begun anew meanwhile, so that what was there before is not.
func (v *Volume) Settled(key blob.Key, within time.Duration) error {
	resets, p := v.resets.Load(), &v.log.pending
	if p.n.Load() == 0 {
		return nil
	}
	changed := p.wait(key)
	if changed == nil {
		return nil
	}
	timer := time.NewTimer(within)
	defer timer.Stop()
	for ; changed != nil; changed = p.wait(key) {
		select {
		case <-changed:
		case <-timer.C:
			return ErrWait
		}
	}
	if v.resets.Load() != resets {
		return ErrWait
	}
	return nil
}
