package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// objectLoads are the sizes of the comparison with other stores, and how many objects of each size a round writes and reads.
var objectLoads = []struct {
	name        string
	size, count int
}{{"1 KiB", 1 << 10, 2000}, {"64 KiB", 64 << 10, 600}, {"16 MiB", 16 << 20, 16}}

// againstStores compares the rates and the CPU per S3 request of single servers: weed, MinIO, Garage and SeaweedFS. They take short turns, so that
// other work on the machine affects all of them alike.
func (b *bench) againstStores() error {
	stores, err := b.startStores()
	if err != nil {
		return err
	}
	// A first round is not counted. Stores create volumes and connections then, and SeaweedFS fails some of its first parallel PUTs.
	for _, g := range stores {
		if err := b.waitFor(time.Minute, func() error { _, _, err := objectCosts(g, "/warm/", randomBodies(64, 1<<10)); return err }); err != nil {
			return fmt.Errorf("%s: %w", g.name, err)
		}
	}
	for _, l := range objectLoads {
		puts, gets := make([]samples, len(stores)), make([]samples, len(stores))
		for round := range b.rounds {
			bodies := randomBodies(l.count, l.size)
			for turn := range stores {
				if err := recycleMemory(2 * l.count * l.size); err != nil {
					return err
				}
				i := (round + turn) % len(stores) // another store begins each round
				put, get, err := objectCosts(stores[i], fmt.Sprintf("/%d/%d/", l.size, round), bodies)
				if err != nil {
					return fmt.Errorf("%s, %s: %w", stores[i].name, l.name, err)
				}
				puts[i], gets[i] = append(puts[i], put), append(gets[i], get)
			}
		}
		for i, g := range stores {
			count := float64(l.count)
			fmt.Println(" ", g.name)
			b.record(rateRow(l.name), puts[i].rate(count), gets[i].rate(count))
			b.record("CPU per PUT / GET of "+l.name+", in ms", 1000*puts[i].cpuSeconds()/count, 1000*gets[i].cpuSeconds()/count)
			if g.name == "Garage" && l.size == 1<<10 {
				b.atMost("CPU per signed GET of 1 KiB against Garage", gets[0].cpuSeconds()/gets[i].cpuSeconds(), 0.5, "x")
			}
		}
	}
	return nil
}

// randomBodies returns contents that no store can compress or deduplicate.
func randomBodies(count, size int) []s3Body {
	var seed [32]byte
	copy(seed[:], fmt.Sprint(time.Now().UnixNano()))
	source, bodies := rand.NewChaCha8(seed), make([]s3Body, count)
	for i := range bodies {
		content := make([]byte, size)
		_, _ = source.Read(content) // it never fails
		bodies[i] = newS3Body(content)
	}
	return bodies
}

// objectCosts writes the bodies over 16 connections and reads them back.
func objectCosts(g *gateway, prefix string, bodies []s3Body) (put, get sample, err error) {
	c, alone := newS3Client(g, 16), &fleet{name: g.name, gateways: []*gateway{g}}
	cost := func(request func(i int) error) (sample, error) {
		return alone.measure(func() error { return c.each(len(bodies), request) })
	}
	defer c.http.CloseIdleConnections()
	if put, err = cost(func(i int) error { return c.do(http.MethodPut, fmt.Sprint(prefix, i), bodies[i], skip) }); err != nil {
		return put, get, err
	}
	get, err = cost(func(i int) error { return c.getSized(fmt.Sprint(prefix, i), len(bodies[i].bytes)) })
	return put, get, err
}

// startStores runs weed, and each other store that is installed, as one process with the bench's key and bucket.
func (b *bench) startStores() ([]*gateway, error) {
	ours, err := b.startS3(filepath.Join(b.dir, "stores-weed"), beyondBudget)
	if err != nil {
		return nil, err
	}
	ours.name = "weed"
	stores := []*gateway{ours}
	for _, other := range []struct {
		name, binary string
		start        func() (*gateway, error)
	}{{"MinIO", b.minio, func() (*gateway, error) { return b.startMinIO("data") }}, {"Garage", b.garage, b.startOneGarage}, {"SeaweedFS", b.seaweedfs, b.startSeaweedFS}} {
		if _, err := exec.LookPath(other.binary); err != nil {
			fmt.Printf("  %s is left out: name its binary with a flag (conda-forge has it)\n", other.name)
			continue
		}
		g, err := other.start()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", other.name, err)
		}
		g.name = other.name
		stores = append(stores, g)
	}
	return stores, nil
}

func (b *bench) startOneGarage() (*gateway, error) {
	nodes, err := b.startGarage(1)
	if err != nil {
		return nil, err
	}
	return nodes[0], nil
}

// startMinIO runs MinIO on some drives with its default durability. Its console, update check and call-home are off.
func (b *bench) startMinIO(drives string) (*gateway, error) {
	dir, err1 := os.MkdirTemp(b.dir, "minio-")
	addr, err2 := freeAddr()
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	ci := "MINIO_CI_CD="
	if strings.Contains(drives, "...") { // then it accepts several directories of one file system
		ci += "on"
	}
	return b.startWithBucket(addr, append(minioEnv(dir), ci, b.minio, "server", "--quiet", "--address="+addr, filepath.Join(dir, drives))...)
}

func minioEnv(home string) []string {
	return []string{"HOME=" + home, "MINIO_ROOT_USER=" + s3Key.AccessKey, "MINIO_ROOT_PASSWORD=" + s3Key.Secret,
		"MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CALLHOME_ENABLE=off"}
}

// startSeaweedFS runs its `weed server -s3` with the default durability, which does not sync. Telemetry is off.
func (b *bench) startSeaweedFS() (*gateway, error) {
	dir, err1 := os.MkdirTemp(b.dir, "seaweedfs-")
	addr, err2 := freeAddr()
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	command := []string{"HOME=" + dir, "AWS_ACCESS_KEY_ID=" + s3Key.AccessKey, "AWS_SECRET_ACCESS_KEY=" + s3Key.Secret,
		b.seaweedfs, "server", "-dir=" + dir, "-ip=127.0.0.1", "-master.telemetry=false", "-volume.max=100",
		"-s3", "-s3.port=" + port(addr), "-s3.port.iceberg=0"}
	for _, flag := range []string{"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc"} {
		free, err := freeAddr()
		if err != nil {
			return nil, err
		}
		command = append(command, "-"+flag+"="+port(free))
	}
	return b.startWithBucket(addr, command...)
}

// startWithBucket runs a command through env, and creates the bench's bucket over S3.
func (b *bench) startWithBucket(addr string, command ...string) (*gateway, error) {
	p, err := b.start(addr, "env", command...)
	// SeaweedFS opens its S3 port later than start waits. The wait for the bucket covers that.
	if p == nil || errors.As(err, new(permanent)) {
		return nil, err
	}
	g := &gateway{process: p}
	if err := b.waitFor(time.Minute, func() error {
		c := newS3Client(g, 1)
		if c.do(http.MethodHead, "", newS3Body(nil), skip) == nil { // the store has run before
			return nil
		}
		return c.do(http.MethodPut, "", newS3Body(nil), skip)
	}); err != nil {
		return nil, err
	}
	return g, b.waitReady(g)
}
