package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"weed/s3/checksum"
)

// A stripeJob is a row of the table for stripes.
type stripeJob struct {
	name                 string
	method               string // "" for the parts of one upload
	clients, count, size int
	goal                 float64 // against MinIO; 0 for none
}

// The reads are of the first job's objects, and each object is read once.
var stripeJobs = []stripeJob{
	{"PUT of 16 MiB", http.MethodPut, surviveClients, surviveLarge, 16 << 20, 1.2},
	{"cold GET of 16 MiB, one client", http.MethodGet, 1, 16, 16 << 20, 1},
	{"cold GET of 16 MiB", http.MethodGet, surviveClients, 72, 16 << 20, 3},
	{"PUT of 64 MiB", http.MethodPut, surviveClients, 32, 64 << 20, 1},
	{"parts of 8 MiB", "", surviveClients, 128, 8 << 20, 1.4},
	{"PUT of 4 MiB", http.MethodPut, surviveClients, 192, 4 << 20, 1.6},
	{"PUT of 1 MiB", http.MethodPut, surviveClients, 320, 1 << 20, 1.8},
	{"PUT of 16 MiB, one client", http.MethodPut, 1, 24, 16 << 20, 0.9},
	{"PUT of 64 KiB, which is no stripe", http.MethodPut, surviveClients, 320, 64 << 10, 0},
}

func (j stripeJob) bytes() float64 { return float64(j.count * j.size) }

// spinningStripes compares stripes of 6+2 and MinIO with two parity shards, on eight modelled disks.
func (b isolatedBench) spinningStripes() error {
	phases := map[string][]phase{}
	err := b.eachSurvivor(2, nil, func(s survivor) error {
		return s.run(surviveDisks, func() (err error) {
			phases[s.name], err = s.stripeJobs()
			return err
		})
	})
	if err != nil {
		return err
	}
	b.atMost("bytes written for each byte of 16 MiB", float64(phases["weed"][0].WrittenBytes)/stripeJobs[0].bytes(), 1.4, "")
	for i, theirs := range phases["MinIO"] {
		if j := stripeJobs[i]; j.goal > 0 {
			b.ratio(j.name+", against MinIO", theirs.clock.Seconds()/phases["weed"][i].clock.Seconds(), j.goal)
		}
	}
	return nil
}

func (s survivor) stripeJobs() (phases []phase, err error) {
	if err := s.disks.undelayed(s.warmUp); err != nil {
		return nil, err
	}
	unread := rand.New(rand.NewPCG(3, 4)).Perm(surviveLarge) //nolint:gosec // not the order in which they were written
	for i, j := range stripeJobs {
		objects := shuffled(j.count)
		for n := range objects {
			objects[n] += 1000 * i
		}
		if j.method == http.MethodGet && len(unread) == surviveLarge {
			const first = 8 // with which the servers connect
			err = s.disks.undelayed(func() error {
				if err := errors.Join(s.restart(), s.warmUp()); err != nil {
					return err
				}
				_, err := s.requests(j.method, first, j.size, unread[:first])
				return err
			})
			unread = unread[first:]
		}
		if j.method == http.MethodGet {
			objects, unread = unread[:j.count], unread[j.count:]
		}
		p, failure := s.stripeJob(j, objects)
		if err = errors.Join(err, failure); err != nil {
			return nil, fmt.Errorf("%s: %w", j.name, err)
		}
		phases = append(phases, p)
	}
	return phases, nil
}

func (s survivor) stripeJob(j stripeJob, objects []int) (p phase, err error) {
	syscall.Sync() // or the images of the models would be written during the measurement
	if err := recycleMemory(3 * j.count * j.size); err != nil {
		return p, err
	}
	if j.method != "" {
		p, err = s.requests(j.method, j.clients, j.size, objects)
	} else {
		part, crc := unsignedBody(j.size), checksum.CRC32.New()
		crc.Write(part.bytes)
		p, err = s.disks.timed(func() error {
			return newS3Client(s.g, j.clients).upload("parts", part, checksum.Encode(crc.Sum(nil)), j.count)
		})
	}
	if n := float64(j.count); err == nil {
		if j.goal > 0 {
			s.rows.add(j.name, j.bytes()/1e6/p.clock.Seconds())
		}
		fmt.Printf("  %-5s %-34s %6.1f MB/s, and %6.1f by the busiest disk; %5.1f seeks and %4.1f flushes each\n", s.name, j.name,
			j.bytes()/1e6/p.clock.Seconds(), j.bytes()/1e6/p.busiest.Seconds(), float64(p.Seeks)/n, float64(p.Flushes)/n)
	}
	return p, err
}

// warmUp creates the volumes and connections.
func (s survivor) warmUp() error {
	if s.machine != nil {
		if err := s.awaitStripes(s.g, s.machine.url("/vol/status")); err != nil {
			return err
		}
	}
	_, err := s.put(surviveClients, 0, surviveClients, 65<<10)
	return err
}

// awaitStripes writes until the columns grow. A store writes copies while its disks are still joining.
func (b isolatedBench) awaitStripes(g *gateway, statusURL string) error {
	before, err := countFragments(statusURL)
	if err != nil {
		return err
	}
	c, body := newS3Client(g, 1), unsignedBody(1<<20)
	defer c.http.CloseIdleConnections()
	return b.waitFor(2*time.Minute, func() error {
		err := c.do(http.MethodPut, fmt.Sprint("/first/", time.Now().UnixNano()), body, skip)
		time.Sleep(time.Second)
		now, failure := countFragments(statusURL)
		if now <= before {
			err = errors.Join(err, errors.New("the store writes no stripes"))
		}
		return errors.Join(err, failure)
	})
}

func countFragments(statusURL string) (n uint64, err error) {
	copies, err := listCopies(statusURL)
	for _, c := range copies {
		if c.Column.Set != 0 {
			n += c.FileCount
		}
	}
	return n, err
}

// flashStripes compares stripes of 6+2 and MinIO in eight directories of the machine's own disk.
func (b isolatedBench) flashStripes() error {
	fleets, err := b.eightWithStripes()
	if err != nil {
		return err
	}
	return b.compareOnFlash(fleets, "")
}

// compareOnFlash measures large objects in weed and MinIO. row is "" if the manual has none.
func (b isolatedBench) compareOnFlash(fleets []*fleet, row string) error {
	all, err := b.objectTurns(fleets)
	if err != nil {
		return err
	}
	mb := float64(b.objectCount()) * objectBytes / 1e6
	for i, f := range all {
		b.note(fleets[i].name+": PUT of 16 MiB", f.puts.rate(mb), "MB/s")
		b.note(fleets[i].name+": GET of 16 MiB", f.gets.rate(mb), "MB/s")
		if row != "" {
			b.rows.add(row, f.puts.rate(mb), f.gets.rate(mb))
		}
	}
	b.ratio(fleets[0].name+": PUT against MinIO", all[0].puts.rate(mb)/all[1].puts.rate(mb), 1)
	return nil
}

func (b isolatedBench) threeWithStripes() ([]*fleet, error) {
	c, err := b.startCluster("-survive=1")
	if err != nil {
		return nil, err
	}
	theirs, err := b.startFleet(threeMinIOs)
	err = errors.Join(err, b.awaitStripes(c.machines[0].gateway, "http://"+c.machines[0].master+"/vol/status"))
	return []*fleet{{threeWeeds.name, c.gateways()}, theirs}, err
}

func (b isolatedBench) eightWithStripes() ([]*fleet, error) {
	m, err := b.machineOfDisks("-survive=2", "-disks.sameDevice")
	if err = errors.Join(err, os.Setenv("MINIO_STORAGE_CLASS_STANDARD", "EC:2")); err != nil {
		return nil, err
	}
	pattern := fmt.Sprintf("d{1...%d}", surviveDisks)
	ours, err1 := m.startIn(filepath.Join(b.dir, "disks", pattern))
	theirs, err2 := b.startMinIO(pattern)
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	return []*fleet{{"weed in eight directories", []*gateway{ours}}, {"MinIO in eight directories", []*gateway{theirs}}}, b.awaitStripes(ours, m.url("/vol/status"))
}
