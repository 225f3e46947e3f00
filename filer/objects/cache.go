package objects

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// bucketCache is the only cache of buckets' records. Mutations use an entry of any age, because the store refuses a change that was
// planned with a stale record. Reads have no such check, so a gateway uses an entry only for a limited time: see Parsed.
type bucketCache struct {
	entries sync.Map      // name -> *cachedBucket
	writes  atomic.Uint64 // of any bucket's record, by this process
}

type cachedBucket struct {
	bucket *Bucket // read-only
	parsed atomic.Pointer[parsedBucket]
}

// parsedBucket is the result of one Parsed for a cached record.
type parsedBucket struct {
	owner, value any // a *Parsed[T], and its T
	until        time.Time
	writes       uint64 // before the record was read
}

// get returns nil if the bucket is not cached.
func (c *bucketCache) get(name string) *cachedBucket {
	found, _ := c.entries.Load(name)
	entry, _ := found.(*cachedBucket)
	return entry
}

// put caches a record that was just read, and takes it over. The entry of the same record stays, with what was parsed.
func (c *bucketCache) put(bucket *Bucket) (_ *cachedBucket, err error) {
	if entry := c.get(bucket.Name); entry != nil && entry.bucket.SameRecord(bucket) {
		return entry, nil
	}
	if bucket.eventRules, err = bucket.EventRules(); err != nil {
		return nil, err
	}
	entry := &cachedBucket{bucket: bucket}
	c.entries.Store(bucket.Name, entry)
	return entry, nil
}

// drop removes an entry that a read has found to be stale.
func (c *bucketCache) drop(name string) { c.entries.Delete(name) }

// invalidate follows each write or removal of a record, also one that has failed: its outcome may be unknown. A read that began
// earlier may still put the old record back, so the counter outdates that read.
func (c *bucketCache) invalidate(name string) {
	c.writes.Add(1)
	c.drop(name)
}

const (
	// parsedLife is how long a change by another process may go unseen.
	parsedLife = time.Second
	// maxParsedBytes bounds the memory of parsed settings. A policy of 20 KiB may take fifty times as much when it is parsed.
	maxParsedBytes = 64 << 20
)

// Sized is a value that knows about how much memory it holds.
type Sized interface{ Bytes() int64 }

// Parsed keeps a caller's parsed form of buckets' settings beside the cached records, and parses each state of a record once.
// A change through the same Buckets takes effect at once, and a change by another process within a second.
type Parsed[T Sized] struct {
	buckets *Buckets
	now     func() time.Time
	parse   func(*Bucket) (T, error)
	bytes   atomic.Int64 // of all that was parsed since the cache was emptied
}

// NewParsed returns the settings of buckets as parse reads them. parse must not change the bucket.
func NewParsed[T Sized](buckets *Buckets, now func() time.Time, parse func(*Bucket) (T, error)) *Parsed[T] {
	return &Parsed[T]{buckets: buckets, now: now, parse: parse}
}

// Recent returns settings that were read within the last second. It never asks the store.
func (p *Parsed[T]) Recent(name string) (settings T, found bool) {
	cache := &p.buckets.catalog.cache
	own := p.ownIn(cache.get(name))
	if own == nil || own.writes != cache.writes.Load() || !p.now().Before(own.until) {
		return settings, false
	}
	return own.value.(T), true
}

// Read returns the current settings. If parse fails, Read returns both of its results. Errors: ErrNoBucket, ErrConverting.
func (p *Parsed[T]) Read(ctx context.Context, name string) (settings T, err error) {
	cache := &p.buckets.catalog.cache
	writes := cache.writes.Load()
	record, err := p.buckets.Bucket(ctx, name)
	if err != nil {
		cache.drop(name)
		return settings, err
	}
	entry := cache.get(name)
	if own := p.ownIn(entry); own != nil && entry.bucket.SameRecord(record) {
		entry.parsed.Store(&parsedBucket{owner: p, value: own.value, until: p.now().Add(parsedLife), writes: writes})
		return own.value.(T), nil
	}
	if settings, err = p.parse(record); err != nil {
		return settings, err
	}
	if p.bytes.Add(settings.Bytes()) > maxParsedBytes {
		p.bytes.Store(settings.Bytes())
		cache.entries.Clear()
	}
	if entry, damaged := cache.put(record); damaged == nil { // damaged event rules stop only writes
		entry.parsed.Store(&parsedBucket{owner: p, value: settings, until: p.now().Add(parsedLife), writes: writes})
	}
	return settings, nil
}

// ownIn returns what p has parsed for an entry, or nil. Two gateways may share one Buckets, and parse differently.
func (p *Parsed[T]) ownIn(entry *cachedBucket) *parsedBucket {
	if entry == nil {
		return nil
	}
	if parsed := entry.parsed.Load(); parsed != nil && parsed.owner == p {
		return parsed
	}
	return nil
}
