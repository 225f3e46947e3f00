package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/client"
	"weed/internal/wire"
)

// The rows of the table for background work.
const (
	busyLatency   = "99th percentile of cold GETs of 64 KiB at half load, in ms: alone / beside a scrub / beside a vacuum"
	scrubShare    = "scrub, in % of the transfer rate: idle disk / saturated disk"
	vacuumShare   = "vacuum, the same"
	healRate      = "one of eight disks is replaced, in % of one disk's rate: three copies / 6+2"
	encodeLatency = "that percentile on one of three disks, in ms: alone / beside encodings"
)

const (
	modelRate      = 150e6 // of tools/slowdisk, in bytes per second
	coldBlobBytes  = 64 << 10
	halfLoad       = 55 // GETs per second
	coldBlobs      = 8192
	backgroundTime = 8 * time.Second
)

// A slowStore is a master, and a volume server on each modelled disk.
type slowStore struct {
	isolatedBench
	disks   slowDisks
	master  *process
	addrs   []string
	servers []*process
	client  *client.Client
	sent    atomic.Int64 // requests for blobs
}

// backgroundWork measures how scrubs, vacuums, encodings and repairs use spinning disks.
func (b isolatedBench) backgroundWork() error {
	return errors.Join(b.onSlowStore(1, (*slowStore).sharing), b.onSlowStore(3, (*slowStore).besideEncoding), b.onSlowStore(8, (*slowStore).healing))
}

func (b isolatedBench) onSlowStore(count int, measure func(*slowStore) error) error {
	return b.onSlowDisks(count, func(disks slowDisks) (err error) {
		s := &slowStore{isolatedBench: b, disks: disks, addrs: make([]string, count+1), servers: make([]*process, count)}
		for i := range s.addrs {
			if s.addrs[i], err = freeAddr(); err != nil {
				return err
			}
		}
		addr := s.addrs[count]
		if s.master, err = b.start(addr, b.weed, "master", "-port="+port(addr), "-mdir="+filepath.Join(b.dir, fmt.Sprint("master-", count)),
			"-pulseSeconds=1", "-garbageThreshold=1", "-repairDelay=1s"); err != nil {
			return err
		}
		if s.client, err = client.New(client.Config{Masters: []string{addr}}); err != nil {
			return err
		}
		return errors.Join(measure(s), s.client.Close())
	})
}

func (s *slowStore) startServer(i, scrubMBps int) (err error) {
	s.servers[i], err = s.start(s.addrs[i], s.weed, "volume", "-port="+port(s.addrs[i]), "-dir="+filepath.Join(s.disks[i].dir, "weed"),
		"-mserver="+s.master.addr, "-max=100", "-pulseSeconds=1", fmt.Sprint("-scrubMBps=", scrubMBps))
	if err != nil {
		return err
	}
	return s.wait(func() error { return getJSON("http://"+s.addrs[i]+"/readyz", nil) })
}

// restart starts all volume servers with empty caches.
func (s *slowStore) restart(scrubMBps int) error {
	return s.disks.undelayed(func() error {
		for _, p := range s.servers {
			if p != nil {
				p.stop()
			}
		}
		err := s.disks.remount()
		syscall.Sync() // or the system would write the images of the models in the middle of a measurement, and delay their reads
		for i := range s.servers {
			err = errors.Join(err, s.startServer(i, scrubMBps))
		}
		return err
	})
}

func (s *slowStore) send(method string, fids fidRange, i int, body []byte) error {
	s.sent.Add(1)
	path := fmt.Sprintf("/%s,%x%s", fids.volume, fids.first+uint64(i), fids.cookie)
	status, text, err := s.client.Forward(s.ctx, &client.Request{Method: method, Host: fids.server, Path: path, Body: body}, nil)
	if err == nil && status/100 != 2 {
		err = fmt.Errorf("%s %s: %d %s", method, path, status, text)
	}
	return err
}

// fill creates a volume in a collection of its own.
func (s *slowStore) fill(collection, replication string, blobs, size int) (fids fidRange, err error) {
	query := fmt.Sprintf("collection=%s&replication=%s&count=", collection, replication)
	err = s.disks.undelayed(func() (err error) {
		if err = s.wait(func() error { return getJSON("http://"+s.master.addr+"/vol/grow?"+query+"1", nil) }); err == nil {
			fids, err = (&store{master: s.master}).assignWith(query + strconv.Itoa(blobs))
		}
		var puts errgroup.Group
		puts.SetLimit(16)
		data := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{}).Read(data)
		for i := 0; i < blobs && err == nil; i++ {
			puts.Go(func() error { return s.send(http.MethodPut, fids, i, data) })
		}
		return errors.Join(err, puts.Wait())
	})
	return fids, err
}

// A readLoad reads cold blobs for backgroundTime, and returns the 99th percentile in ms if it measures that.
type readLoad func(fidRange) (float64, error)

// atHalfLoad sends requests at random times, whether or not earlier requests have ended.
func (s *slowStore) atHalfLoad(fids fidRange) (float64, error) {
	random := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // the same load in each run
	took := make([]float64, int(halfLoad*backgroundTime.Seconds()))
	var gets errgroup.Group
	at := time.Now()
	for n, i := range random.Perm(coldBlobs)[:len(took)] {
		at = at.Add(time.Duration(random.ExpFloat64() * float64(time.Second) / halfLoad))
		time.Sleep(time.Until(at))
		gets.Go(func() error {
			defer func(began time.Time) { took[n] = time.Since(began).Seconds() * 1e3 }(time.Now())
			return s.send(http.MethodGet, fids, i, nil)
		})
	}
	err := gets.Wait()
	slices.Sort(took)
	return took[len(took)*99/100], err
}

func (s *slowStore) saturate(fids fidRange) (float64, error) {
	var gets errgroup.Group
	gets.SetLimit(4)
	end := time.Now().Add(backgroundTime)
	for _, i := range rand.Perm(coldBlobs) {
		if time.Now().After(end) {
			break
		}
		gets.Go(func() error { return s.send(http.MethodGet, fids, i, nil) })
	}
	return 0, gets.Wait()
}

// beside runs a load beside a scrub or a vacuum of another volume. share is the part of the transfer rate that the background work gets, in %.
func (s *slowStore) beside(work string, other, cold fidRange, load readLoad) (p99, share float64, err error) {
	if err := s.restart(map[string]int{"scrub": 1000}[work]); err != nil {
		return 0, 0, err
	}
	ctx, cancel := context.WithCancel(s.ctx)
	var order sync.WaitGroup
	defer order.Wait()
	defer cancel()
	if work == "vacuum" {
		id, _ := strconv.ParseUint(other.volume, 10, 32)
		order.Go(func() { // the next restart ends the vacuum, and the share shows whether it has run
			_ = s.client.PostJSON(ctx, s.addrs[0], wire.PathVolumeVacuum, wire.VacuumVolume{ID: uint32(id)}, nil)
		})
	}
	began, before := time.Now(), s.sent.Load()
	w, err := s.disks.during(func() (err error) {
		p99, err = load(cold)
		return err
	})
	const pageBytes = 4096 // that a GET reads beyond its blob
	own := float64(w.ReadBytes+w.WrittenBytes) - float64(s.sent.Load()-before)*(coldBlobBytes+pageBytes)
	return p99, 100 * own / time.Since(began).Seconds() / modelRate, err
}

func (s *slowStore) sharing() error {
	if err := s.restart(0); err != nil {
		return err
	}
	// The scrub begins with the lowest id, and no run is long enough for all of that volume.
	other, err1 := s.fill("other", "000", 1400, 1<<20)
	cold, err2 := s.fill("cold", "000", coldBlobs, coldBlobBytes)
	alone, _, err3 := s.beside("", other, cold, s.atHalfLoad)
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	idle := func(fidRange) (float64, error) { time.Sleep(backgroundTime / 2); return 0, nil }
	latencies := []float64{alone}
	s.note("cold GETs of 64 KiB at half load, p99", alone, "ms")
	for _, work := range []struct{ name, row string }{{"scrub", scrubShare}, {"vacuum", vacuumShare}} {
		p99, half, err1 := s.beside(work.name, other, cold, s.atHalfLoad)
		_, free, err2 := s.beside(work.name, other, cold, idle)
		_, least, err3 := s.beside(work.name, other, cold, s.saturate)
		if err := errors.Join(err1, err2, err3); err != nil {
			return err
		}
		s.atMost("that beside a "+work.name, p99/alone, 2, "x")
		s.note("the "+work.name+" meanwhile, of the transfer rate", half, "%")
		s.verdict("the "+work.name+" on an idle disk", free, "at least", 80, "%", free >= 80)
		s.verdict("the "+work.name+" on a saturated disk", least, "at least", 10, "%", least >= 10)
		s.rows.add(work.row, free, least)
		latencies = append(latencies, p99)
	}
	s.rows.add(busyLatency, latencies...)
	return nil
}

// besideEncoding reads from a disk that is surveyed, feeds shards, and gets shards from two other disks.
func (s *slowStore) besideEncoding() error {
	if err := s.restart(0); err != nil {
		return err
	}
	var ids []uint32
	for n := range 6 {
		fids, err := s.fill(fmt.Sprint("c", n), "000", 128, 1<<20)
		if err != nil {
			return err
		}
		id, _ := strconv.ParseUint(fids.volume, 10, 32)
		ids = append(ids, uint32(id))
	}
	cold, err := s.fill("cold", "000", coldBlobs, coldBlobBytes)
	var p99 [2]float64
	for round, encoded := range [][]uint32{nil, ids} {
		err = errors.Join(err, s.restart(0))
		for _, id := range encoded {
			err = errors.Join(err, s.client.SetVolumeErasure(s.ctx, id, "2+1"))
		}
		if err == nil {
			p99[round], err = s.atHalfLoad(cold)
		}
	}
	if err == nil {
		s.note("cold GETs of 64 KiB at half load beside an encoding, p99", p99[1], "ms")
		s.atMost("that against idle disks", p99[1]/p99[0], 2, "x")
		s.rows.add(encodeLatency, p99[:]...)
	}
	return err
}

// awaitAll waits until all volumes are in a state, with a margin of two, and nothing is being done to them.
func (s *slowStore) awaitAll(ids []uint32, coded bool) error {
	return s.waitFor(3*time.Minute, func() error {
		for _, id := range ids {
			status, err := s.client.Erasure(s.ctx, id)
			if err != nil {
				return err
			}
			if v := status.Volumes[0]; (v.State == client.ErasureCoded) != coded || v.Margin != 2 || v.Doing != "" {
				return fmt.Errorf("%+v", v)
			}
		}
		return nil
	})
}

// replace empties the first disk. It returns how fast its data is written again, in % of one disk's rate. whole waits until nothing is missing.
func (s *slowStore) replace(whole func() error) (float64, error) {
	if err := errors.Join(s.restart(0), whole()); err != nil {
		return 0, err
	}
	s.servers[0].stop()
	if err := errors.Join(os.RemoveAll(filepath.Join(s.disks[0].dir, "weed")), s.disks.undelayed(func() error { return s.startServer(0, 0) })); err != nil {
		return 0, err
	}
	// The clock starts with the first megabytes, because the delay before a repair does not grow with the disk.
	var first diskWork
	err := s.waitFor(time.Minute, func() error {
		w, err := s.disks.during(func() error { time.Sleep(100 * time.Millisecond); return nil })
		if first = first.plus(1, w); err == nil && first.WrittenBytes < 4<<20 {
			err = errors.New("no repair has begun")
		}
		return err
	})
	began := time.Now()
	w, bad := s.disks.during(whole)
	return 100 * float64(w.WrittenBytes) / time.Since(began).Seconds() / modelRate, errors.Join(err, bad)
}

func (s *slowStore) healing() error {
	const volumes, blobs, size = 8, 160, 1 << 20
	if err := s.restart(0); err != nil {
		return err
	}
	var ids []uint32
	for n := range volumes {
		fids, err := s.fill(fmt.Sprint("c", n), "002", blobs, size)
		if err != nil {
			return err
		}
		id, _ := strconv.ParseUint(fids.volume, 10, 32)
		ids = append(ids, uint32(id))
	}
	ofCopies, err := s.replace(func() error { return s.awaitAll(ids, false) })
	if err = errors.Join(err, s.restart(0), s.awaitAll(ids, false)); err != nil {
		return err
	}
	if err := s.encode(ids); err != nil {
		return err
	}
	s.verdict("a replaced disk with three copies, of one disk's rate", ofCopies, "at least", 70, "%", ofCopies >= 70)
	ofShards, err := s.replace(func() error { return s.awaitAll(ids, true) })
	s.verdict("a replaced disk with 6+2, of one disk's rate", ofShards, "at least", 60, "%", ofShards >= 60)
	s.rows.add(healRate, ofCopies, ofShards)
	return err
}

func (s *slowStore) encode(ids []uint32) error {
	return s.disks.undelayed(func() (err error) {
		for _, id := range ids {
			err = errors.Join(err, s.client.SetVolumeErasure(s.ctx, id, "6+2"))
		}
		return errors.Join(err, s.awaitAll(ids, true))
	})
}
