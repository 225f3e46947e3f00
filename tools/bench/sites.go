package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/client/filer"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// siteDistance is the time of a round trip between the sites.
const siteDistance = 50 * time.Millisecond

// sitePair is a home and a mirror. The home reaches the mirror through a relay, which counts and delays.
type sitePair struct {
	*bench
	home, mirror *machine
	relay        net.Listener
	bytes, delay atomic.Int64
}

// secondSite measures the lag of a mirror, the cost of marks, the first copy, and site.verify.
func secondSite(b *bench) error {
	for _, measure := range []func(*sitePair) error{(*sitePair).lag, (*sitePair).marking, (*sitePair).verify,
		func(p *sitePair) error { return p.firstCopy(max(b.blobs/20, 1), 4<<10) },
		func(p *sitePair) error { return p.firstCopy(max(b.largeMB/16, 1), 16<<20) },
	} {
		p, err := startSitePair(b)
		if err != nil {
			return err
		}
		err = errors.Join(measure(p), p.relay.Close())
		p.home.stop()
		p.mirror.stop()
		if err = errors.Join(err, os.RemoveAll(p.home.dir), os.RemoveAll(p.mirror.dir)); err != nil {
			return err
		}
	}
	return nil
}

func startSitePair(b *bench) (p *sitePair, err error) {
	p = &sitePair{bench: b}
	if p.mirror, err = startImportTarget(b); err != nil {
		return nil, err
	}
	if p.home, err = newMachine(filepath.Join(b.dir, "home")); err == nil {
		err = b.startMachine(p.home)
	}
	if err == nil {
		err = b.waitReady(p.home.gateway)
	}
	if err == nil {
		p.relay, err = net.Listen("tcp", "127.0.0.1:0")
	}
	if err != nil {
		return nil, err
	}
	go p.accept()
	issued, err := p.order(p.mirror, wire.SiteOrder{Do: wire.SiteKey, Site: "a", Accepts: []string{s3Bucket}})
	if err == nil {
		_, err = p.order(p.home, wire.SiteOrder{Do: wire.SiteAdd, Site: "b", Endpoint: "http://" + p.relay.Addr().String(), Key: issued.Key})
	}
	return p, err
}

func (p *sitePair) accept() {
	for {
		in, err := p.relay.Accept()
		if err != nil {
			return
		}
		out, err := net.Dial("tcp", p.mirror.s3)
		if err != nil {
			_ = in.Close()
			continue
		}
		go func() { _, _ = io.Copy(out, &relayed{in, &p.bytes, nil}); _ = out.Close() }()
		go func() { _, _ = io.Copy(in, &relayed{out, &p.bytes, &p.delay}); _ = in.Close() }()
	}
}

// relayed counts what is read. Responses are short, so delaying each of their reads adds one round trip to a call.
type relayed struct {
	r            io.Reader
	bytes, delay *atomic.Int64
}

func (r *relayed) Read(b []byte) (int, error) {
	n, err := r.r.Read(b)
	if r.bytes.Add(int64(n)); r.delay != nil {
		time.Sleep(time.Duration(r.delay.Load()))
	}
	return n, err
}

func (p *sitePair) order(at *machine, o wire.SiteOrder) (wire.SiteResult, error) {
	f, err := filer.New(filer.Config{Address: at.s3, Login: func(context.Context) (string, string, error) { return s3Key.AccessKey, s3Key.Secret, nil }})
	if err != nil {
		return wire.SiteResult{}, err
	}
	defer func() { _ = f.Close() }()
	if err := f.CheckGateway(p.ctx); err != nil {
		return wire.SiteResult{}, err
	}
	return f.Sites(p.ctx, o)
}

// link mirrors the bucket, and returns how long the first copy has taken since its first call.
func (p *sitePair) link() (time.Duration, error) {
	_, err := p.order(p.home, wire.SiteOrder{Do: wire.SiteMirror, Site: "b", Bucket: s3Bucket})
	before, began := p.bytes.Load(), time.Now()
	for end := began.Add(time.Hour); err == nil && time.Now().Before(end) && pause.For(p.ctx, 20*time.Millisecond); {
		if p.bytes.Load() == before {
			began = time.Now()
			continue
		}
		var now wire.SiteResult
		if now, err = p.order(p.home, wire.SiteOrder{Do: wire.SiteStatus}); err == nil && !now.Buckets[0].Comparing && now.Buckets[0].LagKeys == 0 {
			return time.Since(began), nil
		}
	}
	return 0, errors.Join(err, errors.New("the first copy has not ended"))
}

// lag writes at a steady rate, and asks the mirror for every tenth object until it is there.
func (p *sitePair) lag() error {
	const perSecond = 500
	if _, err := p.link(); err != nil {
		return err
	}
	p.delay.Store(int64(siteDistance))
	home, mirror, body := newS3Client(p.home.gateway, 64), newS3Client(p.mirror.gateway, 16), newS3Body(make([]byte, 4<<10))
	var mu sync.Mutex
	var lags []float64
	var group errgroup.Group
	for i, began := 0, time.Now(); i < int(2*p.duration.Seconds()*perSecond); i++ {
		time.Sleep(time.Until(began.Add(time.Duration(i) * time.Second / perSecond)))
		group.Go(func() error {
			key := fmt.Sprintf("/lag/%08d", i)
			if err := home.do(http.MethodPut, key, body, skip); err != nil || i%10 != 0 {
				return err
			}
			written := time.Now()
			for mirror.do(http.MethodHead, key, newS3Body(nil), skip) != nil && time.Since(written) < time.Minute {
				time.Sleep(50 * time.Millisecond)
			}
			mu.Lock()
			defer mu.Unlock()
			lags = append(lags, time.Since(written).Seconds())
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	slices.Sort(lags)
	p.atMost("lag of a mirror at 500 PUTs of 4 KiB a second, 50 ms away: p99", lags[len(lags)*99/100], 2, "s")
	return nil
}

// marking compares a home whose mirror is down with a server without a link. The two take turns.
func (p *sitePair) marking() error {
	if _, err := p.link(); err != nil {
		return err
	}
	p.mirror.stop()
	plain, err := p.startS3(filepath.Join(p.dir, "unlinked"))
	if err != nil {
		return err
	}
	defer plain.stop()
	var costs [2][]float64
	var rates []float64
	for range p.rounds {
		for i, g := range []*gateway{plain, p.home.gateway} {
			script, err := p.linkScript(g, http.MethodPut, "marked/", 20_000, 4<<10)
			if err == nil {
				err = p.s3Load(g, script, &costs[i], &rates)
			}
			if err != nil {
				return err
			}
		}
	}
	p.atMost("CPU of a PUT of 4 KiB that marks its key, against one that does not", median(costs[1])/median(costs[0]), 1.1, "×")
	return nil
}

func (p *sitePair) verify() error {
	if _, err := p.link(); err != nil {
		return err
	}
	for _, m := range []*machine{p.home, p.mirror} {
		m.stop()
		if err := fillBucket(filepath.Join(m.dir, "filer"), p.entries); err != nil {
			return err
		}
	}
	if err := errors.Join(p.startMachine(p.mirror, "-s3.buckets="), p.startMachine(p.home)); err != nil {
		return err
	}
	for mirror := newS3Client(p.mirror.gateway, 1); mirror.do(http.MethodHead, "/ready", newS3Body(nil), skip) != nil && pause.For(p.ctx, 100*time.Millisecond); {
	}
	p.delay.Store(int64(siteDistance))
	before, began := p.bytes.Load(), time.Now()
	done, err := p.order(p.home, wire.SiteOrder{Do: wire.SiteVerify})
	if err != nil || !done.Proofs[0].IsEqual() {
		return errors.Join(err, fmt.Errorf("the sites are not equal: %+v", done.Proofs))
	}
	millions := float64(p.entries) / 1e6
	p.atMost(fmt.Sprintf("site.verify of %d equal objects, for a million", p.entries), time.Since(began).Seconds()/millions, 10, "s")
	p.atMost("its traffic, for a million", float64(p.bytes.Load()-before)/1e6/millions, 1, "MB")
	return nil
}

func (p *sitePair) firstCopy(count, size int) error {
	c, body := newS3Client(p.home.gateway, 8), newS3Body(make([]byte, size))
	if err := c.each(count, func(i int) error { return c.do(http.MethodPut, fmt.Sprintf("/%08d", i), body, skip) }); err != nil {
		return err
	}
	took, err := p.link()
	if err != nil {
		return err
	}
	p.note(fmt.Sprintf("first copy of %d objects of %d KiB", count, size>>10), float64(count)/took.Seconds(), "/s")
	if _, missing := exec.LookPath("rclone"); missing != nil {
		fmt.Println("  not compared: rclone is missing")
		return nil //nolint:nilerr // the comparison is optional
	}
	remote := func(addr, bucket string) string {
		return fmt.Sprintf(":s3,provider=Other,endpoint='http://%s',access_key_id=%s,secret_access_key=%s,region=%s:%s", addr, s3Key.AccessKey, s3Key.Secret, s3Key.Region, bucket)
	}
	began := time.Now()
	if _, err = runTool(p.bench, "rclone", "sync", "--config=", "--transfers="+importTransfers, remote(p.home.s3, s3Bucket), remote(p.relay.Addr().String(), "by-rclone")); err == nil {
		p.atMost("its time against that of rclone sync", took.Seconds()/time.Since(began).Seconds(), 1, "×")
	}
	return err
}
