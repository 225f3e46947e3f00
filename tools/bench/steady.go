package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/task/pause"
)

const (
	steadyDiskBytes, steadyObjectBytes, steadyClients = 1 << 30, 8 << 20, 8
	steadyTime                                        = 90 * time.Second
	// agingPuts write more than the disks hold.
	agingPuts = 900
)

// A steadyLoad deletes as much as it writes.
type steadyLoad struct {
	name        string
	keeps       []int // the objects of each bucket. The buckets get their PUTs in turn
	atRandom    bool  // a PUT replaces any object. Otherwise the oldest object of its bucket is deleted
	goal        float64
	mostWritten float64 // for each byte; 0 for no goal
}

var (
	oneRetention  = steadyLoad{"one retention time", []int{400}, false, 1, 2.3}
	twoRetentions = steadyLoad{"two retention times", []int{80, 320}, false, 0.8, 2.3}
	// These objects take 80 % of the space that weed status calls usable.
	randomOverwrites = steadyLoad{"random overwrites", []int{450}, true, 0.35, 0}
)

// compare measures an aged store of eight small disks, beside MinIO.
func (l steadyLoad) compare(b isolatedBench) error {
	b.diskBytes = steadyDiskBytes
	rates := map[string]float64{}
	err := b.eachSurvivor(2, []string{"-volume.max=0"}, func(s survivor) error {
		r := &steadyRun{survivor: s, load: l, body: unsignedBody(steadyObjectBytes)}
		return s.run(surviveDisks, func() (err error) {
			rates[s.name], err = r.measure()
			return err
		})
	})
	if err == nil && rates["MinIO"] > 0 {
		b.ratio(l.name+", against MinIO", rates["weed"]/rates["MinIO"], l.goal)
	}
	return err
}

// A steadyRun is one load on one store.
type steadyRun struct {
	survivor
	load    steadyLoad
	body    s3Body
	buckets []*s3Client

	puts, refused atomic.Int64
}

func (r *steadyRun) measure() (mbPerSecond float64, err error) {
	if err := r.disks.undelayed(r.prepare); err != nil {
		return 0, err
	}
	stop := r.watchStatus()
	err = r.disks.undelayed(func() error { return r.write(func() bool { return r.puts.Load() < agingPuts }) })
	aged, end := r.puts.Load(), time.Now().Add(steadyTime)
	p, failure := r.disks.timed(func() error { return r.write(func() bool { return err == nil && time.Now().Before(end) }) })
	unwell := stop()
	if err = errors.Join(err, failure); err != nil {
		return 0, err
	}
	puts := float64(r.puts.Load() - aged)
	mb := puts * steadyObjectBytes / 1e6
	written := float64(p.WrittenBytes) / 1e6 / mb
	fmt.Printf("  %-5s %s: %.1f MB/s, and %.1f by the busiest disk; %.2f bytes written and %.2f read for each byte; %.1f seeks and %.1f flushes each\n", r.name, r.load.name,
		mb/p.clock.Seconds(), mb/p.busiest.Seconds(), written, float64(p.ReadBytes)/1e6/mb, float64(p.Seeks)/puts, float64(p.Flushes)/puts)
	r.rows.add(r.load.name, mb/p.clock.Seconds(), written)
	if r.machine != nil {
		r.atMost("PUTs refused", float64(r.refused.Load()), 0, "")
		r.atMost("times that weed status was not well", float64(unwell), 0, "")
		if r.load.mostWritten > 0 {
			r.atMost("bytes written for each byte", written, r.load.mostWritten, "")
		}
	}
	return mb / p.clock.Seconds(), nil
}

func (r *steadyRun) prepare() error {
	for i := range r.load.keeps {
		c := newS3Client(r.g, steadyClients)
		c.bucket, r.buckets = fmt.Sprint("steady-", i), append(r.buckets, c)
		if err := c.do(http.MethodPut, "", newS3Body(nil), skip); err != nil {
			return err
		}
	}
	return r.warmUp()
}

func (r *steadyRun) write(more func() bool) error {
	return r.buckets[0].each(steadyClients, func(int) (err error) {
		for err == nil && more() {
			err = r.step(int(r.puts.Add(1) - 1))
		}
		return err
	})
}

func (r *steadyRun) step(put int) error {
	c, keeps, n := r.buckets[put%len(r.buckets)], r.load.keeps[put%len(r.buckets)], put/len(r.buckets)
	if r.load.atRandom && n >= keeps {
		n = rand.New(rand.NewPCG(uint64(n), 1)).IntN(keeps) //nolint:gosec // the same objects in each run
	}
	err := r.waitFor(time.Minute, func() error {
		err := c.do(http.MethodPut, fmt.Sprint("/", n), r.body, skip)
		if err != nil && r.refused.Add(1) == 1 {
			fmt.Printf("  %s has refused: %v\n", r.name, err)
		}
		return err
	})
	if err != nil || n < keeps {
		return err
	}
	return c.do(http.MethodDelete, fmt.Sprint("/", n-keeps), newS3Body(nil), skip)
}

// watchStatus runs weed status every five seconds. stop returns how often it has reported a problem.
func (r *steadyRun) watchStatus() (stop func() int) {
	ctx, cancel := context.WithCancel(r.ctx)
	var watching sync.WaitGroup
	unwell := 0
	watching.Go(func() {
		for r.machine != nil && pause.For(ctx, 5*time.Second) {
			status := exec.Command(r.weed, "status", fmt.Sprint("-master=127.0.0.1:", r.machine.masters), "-secretFile="+r.disks[0].dir+"/cluster.secret")
			if out, err := status.CombinedOutput(); err != nil {
				if unwell++; unwell == 1 {
					fmt.Printf("%s", out)
				}
			}
		}
	})
	return func() int {
		cancel()
		watching.Wait()
		return unwell
	}
}
