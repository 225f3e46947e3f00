package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/client"
	"weed/internal/erasure"
)

// codedStore is a store with as many volume servers as a scheme has shards.
type codedStore struct {
	*replicated
	b      *bench
	client *client.Client
	scheme erasure.Scheme
}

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
