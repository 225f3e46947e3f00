package main

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"time"

	"weed/client"
	"weed/internal/wire"
)

// The rows of the tables for eight disks of which two may fail.
const (
	firstPuts     = "PUT of 16 MiB, at first"
	sustainedPuts = "PUT of 16 MiB, sustained"
	mediumPuts    = "PUT of 1 MiB, sustained, with 5 % deleted before the encoding"
	rewrites      = "PUT of 16 MiB over old objects, sustained"
	oneReader     = "cold GET of 16 MiB from shards, one client"
	manyReaders   = "the same, 16 clients"
	putSeeks      = "one PUT of 16 MiB: seeks / flushes"
)

const (
	surviveDisks, surviveClients = 8, 16
	surviveLarge, surviveMedium  = 96, 1024 // objects of 16 MiB, and of 1 MiB
)

// A survivor is a store that survives the loss of some of its disks.
type survivor struct {
	*spinner
	machine     *machineOfDisks // nil for MinIO, which writes its shards at once
	memoryGroup string          // keeps the page cache smaller than the volumes, as it is in a real store
}

// surviveFlags let no encoding and no vacuum begin by itself. Without the flag for stripes, the PUTs after the first encoding would get stripes.
var surviveFlags = []string{"-erasure=off", "-erasure.stripes=false", "-erasure.after=1s", "-master.garbageThreshold=1"}

func (b isolatedBench) eachSurvivor(losses int, flags []string, measure func(survivor) error) error {
	m, err := b.machineOfDisks(append(flags, fmt.Sprint("-survive=", losses))...)
	if err = errors.Join(err, os.Setenv("MINIO_STORAGE_CLASS_STANDARD", fmt.Sprint("EC:", losses))); err != nil {
		return err
	}
	stores := []survivor{{spinner: &spinner{isolatedBench: b, name: "weed", start: m.startOn}, machine: m}}
	if _, err := exec.LookPath(b.minio); err == nil {
		stores = append(stores, survivor{spinner: &spinner{isolatedBench: b, name: "MinIO", start: b.minioOnSlowDisks}})
	}
	for _, s := range stores {
		if err := measure(s); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return nil
}

// spinningSurvive compares -survive=2 and MinIO with two parity shards. weed pays for its encodings and vacuums later. They are measured
// apart, with empty caches, and their time is added for the sustained rates.
func (b isolatedBench) spinningSurvive() error {
	group, err := newMemoryGroup(1 << 30)
	if err != nil {
		return err
	}
	defer func() { _ = b.retry(func() error { return os.Remove(group) }) }() // an empty group does no harm
	return b.eachSurvivor(2, surviveFlags, func(s survivor) error {
		s.memoryGroup = group
		if err := s.run(surviveDisks, s.largeWrites, s.shardReads, s.overwrites); err != nil {
			return err
		}
		return s.run(surviveDisks, s.mediumWrites)
	})
}

// rates reports how fast a phase has handled so many bytes, with the goals for the clock and for the busiest disk.
func (s survivor) rates(row string, p phase, bytes int, clock, busiest float64) {
	mb := float64(bytes) / 1e6
	s.report(row, goal{value: mb / p.clock.Seconds(), least: clock}, goal{value: mb / p.busiest.Seconds(), least: busiest})
}

// requests sends a request for each of some objects.
func (s survivor) requests(method string, clients, size int, objects []int) (phase, error) {
	c, body := newS3Client(s.g, clients), newS3Body(nil)
	defer c.http.CloseIdleConnections()
	if method == http.MethodPut {
		body = s3Body{randomBodies(1, size)[0].bytes, "UNSIGNED-PAYLOAD"} // the models need the processors, too
	}
	return s.disks.timed(func() error {
		return c.each(len(objects), func(i int) error {
			if method == http.MethodGet {
				return c.getSized(spunKey(size, objects[i]), size)
			}
			return c.do(method, spunKey(size, objects[i]), body, skip)
		})
	})
}

// shuffled returns the numbers below n, in the same order in each run.
func shuffled(n int) []int { return rand.New(rand.NewPCG(1, 2)).Perm(n) } //nolint:gosec // no secret

// fill writes the objects, after a few that create the volumes and connections. The first object alone creates all volumes.
func (s survivor) fill(count, size int) (phase, error) {
	if err := s.disks.undelayed(func() error {
		_, err1 := s.put(1, 0, 1, 64<<10)
		_, err2 := s.put(surviveClients, 0, surviveClients, 512<<10)
		return errors.Join(err1, err2)
	}); err != nil {
		return phase{}, err
	}
	if err := recycleMemory(6 * size * count); err != nil { // three copies, in the caches of the disks and of their images
		return phase{}, err
	}
	return s.requests(http.MethodPut, surviveClients, size, shuffled(count))
}

func (s survivor) largeWrites() error {
	const bytes = surviveLarge * 16 << 20
	writes, err := s.fill(surviveLarge, 16<<20)
	if err != nil {
		return err
	}
	s.rates(firstPuts, writes, bytes, 150, 200)
	s.report(putSeeks, goal{value: float64(writes.Seeks) / surviveLarge}, goal{value: float64(writes.Flushes) / surviveLarge, most: 16})
	encoding, err := s.encode(bytes, 0)
	if err == nil {
		s.rates(sustainedPuts, writes.then(encoding), bytes, 70, 90)
	}
	return err
}

func (s survivor) mediumWrites() error {
	const bytes, deleted = surviveMedium << 20, surviveMedium / 20
	writes, err := s.fill(surviveMedium, 1<<20)
	if err != nil {
		return err
	}
	some := shuffled(deleted) // the lowest numbers, which were written at random times
	if _, err := s.requests(http.MethodDelete, surviveClients, 1<<20, some); err != nil {
		return err
	}
	encoding, err := s.encode(bytes, deleted<<20)
	if err == nil {
		s.rates(mediumPuts, writes.then(encoding), bytes, 60, 0)
	}
	return err
}

func (s survivor) shardReads() error {
	if err := s.disks.undelayed(s.restart); err != nil {
		return err
	}
	objects := rand.New(rand.NewPCG(3, 4)).Perm(surviveLarge) //nolint:gosec // not the order in which they were written
	const warmUp, few = 12, 24
	_, err1 := s.requests(http.MethodGet, warmUp, 16<<20, objects[:warmUp]) // the groups form, and servers connect
	one, err2 := s.requests(http.MethodGet, 1, 16<<20, objects[warmUp:few])
	many, err3 := s.requests(http.MethodGet, surviveClients, 16<<20, objects[few:])
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	s.rates(oneReader, one, (few-warmUp)*16<<20, 90, 0)
	s.rates(manyReaders, many, (surviveLarge-few)*16<<20, 300, 0)
	return nil
}

// overwrites is one cycle of a store that stays equally full: the share of the objects at which a vacuum begins is replaced at random.
func (s survivor) overwrites() error {
	const replaced = surviveLarge * 3 / 10
	writes, err := s.requests(http.MethodPut, surviveClients, 16<<20, rand.New(rand.NewPCG(5, 6)).Perm(surviveLarge)[:replaced]) //nolint:gosec // see above
	if err != nil {
		return err
	}
	vacuums, err := s.settle(replaced*16<<20, 0, "/vol/vacuum?garbageThreshold=0.001")
	if err == nil {
		s.rates(rewrites, writes.then(vacuums), replaced*16<<20, 0, 0)
	}
	return err
}

func (s survivor) encode(bytes int, garbage uint64) (phase, error) {
	return s.settle(garbage, uint64(bytes), "/vol/erasure/set?collection=&policy=auto")
}

// settle waits for some garbage to show, and starts weed with empty caches and little memory. Then it posts an order, and measures until all volumes
// are in shards, and have no more garbage than may be left.
func (s survivor) settle(garbage, left uint64, order string) (phase, error) {
	m := s.machine
	if m == nil {
		return phase{}, nil
	}
	m.launcher = inGroup(s.memoryGroup)
	defer func() { m.launcher = nil }()
	if err := s.disks.undelayed(func() error {
		if err := m.await(func(now upkeep) bool { return now.garbage >= garbage }); err != nil {
			return err
		}
		return s.restart()
	}); err != nil {
		return phase{}, err
	}
	const warmUp = 12 * time.Second // a new leader first waits for all disks to report
	time.Sleep(warmUp)
	if err := recycleMemory(3 << 30); err != nil {
		return phase{}, err
	}
	return s.disks.timed(func() error {
		if err := m.post(order); err != nil {
			return err
		}
		return m.await(func(now upkeep) bool { return !now.working && !now.plain && now.garbage <= left })
	})
}

func (m *machineOfDisks) post(path string) error {
	resp, err := http.Post(m.url(path), "", nil) //nolint:noctx // loopback
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if text, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s: %s", path, resp.Status, text)
	}
	return nil
}

// upkeep is how far a store is with its encodings and vacuums.
type upkeep struct {
	working, plain bool // any volume
	garbage        uint64
}

func (m *machineOfDisks) await(done func(upkeep) bool) error {
	return m.waitFor(20*time.Minute, func() error {
		var status client.ErasureStatus
		copies, err := listCopies(m.url("/vol/status"))
		if err = errors.Join(err, getJSON(m.url("/vol/erasure"), &status)); err != nil {
			return err
		}
		var now upkeep
		for _, v := range status.Volumes {
			now.working = now.working || v.Doing != "" || v.State == client.ErasureEncoding
		}
		for _, c := range copies {
			now.plain = now.plain || c.FileCount > 0 && c.ShardedBytes == 0
			now.garbage += c.DeletedByteCount / 3
		}
		if !done(now) {
			return fmt.Errorf("the volumes are %+v: %+v", now, status.Volumes)
		}
		return nil
	})
}

// listCopies returns what all servers hold.
func listCopies(statusURL string) (all []wire.VolumeInfo, err error) {
	var list struct {
		Volumes struct {
			DataCenters map[string]map[string]map[string][]wire.VolumeInfo
		}
	}
	err = getJSON(statusURL, &list)
	for _, copies := range list.Volumes.DataCenters["DefaultDataCenter"]["DefaultRack"] {
		all = append(all, copies...)
	}
	return all, err
}
