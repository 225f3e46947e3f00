package main

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"

	"weed/filer"
	filerstore "weed/filer/store"
	"weed/filer/store/bolt"
	"weed/internal/kv/pgkv"
	"weed/internal/pgstore"
)

// sizedStore is a metadata store that is measured at two sizes.
type sizedStore struct {
	name, dir string
	flags     []string // of weed server
	pageGoal  float64  // in ms
	open      func() (filerstore.Store, error)
	bytes     func() (float64, error)
}

// storeSizes measures the embedded store and PostgreSQL as they grow.
func (b *bench) storeSizes() error {
	if b.names < 1_000_000 {
		return errors.New("-names has to be 1000000 or more")
	}
	dir := filepath.Join(b.dir, "sized")
	err := b.grow(sizedStore{name: "embedded", dir: dir, pageGoal: 10,
		open: func() (filerstore.Store, error) { return bolt.Open(filepath.Join(dir, "filer"), filer.StoreOptions()) },
		bytes: func() (float64, error) {
			size, err := largestFile(filepath.Join(dir, "filer"))
			return float64(size), err
		}})
	if err = errors.Join(err, os.RemoveAll(dir)); err != nil {
		return err
	}
	d, err := b.startDatabase()
	if d == nil {
		return err
	}
	defer d.stop()
	cfg, invalid := pgkv.ParseConfig(d.url, "")
	if err := cmp.Or(err, invalid); err != nil {
		return err
	}
	return b.grow(sizedStore{name: "PostgreSQL", dir: dir, flags: []string{"-filer.postgres=" + d.url}, pageGoal: 20,
		open: func() (filerstore.Store, error) { return pgstore.Open(b.ctx, cfg, filer.StoreOptions()) },
		bytes: func() (size float64, err error) {
			// The server would otherwise do this during the measurement.
			err = cmp.Or(b.sql(d, "VACUUM ANALYZE", nil), b.sql(d, "CHECKPOINT", nil), b.sql(d, "SELECT pg_database_size('postgres')", &size))
			return size, err
		}})
}

// modelBytes is too much for a row, so in each store the copies refer to a chunk.
const modelBytes = 8 << 10

func (b *bench) grow(s sizedStore) error {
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
		opened, err := s.open()
		if err != nil {
			return err
		}
		if err := errors.Join(multiply(opened, "model", have, count), opened.Close()); err != nil {
			return err
		}
		size, err := s.bytes()
		if err != nil {
			return err
		}
		b.note(fmt.Sprintf("%s with %d objects: size for each", s.name, count), size/float64(count), "bytes")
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
	err := b.timePages(g, count, func(what string, ms float64) {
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
		b.note(method+"s of 8 KiB under random keys, 16 connections", median(rate), "/s")
		b.note("CPU of the S3 server for each", median(cpu), "µs")
	}
	return nil
}
