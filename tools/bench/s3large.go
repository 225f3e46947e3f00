package main

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"syscall"
	"time"

	"weed/filer"
	filerstore "weed/filer/store"
	"weed/filer/store/bolt"
)

const (
	s3PartBytes = 8 << 20 // the aws cli's, which sends 10 at once
	s3AtOnce    = 10
	s3Crowd     = 1000 // uploads at once
)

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

const manyPrefixes, pageEntries = 100, 1000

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
