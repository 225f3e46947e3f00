package main

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"weed/internal/test/freeport"
)

// The rows of the table for spinning disks.
const (
	coldSmall  = "cold GET of 64 KiB / of 1 MiB: seeks"
	coldLarge  = "cold GET of 16 MiB: disk time in ms / seeks"
	coldMixed  = "the same, if 16 clients have written at once"
	coldMany   = "eight cold GETs of 64 MiB at once, in MB per second"
	coldRange  = "cold range of 4 KiB in 64 MiB: disk time in ms / MiB read"
	largeRates = "PUT of 16 MiB, one client / 16 clients, in MB per second"
	largeSyncs = "PUT of 16 MiB, one client / 16 clients: flushes"
	smallRate  = "PUTs of 64 KiB per second, 16 clients"
	fourWrites = "PUT of 16 MiB to four disks, one client / 16 clients: time of all disks in ms"
	idleDisks  = "four idle disks, in a minute: flushes / seeks"
)

// A spinner is one store on modelled disks.
type spinner struct {
	isolatedBench
	name  string
	start func(slowDisks) (*gateway, error)
	disks slowDisks
	g     *gateway
}

// spinningDisks measures what S3 requests ask of a spinning disk, beside MinIO. Rates are those that the disk's busy time allows,
// so they hardly depend on the processors.
func (b isolatedBench) spinningDisks() error {
	return b.spin(func(s *spinner) error { return s.run(1, s.writes, s.coldReads) })
}

// spinningFour measures a store on four disks: while nothing happens, and with writes that have the default redundancy.
func (b isolatedBench) spinningFour() error {
	return b.spin(func(s *spinner) error { return s.run(benchDisks, s.idle, s.redundantWrites) })
}

func (b isolatedBench) spin(jobs func(*spinner) error) error {
	stores := []*spinner{{isolatedBench: b, name: "weed", start: b.weedOnSlowDisks()}}
	if _, err := exec.LookPath(b.minio); err == nil {
		stores = append(stores, &spinner{isolatedBench: b, name: "MinIO", start: b.minioOnSlowDisks})
	} else {
		fmt.Println("  MinIO is left out: name its binary with -minio (conda-forge has it)")
	}
	for _, s := range stores {
		if err := jobs(s); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return nil
}

func (s *spinner) run(disks int, jobs ...func() error) error {
	return s.onSlowDisks(disks, func(disks slowDisks) error {
		s.disks = disks
		err := disks.undelayed(s.restart)
		for _, job := range jobs {
			if err == nil {
				err = job()
			}
		}
		return err
	})
}

// restart starts the store with empty caches.
func (s *spinner) restart() (err error) {
	s.stopAll()
	if err := s.disks.remount(); err != nil {
		return err
	}
	s.g, err = s.start(s.disks)
	return err
}

// weedOnSlowDisks returns a function that starts weed, with the same ports each time.
func (b isolatedBench) weedOnSlowDisks() func(slowDisks) (*gateway, error) {
	s3, err1 := freeAddr()
	masters, _, err2 := freeport.ReserveRow(4)
	volumes, _, err3 := freeport.ReserveRow(benchDisks)
	return func(disks slowDisks) (*gateway, error) {
		if err := errors.Join(err1, err2, err3); err != nil {
			return nil, err
		}
		where := "-disks=" + disks.pattern()
		if len(disks) == 1 {
			where = "-dir=" + filepath.Join(disks[0].dir, "weed")
		}
		return b.startWithBucket(s3, "AWS_ACCESS_KEY_ID="+s3Key.AccessKey, "AWS_SECRET_ACCESS_KEY="+s3Key.Secret, b.weed, "server", where,
			"-s3", "-s3.port="+port(s3), fmt.Sprint("-master.port=", masters), fmt.Sprint("-volume.port=", volumes), "-volume.max=100",
			"-volume.scrubMBps=0") // the table shows the cost of requests alone
	}
}

func (b isolatedBench) minioOnSlowDisks(disks slowDisks) (*gateway, error) {
	home, err1 := os.MkdirTemp(b.dir, "minio-")
	addr, err2 := freeAddr()
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	return b.startWithBucket(addr, append(minioEnv(home), b.minio, "server", "--quiet", "--address="+addr, disks.pattern()+"/minio")...)
}

// A diskCost is what one request has asked of the disks, on average.
type diskCost struct{ seeks, flushes, readMiB, ms float64 }

// mbPerSecond is the rate that the disk allows for requests of a size.
func (c diskCost) mbPerSecond(size int) float64 { return float64(size) / 1e3 / c.ms }

func (s *spinner) cost(clients, count int, request func(c *s3Client, i int) error) (diskCost, error) {
	c := newS3Client(s.g, clients)
	defer c.http.CloseIdleConnections()
	w, err := s.disks.during(func() error { return c.each(count, func(i int) error { return request(c, i) }) })
	n := float64(count)
	return diskCost{float64(w.Seeks) / n, float64(w.Flushes) / n, float64(w.ReadBytes) / (1 << 20) / n, float64(w.BusyMicros) / 1e3 / n}, err
}

func spunKey(size, i int) string { return fmt.Sprintf("/%d/%d", size, i) }

// put writes the objects from first on.
func (s *spinner) put(clients, first, count, size int) (diskCost, error) {
	body := randomBodies(1, size)[0]
	return s.cost(clients, count, func(c *s3Client, i int) error { return c.do(http.MethodPut, spunKey(size, first+i), body, skip) })
}

// get reads some of the stored objects of a size, in random order and far enough apart that read-ahead has not fetched them.
func (s *spinner) get(clients, count, stored, size int) (diskCost, error) {
	order := rand.New(rand.NewPCG(1, 2)).Perm(stored) //nolint:gosec // the same order in each run
	return s.cost(clients, count, func(c *s3Client, i int) error { return c.getSized(spunKey(size, order[i]), size) })
}

// A goal is a measured value with what weed aims at: a lower bound, an upper bound, or neither.
type goal struct{ value, least, most float64 }

func (s *spinner) report(row string, figures ...goal) {
	var values []float64
	for i, f := range figures {
		values = append(values, f.value)
		what := fmt.Sprintf("%s: %s (%d)", s.name, row, i+1)
		switch {
		case s.name == "weed" && f.least > 0:
			s.verdict(what, f.value, "at least", f.least, "", f.value >= f.least)
		case s.name == "weed" && f.most > 0:
			s.atMost(what, f.value, f.most, "")
		default:
			s.note(what, f.value, "")
		}
	}
	s.rows.add(row, values...)
}

// The objects that the cold reads choose from.
const smallObjects, mediumObjects, largeObjects, hugeObjects = 2000, 200, 96, 10

func (s *spinner) writes() error {
	// The first writes create volumes, and read the file system's bitmaps.
	if err := s.disks.undelayed(func() error {
		_, err1 := s.put(16, smallObjects/2, smallObjects/2, 64<<10)
		_, err2 := s.put(4, 0, mediumObjects, 1<<20)
		return errors.Join(err1, err2)
	}); err != nil {
		return err
	}
	small, err1 := s.put(16, 0, smallObjects/2, 64<<10)
	one, err2 := s.put(1, 0, largeObjects/2, 16<<20)
	many, err3 := s.put(16, largeObjects/2, largeObjects/2, 16<<20)
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	s.report(largeRates, goal{value: one.mbPerSecond(16 << 20), least: 85}, goal{value: many.mbPerSecond(16 << 20), least: 115})
	s.report(largeSyncs, goal{value: one.flushes}, goal{value: many.flushes})
	s.report(smallRate, goal{value: 1e3 / small.ms, least: 200})
	return nil
}

func (s *spinner) redundantWrites() error {
	const warmUp, count = 8, 32
	if err := s.disks.undelayed(func() error { _, err := s.put(4, 0, warmUp, 16<<20); return err }); err != nil {
		return err
	}
	one, err1 := s.put(1, warmUp, count/2, 16<<20)
	many, err2 := s.put(16, warmUp+count, count, 16<<20)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	s.report(fourWrites, goal{value: one.ms}, goal{value: many.ms})
	return nil
}

func (s *spinner) coldReads() error {
	if err := s.disks.undelayed(func() error {
		_, err := s.put(1, 0, hugeObjects, 64<<20)
		return errors.Join(err, s.restart(), s.warmMetadata())
	}); err != nil {
		return err
	}
	small, err1 := s.get(1, 100, smallObjects, 64<<10)
	medium, err2 := s.get(1, 40, mediumObjects, 1<<20)
	large, err3 := s.get(1, 8, largeObjects/2, 16<<20)
	many, err4 := s.get(8, 8, 8, 64<<20)
	ranges, err5 := s.cost(1, 16, func(c *s3Client, i int) error {
		from := i*5%8*(8<<20) + 5<<20
		return c.do(http.MethodGet, spunKey(64<<20, 8+i/8), newS3Body(nil), func(_ http.Header, body io.Reader) error {
			_, err := io.ReadFull(body, make([]byte, 4<<10))
			return err
		}, "range", fmt.Sprintf("bytes=%d-%d", from, from+4<<10-1))
	})
	mixed, err6 := s.cost(1, 8, func(c *s3Client, i int) error { return c.getSized(spunKey(16<<20, largeObjects/2+5*i), 16<<20) })
	if err := errors.Join(err1, err2, err3, err4, err5, err6); err != nil {
		return err
	}
	s.report(coldSmall, goal{value: small.seeks, most: 1.2}, goal{value: medium.seeks, most: 1.2})
	s.report(coldLarge, goal{value: large.ms, most: 150}, goal{value: large.seeks})
	s.report(coldMixed, goal{value: mixed.ms}, goal{value: mixed.seeks})
	s.report(coldMany, goal{value: many.mbPerSecond(64 << 20), least: 100})
	s.report(coldRange, goal{value: ranges.ms, most: 40}, goal{value: ranges.readMiB})
	return nil
}

// warmMetadata brings weed's metadata into memory, where a store that has run for a while has it.
// MinIO keeps metadata and small objects in one file, so a listing would make its reads warm.
func (s *spinner) warmMetadata() error {
	if s.name != "weed" {
		return nil
	}
	c := newS3Client(s.g, 4)
	defer c.http.CloseIdleConnections()
	var err error
	for size, count := range map[int]int{64 << 10: smallObjects, 1 << 20: mediumObjects, 16 << 20: largeObjects, 64 << 20: hugeObjects} {
		err = errors.Join(err, c.each(count, func(i int) error { return c.do(http.MethodHead, spunKey(size, i), newS3Body(nil), skip) }))
	}
	return err
}

func (s *spinner) idle() error {
	pause := func(d time.Duration) error {
		select {
		case <-s.ctx.Done():
			return s.ctx.Err()
		case <-time.After(d):
			return nil
		}
	}
	// Linux writes back what the start has left dirty within 35 seconds.
	if err := pause(40 * time.Second); err != nil {
		return err
	}
	w, err := s.disks.during(func() error { return pause(time.Minute) })
	if err == nil {
		s.report(idleDisks, goal{value: float64(w.Flushes), most: 60}, goal{value: float64(w.Seeks)})
	}
	return err
}
