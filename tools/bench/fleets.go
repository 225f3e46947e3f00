package main

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"weed/internal/test/testcert"
)

// A fleet is a store of one or three machines. Each machine is one process, and takes S3 requests.
type fleet struct {
	name     string
	gateways []*gateway
}

// A fleetKind says how to start a fleet.
type fleetKind struct {
	name     string
	minio    bool
	machines int
	tls      bool // for clients. MinIO then also uses it between its machines, which weed always does
}

var (
	oneWeed        = fleetKind{name: "one weed", machines: 1}
	oneMinIO       = fleetKind{name: "one MinIO", machines: 1, minio: true}
	threeWeeds     = fleetKind{name: "three weeds", machines: 3}
	threeMinIOs    = fleetKind{name: "three MinIOs", machines: 3, minio: true}
	threeWeedsTLS  = fleetKind{name: "three weeds with TLS for clients", machines: 3, tls: true}
	threeMinIOsTLS = fleetKind{name: "three MinIOs with TLS", machines: 3, minio: true, tls: true}
)

func (b isolatedBench) startFleet(kind fleetKind) (f *fleet, err error) {
	if _, err := exec.LookPath(b.minio); err != nil && kind.minio {
		return nil, fmt.Errorf("%w: name MinIO's binary with -minio (conda-forge has it)", err)
	}
	dir, err := os.MkdirTemp(b.dir, "fleet-")
	var cert *testcert.Certificate
	if err == nil && kind.tls {
		cert, err = testcert.Write(dir, net.ParseIP(secondAddress))
	}
	f = &fleet{name: kind.name, gateways: make([]*gateway, 1)}
	switch {
	case err != nil:
	case kind.machines == 1 && kind.minio:
		f.gateways[0], err = b.startMinIO("data")
	case kind.machines == 1:
		f.gateways[0], err = b.startS3(dir)
	case kind.minio:
		f.gateways, err = b.startMinIOs(dir, cert)
	default:
		f.gateways, err = b.startWeeds(cert)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", kind.name, err)
	}
	return f, nil
}

// startWeeds runs three machines, which keep two copies. cert may be nil.
func (b isolatedBench) startWeeds(cert *testcert.Certificate) ([]*gateway, error) {
	c, err := b.newCluster()
	if err != nil {
		return nil, err
	}
	if cert != nil {
		c.flags = []string{"-tls.cert=" + cert.CertFile, "-tls.key=" + cert.KeyFile}
		for _, g := range c.gateways() {
			g.roots = cert.Trust
		}
	}
	if err := b.join(c, c.machines...); err != nil {
		return nil, err
	}
	return c.gateways(), c.waitServing(b.bench)
}

// startMinIOs runs three machines with one drive each, which keep 2+1 shards. cert may be nil.
func (b isolatedBench) startMinIOs(dir string, cert *testcert.Certificate) ([]*gateway, error) {
	scheme, certs := "http://", filepath.Join(dir, "certs")
	if err := os.Mkdir(certs, 0o700); err != nil {
		return nil, err
	}
	if cert != nil {
		scheme = "https://"
		if err := errors.Join(os.Link(cert.CertFile, filepath.Join(certs, "public.crt")), os.Link(cert.KeyFile, filepath.Join(certs, "private.key"))); err != nil {
			return nil, err
		}
	}
	var addrs, drives []string
	for i := range 3 {
		free, err := freeAddr()
		if err != nil {
			return nil, err
		}
		addrs = append(addrs, secondAddress+":"+port(free))
		drives = append(drives, scheme+addrs[i]+filepath.Join(dir, fmt.Sprint(i)))
	}
	var all []*gateway
	for _, addr := range addrs {
		args := append(minioEnv(dir), "MINIO_CI_CD=on", b.minio, "server", "--quiet", "--address="+addr, "--certs-dir="+certs)
		p, err := b.start(addr, "env", append(args, drives...)...)
		if err != nil {
			return nil, err
		}
		g := &gateway{process: p}
		if p.scheme = scheme; cert != nil {
			g.roots = cert.Trust
		}
		all = append(all, g)
	}
	if err := b.waitFor(time.Minute, func() error { return newS3Client(all[0], 1).do(http.MethodPut, "", newS3Body(nil), skip) }); err != nil {
		return nil, err
	}
	return all, b.waitReady(all...)
}

// A sample is what some work took.
type sample struct {
	seconds, cpuSeconds float64
	anonymous           int64 // the most bytes that one machine had meanwhile, without the page cache
}

// measure times work, and watches the fleet's servers meanwhile.
func (f *fleet) measure(work func() error) (s sample, err error) {
	var all job
	for _, g := range f.gateways {
		all.servers = append(all.servers, g.process)
	}
	before, err := all.cpu()
	if err != nil {
		return s, err
	}
	began, done := time.Now(), make(chan error, 1)
	go func() { done <- work() }()
	look := time.NewTicker(50 * time.Millisecond)
	defer look.Stop()
	for over := false; !over; {
		select {
		case err = <-done:
			s.seconds, over = time.Since(began).Seconds(), true
		case <-look.C:
		}
		for _, p := range all.servers {
			bytes, _ := p.memory("RssAnon") // a server that has ended fails the work
			s.anonymous = max(s.anonymous, bytes)
		}
	}
	after, bad := all.cpu()
	if s.cpuSeconds = (after - before).Seconds(); err != nil {
		err = fmt.Errorf("%s: %w", f.name, err)
	}
	return s, errors.Join(err, bad)
}

// samples are those of one load, one for each round.
type samples []sample

func (all samples) median(of func(sample) float64) float64 {
	var values []float64
	for _, s := range all {
		values = append(values, of(s))
	}
	return median(values)
}

// rate returns how many units the median round moved in a second.
func (all samples) rate(units float64) float64 {
	return all.median(func(s sample) float64 { return units / s.seconds })
}

func (all samples) cpuSeconds() float64 {
	return all.median(func(s sample) float64 { return s.cpuSeconds })
}

func (all samples) anonymousMB() (most float64) {
	for _, s := range all {
		most = max(most, float64(s.anonymous)/1e6)
	}
	return most
}
