package main

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"time"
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
}

var (
	oneWeed     = fleetKind{name: "one weed", machines: 1}
	oneMinIO    = fleetKind{name: "one MinIO", machines: 1, minio: true}
	threeWeeds  = fleetKind{name: "three weeds", machines: 3}
	threeMinIOs = fleetKind{name: "three MinIOs", machines: 3, minio: true}

	fleetKinds = []fleetKind{oneWeed, oneMinIO, threeWeeds, threeMinIOs}
)

func (b isolatedBench) startFleet(kind fleetKind) (f *fleet, err error) {
	if _, err := exec.LookPath(b.minio); err != nil && kind.minio {
		return nil, fmt.Errorf("%w: name MinIO's binary with -minio (conda-forge has it)", err)
	}
	dir, err := os.MkdirTemp(b.dir, "fleet-")
	f = &fleet{name: kind.name, gateways: make([]*gateway, 1)}
	switch {
	case err != nil:
	case kind.machines == 1 && kind.minio:
		f.gateways[0], err = b.startMinIO("data")
	case kind.machines == 1:
		f.gateways[0], err = b.startS3(dir)
	case kind.minio:
		f.gateways, err = b.startMinIOs(dir)
	default:
		f.gateways, err = b.startWeeds()
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", kind.name, err)
	}
	return f, nil
}

// startWeeds runs three machines, which keep two copies.
func (b isolatedBench) startWeeds() ([]*gateway, error) {
	c, err := b.newCluster()
	if err != nil {
		return nil, err
	}
	if err := b.join(c, c.machines...); err != nil {
		return nil, err
	}
	return c.gateways(), c.waitServing(b.bench)
}

// startMinIOs runs three machines with one drive each, which keep 2+1 shards.
func (b isolatedBench) startMinIOs(dir string) ([]*gateway, error) {
	var addrs, drives []string
	for i := range 3 {
		free, err := freeAddr()
		if err != nil {
			return nil, err
		}
		addrs = append(addrs, secondAddress+":"+port(free))
		drives = append(drives, "http://"+addrs[i]+filepath.Join(dir, fmt.Sprint(i)))
	}
	var all []*gateway
	for _, addr := range addrs {
		args := append(minioEnv(dir), "MINIO_CI_CD=on", b.minio, "server", "--quiet", "--address="+addr)
		p, err := b.start(addr, "env", append(args, drives...)...)
		if err != nil {
			return nil, err
		}
		all = append(all, &gateway{process: p})
	}
	c := newS3Client(all[0], 1)
	if err := b.waitFor(time.Minute, func() error {
		if c.do(http.MethodHead, "", newS3Body(nil), skip) == nil { // an attempt that has failed may have created the bucket
			return nil
		}
		return c.do(http.MethodPut, "", newS3Body(nil), skip)
	}); err != nil {
		return nil, err
	}
	return all, b.waitReady(all...)
}

// A sample is what some work took.
type sample struct{ seconds, cpuSeconds float64 }

// measure times work, and counts the CPU of the fleet's servers.
func (f *fleet) measure(work func() error) (s sample, err error) {
	var all job
	for _, g := range f.gateways {
		all.servers = append(all.servers, g.process)
	}
	before, err := all.cpu()
	if err != nil {
		return s, err
	}
	began := time.Now()
	err = work()
	s.seconds = time.Since(began).Seconds()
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
