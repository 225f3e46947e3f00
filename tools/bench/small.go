package main

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

// beyondBudget makes a new store treat small objects as a store does whose metadata has outgrown its budget.
const beyondBudget = "-filer.inlineMB=0"

// smallPuts compares PUTs of 1 KiB that stay in their rows with PUTs that go to volumes, in turns.
func (b *bench) smallPuts() error {
	young, err1 := b.startS3(filepath.Join(b.dir, "young"), "-filer.inlineMB=4096")
	grown, err2 := b.startS3(filepath.Join(b.dir, "beyond"), beyondBudget)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	var costs, rates [2][]float64
	for round := range b.rounds {
		for i, g := range []*gateway{young, grown} {
			cost, rate, err := b.spreadLoad(s3Requests{http.MethodPut, fmt.Sprint(round, "/"), 1 << 10}, []*gateway{g}, []*gateway{g})
			if err != nil {
				return err
			}
			costs[i], rates[i] = append(costs[i], cost), append(rates[i], rate)
		}
	}
	for i := range costs {
		b.record("PUT of 1 KiB: CPU in µs / per second", median(costs[i]), median(rates[i]))
	}
	b.ratio("the rate through volumes against the rate in rows", median(rates[1])/median(rates[0]), 0.67)
	return nil
}

// smallSpace measures what small objects take on eight disks with -survive=2, after their encoding.
func (b isolatedBench) smallSpace() error {
	const count, size = 88_000, 3000
	m, err := b.machineOfDisks(slices.Concat(surviveFlags, []string{"-disks.sameDevice", beyondBudget})...)
	if err != nil {
		return err
	}
	return b.inScratch(func() error {
		root := b.dir
		g, err := m.startOn(slices.Repeat(slowDisks{{dir: filepath.Join(root, "d1")}}, surviveDisks))
		if err != nil {
			return err
		}
		empty, err := spaceBelow(root)
		if err != nil {
			return err
		}
		c, body, order := newS3Client(g, 64), randomBodies(1, size)[0], shuffled(count)
		if err := c.each(count, func(i int) error {
			return b.waitFor(time.Minute, func() error { return c.do(http.MethodPut, "/"+manyKey(order[i]), body, skip) })
		}); err != nil {
			return err
		}
		if err := m.post("/vol/erasure/set?collection=&policy=auto"); err != nil {
			return err
		}
		if err := m.await(func(now upkeep) bool { return !now.working && !now.plain }); err != nil {
			return err
		}
		b.stopAll() // then all metadata is in its files
		full, err := spaceBelow(root)
		volumes, metadata := (full.volumes-empty.volumes)/(count*size), (full.metadata-empty.metadata)/(count*size)
		b.record("bytes on disk for each byte: in all / in volumes / in the metadata", volumes+metadata, volumes, metadata)
		b.atMost("bytes on disk for each further byte", volumes+metadata, 2.5, "")
		b.note("Raft's logs, which have a bound", full.raft/1e6, "MB")
		return err
	})
}

// space is the bytes that files take on their disks.
type space struct{ volumes, metadata, raft float64 }

func spaceBelow(root string) (s space, err error) {
	err = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		var info syscall.Stat_t
		if err == nil {
			err = syscall.Stat(path, &info)
		}
		switch bytes := float64(info.Blocks * 512); {
		case errors.Is(err, fs.ErrNotExist): // a running server has removed it
			return nil
		case err != nil || filepath.Dir(path) == root: // the bench's own files
		case filepath.Base(filepath.Dir(path)) == "raft":
			s.raft += bytes
		case d.Name() == "filer.db":
			s.metadata += bytes
		default:
			s.volumes += bytes
		}
		return err
	})
	return s, err
}

// massDeletion measures what the deletion of a bucket asks of a spinning disk. The order of its keys has nothing to do with that of its chunks.
func (b isolatedBench) massDeletion() error {
	const count, size = 20_000, 4 << 10
	return b.onSlowDisks(1, func(disks slowDisks) error {
		m, err1 := newMachine(filepath.Join(disks[0].dir, "weed"))
		filer, err2 := freeAddr()
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		if err := disks.undelayed(func() error {
			if err := errors.Join(b.fillStore(m, count, size), disks.remount()); err != nil {
				return err
			}
			if err := b.startMachine(m, "-filer", "-filer.port="+port(filer), "-volume.scrubMBps=0"); err != nil {
				return err
			}
			return b.waitFor(time.Minute, func() error { return newS3Client(m.gateway, 1).getSized("/"+manyKey(0), size) })
		}); err != nil {
			return err
		}
		w, err := disks.during(func() error { return b.deleteObjects(m.gateway, filer, count) })
		b.record("for each object: disk time in ms / seeks / flushes", float64(w.BusyMicros)/1e3/count, float64(w.Seeks)/count, float64(w.Flushes)/count)
		return err
	})
}
