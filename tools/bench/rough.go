package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// The rows of the table for dead disks, slow links and small ranges.
const (
	burstPuts    = "PUT of 16 MiB from a new store's first second, in MB per second"
	deadPuts     = "PUT of 16 MiB with a dead disk, in MB per second"
	slowPuts     = "24 uploads of 16 MiB at 10 Mbit/s each: disk time in ms to write one / seeks to read it"
	largeDeletes = "DELETE of 64 MiB: seeks"
	flashRanges  = "cold range of 4 KiB on flash: KiB read"
	deadRanges   = "range of 4 KiB with a dead disk: KiB over sockets"
	slowReaders  = "three disks, one dead, 120 readers of 100 KB/s: bytes over sockets for each byte"
)

// roughDays compares stripes and MinIO where a disk is dead, or clients are slow or read little.
func (b isolatedBench) roughDays() error {
	err := b.eachSurvivor(2, nil, func(s survivor) error {
		// The first burst has no time for recycleMemory after the start. Without it, only the store that runs first would pay for the host.
		start := s.start
		s.start = func(disks slowDisks) (*gateway, error) {
			s.start = start
			if err := recycleMemory(3 * int(stripeJobs[0].bytes())); err != nil {
				return nil, err
			}
			return start(disks)
		}
		return s.run(surviveDisks, s.firstBurst, s.slowUploads, s.deletions, s.ranges, s.degradedPuts)
	})
	if err != nil {
		return err
	}
	return b.eachSurvivor(1, nil, func(s survivor) error { return s.run(3, s.slowDownloads) })
}

// numbers returns n numbers of objects, from first on.
func numbers(first, n int) []int {
	all := shuffled(n)
	for i := range all {
		all[i] += first
	}
	return all
}

// largePuts returns the rate of PUTs of 16 MiB in MB per second.
func (s survivor) largePuts(first int) (float64, error) {
	j := stripeJobs[0]
	j.goal = 0
	p, err := s.stripeJob(j, numbers(first, j.count))
	return j.bytes() / 1e6 / p.clock.Seconds(), err
}

func (s survivor) firstBurst() error {
	p, err := s.requests(http.MethodPut, surviveClients, 16<<20, shuffled(surviveLarge))
	if err != nil {
		return err
	}
	s.report(burstPuts, goal{value: stripeJobs[0].bytes() / 1e6 / p.clock.Seconds()})
	s.note(s.name+": bytes written for each byte", float64(p.WrittenBytes)/stripeJobs[0].bytes(), "")
	return s.notePeak("quick uploads")
}

func (s survivor) notePeak(after string) error {
	peak, err := s.g.memory("VmHWM")
	s.note(s.name+": peak memory of the gateway after "+after, float64(peak>>20), "MiB")
	return err
}

// A slowLink is a connection with a rate in bytes per second.
type slowLink struct {
	net.Conn
	rate int
}

func (l slowLink) Write(b []byte) (int, error) {
	time.Sleep(time.Duration(len(b)) * time.Second / time.Duration(l.rate))
	return l.Conn.Write(b)
}

func (l slowLink) Read(b []byte) (int, error) {
	n, err := l.Conn.Read(b)
	time.Sleep(time.Duration(n) * time.Second / time.Duration(l.rate))
	return n, err
}

func (s survivor) slowClient(connections, rate int) *s3Client {
	c := newS3Client(s.g, connections)
	c.http.Transport = &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if tcp, ok := conn.(*net.TCPConn); ok {
			err = tcp.SetReadBuffer(128 << 10) // loopback would take megabytes at once, which no slow link does
		}
		return slowLink{conn, rate}, err
	}}
	return c
}

func (s survivor) slowUploads() error {
	const first, uploads = 1000, 24
	c, body := s.slowClient(uploads, 10e6/8), unsignedBody(16<<20)
	writes, err := s.disks.during(func() error {
		return c.each(uploads, func(i int) error { return c.do(http.MethodPut, spunKey(16<<20, first+i), body, skip) })
	})
	if err = errors.Join(err, s.notePeak("slow uploads")); err != nil {
		return err
	}
	if err := s.disks.undelayed(func() error {
		_, err := s.requests(http.MethodPut, 4, 64<<20, shuffled(deletedObjects))
		return errors.Join(err, s.coldStart())
	}); err != nil {
		return err
	}
	reads, err := s.requests(http.MethodGet, 1, 16<<20, numbers(first, uploads))
	s.report(slowPuts, goal{value: float64(writes.BusyMicros) / 1e3 / uploads, most: 500}, goal{value: float64(reads.Seeks) / uploads, most: 8})
	return err
}

// coldStart restarts the store with empty caches, and leaves nothing of that to be written later.
func (s survivor) coldStart() error {
	defer unix.Sync()
	if err := s.restart(); err != nil {
		return err
	}
	return s.warmUp()
}

const deletedObjects = 8

// deletions counts all seeks of the two seconds after each DELETE, because both stores free the data in the background.
func (s survivor) deletions() error {
	cost, err := s.cost(1, deletedObjects, func(c *s3Client, i int) error {
		defer time.Sleep(2 * time.Second)
		return c.do(http.MethodDelete, spunKey(64<<20, i), newS3Body(nil), skip)
	})
	s.report(largeDeletes, goal{value: cost.seeks})
	return err
}

// ranges has the disks pass for flash, and leaves one of them dead.
func (s survivor) ranges() error {
	read := func() (diskCost, error) {
		return s.cost(1, surviveLarge, func(c *s3Client, i int) error {
			from := i * (16 << 20 / surviveLarge)
			return c.do(http.MethodGet, spunKey(16<<20, i), newS3Body(nil), skip, "range", fmt.Sprintf("bytes=%d-%d", from, from+4<<10-1))
		})
	}
	return s.disks.undelayed(func() error {
		for _, d := range s.disks {
			if err := os.WriteFile(d.queueFile("rotational"), []byte("0"), 0); err != nil {
				return err
			}
		}
		if err := s.coldStart(); err != nil {
			return err
		}
		cold, err := read()
		if err = errors.Join(err, s.killDisk()); err != nil {
			return err
		}
		moved, err := overSockets(func() error { _, err := read(); return err })
		s.report(flashRanges, goal{value: cold.readMiB * 1024, most: 150})
		s.report(deadRanges, goal{value: moved / 1024 / surviveLarge, most: 150})
		return err
	})
}

func (s survivor) degradedPuts() error {
	rate, err := s.largePuts(2000)
	s.report(deadPuts, goal{value: rate})
	return err
}

// killDisk shuts the file system of the first disk down, so that each operation fails. It gives the store time to notice.
func (s survivor) killDisk() error {
	const shutDown, withoutFlush, noticeTime = 0x8004587d, 2, 20 * time.Second // EXT4_IOC_SHUTDOWN
	dir, err := os.Open(s.disks[0].dir)
	if err != nil {
		return err
	}
	defer time.Sleep(noticeTime)
	return errors.Join(unix.IoctlSetPointerInt(int(dir.Fd()), shutDown, withoutFlush), dir.Close())
}

// overSockets returns the bytes that have crossed the loopback interface of the bench's own network while do ran.
func overSockets(do func() error) (float64, error) {
	count := func() (bytes float64, err error) {
		text, err := os.ReadFile("/proc/net/dev")
		if _, counters, _ := strings.Cut(string(text), " lo:"); err == nil {
			_, err = fmt.Sscan(counters, &bytes)
		}
		return bytes, err
	}
	before, err1 := count()
	err2 := do()
	after, err3 := count()
	return after - before, errors.Join(err1, err2, err3)
}

func (s survivor) slowDownloads() error {
	const readers, objects, size = 120, 24, 4 << 20
	if err := s.disks.undelayed(func() error {
		if err := s.warmUp(); err != nil {
			return err
		}
		_, err := s.requests(http.MethodPut, 4, size, shuffled(objects))
		return errors.Join(err, s.killDisk())
	}); err != nil {
		return err
	}
	var got atomic.Int64
	c := s.slowClient(readers, 100e3)
	moved, err := overSockets(func() error {
		return c.each(readers, func(i int) error {
			return c.do(http.MethodGet, spunKey(size, i%objects), newS3Body(nil), func(_ http.Header, body io.Reader) error {
				n, err := io.Copy(io.Discard, body)
				got.Add(n)
				return err
			})
		})
	})
	s.report(slowReaders, goal{value: moved / float64(got.Load()), most: 3})
	return err
}
