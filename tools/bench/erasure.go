package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/client"
	"weed/internal/erasure"
	"weed/internal/wire"
)

// codedStore is a store with as many volume servers as a scheme has shards.
type codedStore struct {
	*replicated
	b      *bench
	client *client.Client
	scheme erasure.Scheme
}

// codedBlobs is how many blobs of 64 KiB are encoded: 1 GiB.
const codedBlobs = 16 << 10

// erasure measures what erasure coding saves, and what encoding and rebuilding cost.
func (b *bench) erasure() error { return b.eachScheme((*codedStore).encoding) }

// erasureLatency measures what an encoding costs other requests.
func (b *bench) erasureLatency() error { return b.eachScheme((*codedStore).latency) }

// erasureReads measures what reads from shards cost.
func (b *bench) erasureReads() error { return b.eachScheme((*codedStore).reading) }

func (b *bench) eachScheme(measure func(*codedStore) error) error {
	for _, scheme := range []erasure.Scheme{{Data: 2, Parity: 1}, {Data: 4, Parity: 2}} {
		r, err := b.startReplicated(b.weed, scheme.Shards(), "always")
		if err != nil {
			return err
		}
		c, err := client.New(client.Config{Masters: []string{r.master.addr}})
		if err != nil {
			return err
		}
		if err = errors.Join(measure(&codedStore{r, b, c, scheme}), c.Close()); err != nil {
			return fmt.Errorf("%s: %w", scheme, err)
		}
		b.stopAll()
	}
	return nil
}

// filled makes a compacted volume of random blobs, with as many copies as survive what the scheme survives.
func (s *codedStore) filled(collection string, blobs, size int) (id uint32, fids fidRange, err error) {
	query := fmt.Sprintf("collection=%s&replication=00%d&count=", collection, s.scheme.Parity)
	if err = s.b.wait(func() error { return getJSON("http://"+s.master.addr+"/vol/grow?"+query+"1", nil) }); err == nil {
		fids, err = (&store{master: s.master}).assignWith(query + strconv.Itoa(blobs+1))
	}
	if err != nil {
		return 0, fids, err
	}
	data := make([]byte, size)
	_, _ = rand.Read(data)
	send := func(method string, i int, body []byte) error {
		path := fmt.Sprintf("/%s,%x%s", fids.volume, fids.first+uint64(i), fids.cookie)
		status, text, err := s.client.Forward(s.b.ctx, &client.Request{Method: method, Host: fids.server, Path: path, Body: body}, nil)
		if err == nil && status/100 != 2 {
			err = fmt.Errorf("%s %s: %d %s", method, path, status, text)
		}
		return err
	}
	var puts errgroup.Group
	puts.SetLimit(32)
	for i := range blobs + 1 {
		puts.Go(func() error { return send(http.MethodPut, i, data) })
	}
	// The last blob gives the vacuum something to do. So the encoding is measured without a compaction.
	if err = puts.Wait(); err == nil {
		err = send(http.MethodDelete, blobs, nil)
	}
	if err == nil {
		err = getJSON("http://"+s.master.addr+"/vol/vacuum?garbageThreshold=0.000001&volumeId="+fids.volume, nil)
	}
	fids.count = blobs
	n, bad := strconv.ParseUint(fids.volume, 10, 32)
	return uint32(n), fids, errors.Join(err, bad)
}

// whole waits until a volume is coded, and has all its shards and members.
func (s *codedStore) whole(id uint32) (v client.ErasureVolume, err error) {
	err = s.b.waitFor(5*time.Minute, func() error {
		status, err := s.client.Erasure(s.b.ctx, id)
		if err != nil {
			return err
		}
		if v = status.Volumes[0]; v.State != client.ErasureCoded || v.Margin != s.scheme.Parity || v.Doing != "" {
			return fmt.Errorf("%+v", v)
		}
		return nil
	})
	return v, err
}

// encode returns how long a volume takes until it is whole as shards.
func (s *codedStore) encode(id uint32) (v client.ErasureVolume, seconds float64, err error) {
	began := time.Now()
	if err = s.client.SetVolumeErasure(s.b.ctx, id, s.scheme.String()); err == nil {
		v, err = s.whole(id)
	}
	return v, time.Since(began).Seconds(), err
}

func (s *codedStore) at(addr string) *process {
	return s.volumes[slices.IndexFunc(s.volumes, func(p *process) bool { return p.addr == addr })]
}

// dirOf returns the directory of a volume server.
func dirOf(p *process) string {
	return strings.TrimPrefix(p.cmd.Args[slices.IndexFunc(p.cmd.Args, func(a string) bool { return strings.HasPrefix(a, "-dir=") })], "-dir=")
}

// bytesOnDisk returns the length of all files of volumes and shards.
func (s *codedStore) bytesOnDisk() (sum int64, err error) {
	for _, p := range s.volumes {
		err = errors.Join(err, filepath.WalkDir(dirOf(p), func(_ string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() || strings.HasPrefix(e.Name(), ".") {
				return err
			}
			info, err := e.Info()
			if err == nil {
				sum += info.Size()
			}
			return err
		}))
	}
	return sum, err
}

// plainCopy returns how long the cluster takes to move a copy of a volume to a server that has none.
func (s *codedStore) plainCopy(id uint32) (seconds float64, err error) {
	at, err := s.client.Lookup(s.b.ctx, id)
	if err != nil {
		return 0, err
	}
	free := s.volumes[slices.IndexFunc(s.volumes, func(p *process) bool {
		return !slices.ContainsFunc(at, func(l client.Location) bool { return l.URL == p.addr })
	})]
	began := time.Now()
	err = s.b.waitFor(5*time.Minute, func() error {
		moving, err := s.client.MoveVolume(s.b.ctx, id, at[len(at)-1].URL, free.addr)
		if err == nil && !moving.Done {
			err = errors.New(moving.Doing)
		}
		return err
	})
	return time.Since(began).Seconds(), err
}

// encoding measures the space of a large volume, and the time to encode it and to rebuild a shard.
func (s *codedStore) encoding() error {
	const bytesStored = codedBlobs * 64 << 10
	b, name := s.b, s.scheme.String()+": "
	id, _, err := s.filled("large", codedBlobs, 64<<10)
	if err != nil {
		return err
	}
	copying, err := s.plainCopy(id)
	if err != nil {
		return err
	}
	before := make([]int64, len(s.volumes))
	for i, p := range s.volumes {
		// This resets the peak to what the process has now.
		if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", p.cmd.Process.Pid), []byte("5"), 0); err != nil {
			return err
		}
		if before[i], err = p.peakMemory(); err != nil {
			return err
		}
	}
	v, encoding, err := s.encode(id)
	if err != nil {
		return err
	}
	var added int64
	for i, p := range s.volumes {
		peak, err := p.peakMemory()
		if err != nil {
			return err
		}
		added = max(added, peak-before[i])
	}
	onDisk, err := s.bytesOnDisk()
	if err != nil {
		return err
	}
	rebuilding, err := s.rebuild(&v)
	if err != nil {
		return err
	}
	// The plan and the data shards read the volume once, each parity shard reads it once, and the proof reads all shards.
	reads := float64(2+s.scheme.Parity) + float64(s.scheme.Shards())/float64(s.scheme.Data)
	b.atMost(name+"bytes on disk for each byte, blobs of 64 KiB", float64(onDisk)/bytesStored, 1.55, "x")
	b.note(name+"a plain copy of 1 GiB to another server", copying, "s")
	b.note(name+fmt.Sprintf("its encoding, which reads it %.1f times", reads), encoding, "s")
	b.note(name+"the rebuild of a shard, which reads it once", rebuilding, "s")
	b.ratio(name+"encoding against the plain copy, for each byte read", copying*reads/encoding, 0.5)
	b.ratio(name+"rebuilding against the plain copy, for each byte read", copying/rebuilding, 0.5)
	b.atMost(name+"what encoding adds to a server's memory", float64(added)/1e6, 128, "MB")
	return nil
}

// rebuild returns how long the cluster takes to replace the first shard.
func (s *codedStore) rebuild(v *client.ErasureVolume) (seconds float64, err error) {
	holder := s.at(v.Shards[0].Server)
	names, err := filepath.Glob(filepath.Join(dirOf(holder), fmt.Sprintf("%d.*.00.shard", v.VolumeID)))
	if err != nil || len(names) != 1 {
		return 0, errors.Join(fmt.Errorf("the first shard is %q", names), err)
	}
	code, err := strconv.ParseUint(strings.Split(filepath.Base(names[0]), ".")[1], 16, 64)
	if err != nil {
		return 0, err
	}
	began := time.Now()
	if err := s.client.PostJSON(s.b.ctx, holder.addr, wire.PathErasure, wire.ErasureOrder{Step: wire.StepDelete, ID: v.VolumeID, Code: code}, nil); err != nil {
		return 0, err
	}
	err = s.b.waitFor(5*time.Minute, func() error {
		_, err := os.Stat(names[0])
		return err
	})
	return time.Since(began).Seconds(), err
}

// latency measures what an encoding adds to synced PUTs into another volume.
func (s *codedStore) latency() error {
	id, _, err1 := s.filled("beside", codedBlobs, 64<<10)
	other, err2 := s.assign(s.b, 2, 200_000)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	script := putScript(other.fids)
	// The disk is still busy with what was written and deleted just now. The best of some runs is the one without that.
	quiet := load{p99: math.Inf(1)}
	for range s.b.rounds {
		l, err := s.b.wrk(other.primary, script, 16)
		if err != nil {
			return err
		}
		quiet.p99, quiet.failed = min(quiet.p99, l.p99), quiet.failed+l.failed
	}
	run, err := s.b.startWrk(other.primary, script, 16, 5*time.Minute)
	if err != nil {
		return err
	}
	_, _, err = s.encode(id)
	err = errors.Join(err, run.cmd.Process.Signal(os.Interrupt)) // wrk reports what it has measured
	busy, bad := run.wait()
	if err = errors.Join(err, bad); err == nil && quiet.failed+busy.failed > 0 {
		err = requestsFailed(busy)
	}
	if err != nil {
		return err
	}
	s.b.note(s.scheme.String()+": 1 KiB PUTs of 2 copies, 16 connections, p99", quiet.p99, "ms")
	s.b.atMost(s.scheme.String()+": what an encoding adds to that", busy.p99-quiet.p99, 50, "ms")
	return nil
}

// reading compares the processor time of all servers for a GET: from copies, from shards, and with a data shard's server down.
func (s *codedStore) reading() error {
	_, plain, err1 := s.filled("plain", s.b.blobs, 1024)
	id, coded, err2 := s.filled("coded", s.b.blobs, 1024)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	v, _, err := s.encode(id)
	if err != nil {
		return err
	}
	servers := s.volumes
	cost := func(fids fidRange) (sum float64, err error) {
		costs, err := s.b.cost(fids.server, getScript(fids), 16, servers...)
		for _, one := range costs {
			sum += one
		}
		return sum, err
	}
	compare := func(what string, goal float64) error {
		var ofCopies, ofShards []float64
		for range s.b.rounds {
			one, err1 := cost(plain)
			other, err2 := cost(coded)
			if err := errors.Join(err1, err2); err != nil {
				return err
			}
			ofCopies, ofShards = append(ofCopies, one), append(ofShards, other)
		}
		s.b.note(s.scheme.String()+": CPU of a 1 KiB GET from copies", median(ofCopies), "µs")
		s.b.rows.add("CPU per GET of 1 KiB from copies / from shards, "+what+", in µs", median(ofCopies), median(ofShards))
		s.b.atMost(s.scheme.String()+": from shards, "+what, median(ofShards)/median(ofCopies), goal, "x")
		return nil
	}
	if err := compare("healthy", 2); err != nil {
		return err
	}
	down := v.Shards[slices.IndexFunc(v.Shards, func(sh client.ErasureShard) bool { return sh.Server != coded.server })].Server
	s.at(down).stop()
	servers = slices.DeleteFunc(slices.Clone(servers), func(p *process) bool { return p.addr == down })
	err = s.b.wait(func() error { // until both groups have left that server out
		for _, fids := range []*fidRange{&plain, &coded} {
			var found struct{ Locations []struct{ URL string } }
			if err := getJSON("http://"+s.master.addr+"/dir/lookup?volumeId="+fids.volume, &found); err != nil {
				return err
			}
			if slices.ContainsFunc(found.Locations, func(l struct{ URL string }) bool { return l.URL == down }) {
				return errors.New(down + " is still a member")
			}
			fids.server = found.Locations[0].URL
		}
		return nil
	})
	if err != nil {
		return err
	}
	return compare("one server down", 5)
}
