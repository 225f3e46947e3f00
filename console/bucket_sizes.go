package console

import (
	"context"
	"sync/atomic"
	"time"

	"weed/internal/text/amount"
	"weed/internal/wire"
)

// The next count waits so long for each bucket and listed object of the last one. That is some fifty times what they cost the filer.
const (
	restPerBucket = 10 * time.Millisecond
	restPerObject = 250 * time.Microsecond
)

// bucketSizes are counted in the background, because some stores have to list all objects for a count.
type bucketSizes struct {
	count  func(context.Context) census
	wanted chan struct{} // a page shows them
	last   atomic.Pointer[census]
}

// A census is one count of the buckets of a filer. Another filer may have another store.
type census struct {
	at       time.Time
	filer    string
	buckets  map[string]bucketSize
	unlisted map[string]wire.UnlistedCount // by bucket; an older filer counts none
	complete bool                          // all buckets are counted
}

type bucketSize wire.BucketSize

func (b bucketSize) sample(now time.Time) sample {
	return sample{at: now.Unix(), bytes: b.Bytes, blobs: b.Objects}
}

// qualify says so if a figure is not that of the whole bucket.
func (b bucketSize) qualify(c cell) cell {
	if b.More {
		c.Text = "at least " + c.Text
	}
	return c
}

// latest returns the last count, or nil, and asks for a new one.
func (s *bucketSizes) latest() *census {
	select {
	case s.wanted <- struct{}{}:
	default:
	}
	return s.last.Load()
}

// of returns the last count of a bucket, and asks for a new one.
func (s *bucketSizes) of(address, bucket string) (b bucketSize, ok bool) {
	if last := s.latest(); last != nil && last.filer == address {
		b, ok = last.buckets[bucket]
	}
	return b, ok
}

// total says how many objects all buckets had at the last count. It returns "" without a count.
func (s *bucketSizes) total() string {
	last := s.last.Load()
	if last == nil || len(last.buckets) == 0 {
		return ""
	}
	sum := bucketSize{More: !last.complete}
	for _, b := range last.buckets {
		sum.Objects, sum.More = sum.Objects+b.Objects, sum.More || b.More
	}
	return sum.qualify(cell{Text: amount.Of(sum.Objects, "object")}).Text
}

// unlistedOf returns the sizes of a bucket's old versions and open uploads at the last count. The cells are empty without a count.
func (s *bucketSizes) unlistedOf(address, bucket string) (versions, uploads cell) {
	if last := s.last.Load(); last != nil && last.filer == address {
		if u, ok := last.unlisted[bucket]; ok {
			b := bucketSize{More: u.More}
			return b.qualify(size(u.OldVersionBytes)), b.qualify(size(u.UploadBytes))
		}
	}
	return cell{}, cell{}
}

// recordBuckets counts for pages and for the history, until the Console ends.
func (c *Console) recordBuckets() {
	for due := time.Now().Add(time.Minute); ; {
		select {
		case <-c.ctx.Done():
			return
		case <-c.sizes.wanted:
		case <-time.After(time.Until(due)):
		}
		begun := time.Now()
		counted := c.sizes.count(c.ctx)
		counted.at = begun
		c.sizes.last.Store(&counted)
		if !begun.Before(due) {
			for name, b := range counted.buckets {
				c.history.add(subject{"bucket", name}, b.sample(begun))
			}
			due = begun.Add(sampleEvery)
		}
		rest := time.Second
		for _, b := range counted.buckets {
			if rest += restPerBucket; !b.Kept {
				rest += time.Duration(b.Objects) * restPerObject
			}
		}
		for _, u := range counted.unlisted {
			rest += time.Duration(u.Rows) * restPerObject
		}
		select {
		case <-c.ctx.Done():
		case <-time.After(rest):
		}
	}
}

// countBuckets asks the first filer. What fails is left out: the page of buckets says what is wrong with the filer.
func (c *Console) countBuckets(ctx context.Context) census {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	counted := census{filer: c.firstFiler(ctx), buckets: map[string]bucketSize{}, unlisted: map[string]wire.UnlistedCount{}}
	f, err := c.connect(ctx, counted.filer)
	if err != nil {
		return counted
	}
	defer func() { _ = f.Close() }()
	buckets, err := bucketsOf(ctx, f)
	for i := range buckets {
		if sum, err := f.BucketSize(ctx, buckets[i].Name()); err == nil {
			counted.buckets[buckets[i].Name()] = bucketSize(sum)
		}
		if sum, err := f.Unlisted(ctx, buckets[i].Name(), ""); err == nil {
			counted.unlisted[buckets[i].Name()] = sum
		}
	}
	counted.complete = err == nil && len(counted.buckets) == len(buckets) && len(buckets) < maxEntries
	return counted
}
