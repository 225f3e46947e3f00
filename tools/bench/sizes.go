package main

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"

	"weed/filer"
	"weed/filer/store/bolt"
)

// sizedStore is a metadata store that is measured at two sizes.
type sizedStore struct {
	dir      string
	flags    []string // of weed server
	pageGoal float64  // in ms
	// fill copies the object "model" as multiply does, while no server runs. It returns the size of the store.
	fill func(from, count int) (bytes float64, _ error)
}

func (b *bench) growEmbedded() error {
	dir := filepath.Join(b.dir, "grown")
	err := b.grow(sizedStore{dir: dir, pageGoal: 10, fill: func(from, count int) (float64, error) {
		s, err := bolt.Open(filepath.Join(dir, "filer"), filer.StoreOptions())
		if err != nil {
			return 0, err
		}
		err = errors.Join(multiply(s, "model", from, count), s.Close())
		size, unknown := largestFile(filepath.Join(dir, "filer"))
		return float64(size), cmp.Or(err, unknown)
	}})
	return errors.Join(err, os.RemoveAll(dir))
}

// copyModel is multiply in SQL, which is several times faster. The model has no body, and its key is the 9 bytes of its bucket and set,
// its name, NUL and 1.
const copyModel = `INSERT INTO weed_s3_rows
SELECT substr(key, 1, 9) || ('many/' || lpad((i %% %d)::text, 2, '0') || '/' || lpad(i::text, 8, '0'))::bytea || '\x0001'::bytea, value
FROM weed_s3_rows, generate_series(%d, %d) i WHERE substr(key, 10) = 'model'::bytea || '\x0001'::bytea`

func (b *bench) growPostgres() error {
	d, err := b.startDatabase()
	if d == nil {
		return err
	}
	defer d.stop()
	if err != nil {
		return err
	}
	return b.grow(sizedStore{dir: filepath.Join(d.dir, "weed"), flags: []string{"-filer.postgres=" + d.url}, pageGoal: 20,
		fill: func(from, count int) (size float64, err error) {
			// The server would otherwise vacuum and write during the measurement.
			err = cmp.Or(b.sql(d, fmt.Sprintf(copyModel, manyPrefixes, from, count-1), nil), b.sql(d, "VACUUM ANALYZE", nil), b.sql(d, "CHECKPOINT", nil),
				b.sql(d, "SELECT pg_database_size('postgres')", &size))
			return size, err
		}})
}

// modelBytes is too much for a row, so in each store the copies refer to a chunk.
const modelBytes = 8 << 10

func (b *bench) grow(s sizedStore) error {
	if b.names < 1_000_000 {
		return errors.New("-names has to be 1000000 or more")
	}
	defer b.stopAll()
	g, err := b.startS3(s.dir, s.flags...)
	if err != nil {
		return err
	}
	if err := newS3Client(g, 1).put("model", make([]byte, modelBytes)); err != nil {
		return err
	}
	have := 0
	for _, count := range []int{b.names / 10, b.names} {
		b.stopAll()
		size, err := s.fill(have, count)
		if err != nil {
			return err
		}
		b.note(fmt.Sprintf("size of the store for each of %d objects", count), size/float64(count), "bytes")
		b.rows.add("bytes of metadata for each object", size/float64(count))
		if g, err = b.startS3(s.dir, s.flags...); err != nil {
			return err
		}
		if err := b.ratesAt(g, s, count); err != nil {
			return err
		}
		have = count
	}
	return nil
}

// ratesAt lists, reads and writes all over a bucket that has so many copies.
func (b *bench) ratesAt(g *gateway, s sizedStore, count int) error {
	goal := s.pageGoal
	var pages []float64
	err := b.timePages(g, count, func(what string, ms float64) {
		pages = append(pages, ms)
		if goal == 0 {
			b.note(what, ms, "ms")
			return
		}
		b.atMost(what, ms, goal, "ms")
		goal = 0 // only the page of keys has a goal
	})
	if err != nil {
		return err
	}
	b.rows.add("a page of 1,000 keys / of 100 common prefixes, in ms", pages...)
	for _, method := range []string{"GET", "PUT"} {
		size, key := 0, func(int) string { return manyKey(rand.N(count)) }
		if method == "PUT" {
			size, key = modelBytes, func(i int) string { return fmt.Sprint(manyKey(rand.N(count)), "-", i) }
		}
		var cpu, rate []float64
		for range b.rounds {
			script, err := b.keyScript(g, method, s3Links, size, key)
			if err == nil {
				err = b.s3Load(g, script, &cpu, &rate)
			}
			if err != nil {
				return err
			}
		}
		b.rows.add(method+"s of 8 KiB per second", median(rate))
		b.note(method+"s of 8 KiB under random keys, 16 connections", median(rate), "/s")
		b.note("CPU of the S3 server for each", median(cpu), "µs")
	}
	return nil
}

func largestFile(dir string) (size int64, err error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil { // a temporary file may be gone
			size = max(size, info.Size())
		}
	}
	return size, err
}
