package main

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"weed/filer"
	filerstore "weed/filer/store"
	"weed/filer/store/bolt"
	"weed/s3/checksum"
)

const (
	s3PartBytes = 8 << 20 // the aws cli's, which sends 10 at once
	s3AtOnce    = 10
	s3Crowd     = 1000 // uploads at once
)

// largeFigures are seconds of processor time for 1 GiB, a value a round.
type largeFigures struct {
	digests  []float64
	up       []float64 // beyond the digests
	recycled []float64 // the same, after recycleMemory
	down     []float64
	again    []float64 // a volume server does not check the blobs a second time
}

// s3Large measures an object of 1 GiB, up and down, and what its digests alone cost.
func (b *bench) s3Large(g, peer *gateway) error {
	movers, err := b.movers()
	if err != nil {
		return err
	}
	var least floor
	for range b.rounds {
		if err := least.measure(b.dir); err != nil {
			return err
		}
	}
	b.note("CPU of a plain loop for 1 GiB from a socket into a file, synced", median(least.store), "s")
	b.note("CPU of a plain loop to read it for its CRC-32C", median(least.check), "s")
	b.note("CPU of a plain loop to send it", median(least.send), "s")
	for i, m := range movers {
		if err := b.s3LargeBy(m, fmt.Sprintf("large/%d/", i), g, peer); err != nil {
			return fmt.Errorf("%s: %w", m, err)
		}
	}
	return nil
}

// s3LargeBy is that for one client. Each upload has a key of its own: a replaced one would have the server collect garbage meanwhile.
func (b *bench) s3LargeBy(m mover, prefix string, g, peer *gateway) error {
	var ours, other largeFigures
	for round := range b.rounds {
		key := fmt.Sprint(prefix, round)
		err := ours.measure(m, g, key)
		if err == nil && peer != nil {
			err = other.measure(m, peer, key)
		}
		if err != nil {
			return err
		}
	}
	for round := range b.rounds {
		if err := ours.upload(m, g, fmt.Sprint(prefix, "recycled/", round), func() error { return recycleMemory(3 * largeBytes) }, &ours.recycled); err != nil {
			return err
		}
	}
	fmt.Printf("  1 GiB in parts with %s\n", m)
	b.note("CPU of its digests alone, by Go's library: MD5, SHA-256, CRC32", median(ours.digests), "s")
	b.atMost("CPU of the S3 server for the upload beyond that", median(ours.up), 1, "s")
	b.atMost("the same into memory that the machine has just used", median(ours.recycled), 1, "s")
	b.note("CPU of the S3 server for the download", median(ours.down), "s")
	b.note("the same once more", median(ours.again), "s")
	if peer != nil {
		b.note("CPU of versitygw for the upload beyond the digests", median(other.up), "s")
		b.note("CPU of versitygw for the download", median(other.down), "s")
		b.atMost("CPU for the download against it", median(ours.down)/median(other.down), 0.5, "x")
		b.note("the same once more", median(ours.again)/median(other.again), "x")
	}
	return nil
}

// measure adds a round.
func (f *largeFigures) measure(m mover, g *gateway, key string) error {
	if err := f.upload(m, g, key, func() error { return nil }, &f.up); err != nil {
		return err
	}
	for _, into := range []*[]float64{&f.down, &f.again} {
		took, err := g.seconds(func() error { return m.download(g, key) })
		if err != nil {
			return err
		}
		*into = append(*into, took)
	}
	return nil
}

// upload notes what one costs beyond its digests. Those are measured each time, since the machine's speed changes.
func (f *largeFigures) upload(m mover, g *gateway, key string, prepare func() error, into *[]float64) error {
	digests, err := digestCost(largePart(), largeBytes/s3PartBytes)
	if err = errors.Join(err, prepare()); err != nil {
		return err
	}
	took, err := g.seconds(func() error { return m.upload(g, key) })
	f.digests, *into = append(f.digests, digests), append(*into, took-digests)
	return err
}

// recycleMemory touches so many bytes and frees them. Some virtual machines give free memory back to their host. The process that next
// writes to the page cache then pays for the host's page faults.
func recycleMemory(bytes int) error {
	memory, err := syscall.Mmap(-1, 0, bytes, syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON)
	if err != nil {
		return err
	}
	for page := range slices.Chunk(memory, os.Getpagesize()) {
		page[0] = 1
	}
	return syscall.Munmap(memory)
}

// seconds returns the processor time that a server spends on something.
func (p *process) seconds(do func() error) (float64, error) {
	before, err := p.cpu()
	if err == nil {
		err = do()
	}
	if err != nil {
		return 0, err
	}
	after, err := p.cpu()
	return (after - before).Seconds(), err
}

// digestCost returns the processor time of what every server has to compute of an upload.
func digestCost(part []byte, parts int) (float64, error) {
	used := func() (time.Duration, error) {
		var u syscall.Rusage
		err := syscall.Getrusage(syscall.RUSAGE_SELF, &u)
		return time.Duration(u.Utime.Nano() + u.Stime.Nano()), err
	}
	before, err1 := used()
	for range parts {
		for _, a := range []checksum.Algorithm{checksum.MD5, checksum.SHA256, checksum.CRC32} {
			h := a.New()
			h.Write(part)
			h.Sum(nil)
		}
	}
	after, err2 := used()
	return (after - before).Seconds(), errors.Join(err1, err2)
}

// s3Together has many clients upload at the same time: all have to succeed.
func (b *bench) s3Together(g *gateway) error {
	body := newS3Body(bytes.Repeat([]byte{1, 2, 3, 4}, 1<<20/4))
	c := newS3Client(g, s3Crowd)
	if err := c.each(s3Crowd, func(i int) error { return c.do(http.MethodPut, fmt.Sprintf("/crowd/%d", i), body, skip) }); err != nil {
		return err
	}
	peak, err := g.peakMemory()
	b.note(fmt.Sprintf("peak memory of the S3 server after %d uploads of 1 MiB at once", s3Crowd), float64(peak>>20), "MiB")
	return err
}

// s3Pages measures pages of a bucket of many objects: 100 prefixes with as many each.
func (b *bench) s3Pages(g *gateway) error {
	g.stop()
	if err := fillBucket(filepath.Join(g.dir, "filer"), b.entries); err != nil {
		return err
	}
	g, err := b.startS3(g.dir)
	if err != nil {
		return err
	}
	return b.timePages(g, b.entries, func(what string, ms float64) { b.atMost(what, ms, 10, "ms") })
}

// timePages lists a bucket that has so many copies, and reports the median time of each kind of page.
func (b *bench) timePages(g *gateway, entries int, report func(what string, ms float64)) error {
	c := newS3Client(g, 1)
	const pages = 50
	for _, kind := range []struct {
		what, query string
		count       int
	}{
		{fmt.Sprintf("a page of %d keys of %d", pageEntries, entries), "?list-type=2&start-after=%s", pageEntries},
		{fmt.Sprintf("a page of %d common prefixes of %d keys", manyPrefixes, entries), "?list-type=2&delimiter=%%2F&prefix=many%%2F&x-page=%s", manyPrefixes},
	} {
		var took []float64
		cpu, err := g.seconds(func() error {
			for i := range pages {
				var text []byte
				begin := time.Now()
				err := c.do(http.MethodGet, fmt.Sprintf(kind.query, manyKey(i*(entries/pages))), newS3Body(nil), func(_ http.Header, body io.Reader) (err error) {
					text, err = io.ReadAll(body)
					return err
				})
				took = append(took, float64(time.Since(begin).Microseconds())/1e3)
				var page struct{ KeyCount int }
				if err == nil {
					err = xml.Unmarshal(text, &page)
				}
				if err == nil && page.KeyCount != kind.count {
					err = fmt.Errorf("a page has %d keys and prefixes", page.KeyCount)
				}
				if err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
		report(kind.what, median(took))
		b.note("CPU of the S3 server for it", 1e3*cpu/pages, "ms")
	}
	return nil
}

const manyPrefixes = 100

func manyKey(i int) string { return fmt.Sprintf("many/%02d/%08d", i%manyPrefixes, i) }

// fillBucket multiplies the object "ready" of a store that nobody uses.
func fillBucket(dir string, count int) error {
	s, err := bolt.Open(dir, filer.StoreOptions())
	if err != nil {
		return err
	}
	return errors.Join(multiply(s, "ready", 0, count), s.Close())
}

// multiply copies the row of an object to the keys manyKey(from) up to manyKey(count-1).
func multiply(s filerstore.Store, key string, from, count int) error {
	buckets, err := s.Buckets()
	if err != nil {
		return err
	}
	ctx := context.Background()
	model, err := buckets.Row(ctx, s3Bucket, filerstore.Objects, filerstore.Name{Key: key})
	if err != nil {
		return err
	}
	const step = 1000
	for i := from; i < count; i += step {
		var change filerstore.Change
		for j := i; j < min(i+step, count); j++ {
			change.Edits = append(change.Edits, filerstore.Edit{Set: filerstore.Objects, Name: filerstore.Name{Key: manyKey(j)}, Head: model.Head, Body: model.Body})
		}
		if _, err := buckets.Change(ctx, s3Bucket, change); err != nil {
			return err
		}
	}
	return nil
}
