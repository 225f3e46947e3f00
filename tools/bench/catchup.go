package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

// catchUp grows one machine with many objects to a cluster, and measures the two empty members. Both fetch the metadata at the same time.
func (b *bench) catchUp() error {
	if b.objects < 1 {
		return errors.New("-objects has to be 1 or more")
	}
	c, err := b.newCluster()
	if err != nil {
		return err
	}
	seed, empty := c.machines[0], c.machines[1:]
	if err := b.fillSeed(c, seed); err != nil {
		return err
	}
	begin := time.Now()
	if err := b.join(c, empty...); err != nil {
		return err
	}
	anonymous := watchAnonymous(empty)
	err = b.waitFor(10*time.Minute, c.caughtUp)
	took, peakAnonymous := time.Since(begin), anonymous()
	if err != nil {
		return err
	}
	var peakResident, stored int64
	for _, m := range empty {
		peak, err1 := m.peakMemory()
		size, err2 := largestFile(filepath.Join(m.dir, "filer"))
		if err := errors.Join(err1, err2, b.wait(func() error { return readsObject(m.gateway, manyKey(b.objects-1)) })); err != nil {
			return err
		}
		peakResident, stored = max(peakResident, peak), max(stored, size)
	}
	b.atMost(fmt.Sprintf("two empty members catch up with %d objects of %d bytes", b.objects, readyBytes), took.Seconds(), 120, "s")
	b.atMost("peak anonymous memory of a member", float64(peakAnonymous)/1e6, 300, "MB")
	b.note("its peak resident size, with the mapped pages of the store", float64(peakResident)/1e6, "MB")
	b.note("its store", float64(stored)/1e6, "MB")
	return nil
}

// fillSeed gives a machine its objects while it is alone, and starts it again as a member that waits for its peers.
func (b *bench) fillSeed(c *cluster, seed *machine) error {
	if err := b.startMachine(seed, c.secret); err != nil {
		return err
	}
	if err := b.waitReady(seed.gateway); err != nil {
		return err
	}
	seed.stop()
	if err := fillBucket(filepath.Join(seed.dir, "filer"), b.objects); err != nil {
		return err
	}
	return b.join(c, seed)
}

// watchAnonymous samples the anonymous memory of machines, because the kernel keeps no peak of it. The result stops sampling, and returns the
// highest value in bytes.
func watchAnonymous(machines []*machine) func() int64 {
	result := make(chan int64)
	go func() {
		var peak int64
		for {
			for _, m := range machines {
				now, _ := m.memory("RssAnon") // a machine that has ended never catches up
				peak = max(peak, now)
			}
			select {
			case result <- peak:
				return
			case <-time.After(10 * time.Millisecond):
			}
		}
	}()
	return func() int64 { return <-result }
}

// readsObject checks that a copy of the object "ready" can be read.
func readsObject(g *gateway, key string) error {
	return newS3Client(g, 1).do(http.MethodGet, "/"+key, newS3Body(nil), func(_ http.Header, body io.Reader) error {
		n, err := io.Copy(io.Discard, body)
		if err == nil && n != readyBytes {
			err = fmt.Errorf("%s has %d bytes", key, n)
		}
		return err
	})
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
