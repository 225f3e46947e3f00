package main

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"weed/internal/test/freeport"
)

const benchDisks = 4

// fourDisks compares one machine with four disks with MinIO on four directories of the same file system, in turns.
func fourDisks(b *bench) error {
	ours, err := startDisks(b, benchDisks)
	if err != nil {
		return err
	}
	idle, err := ours.proportionalMemory()
	if err != nil {
		return err
	}
	b.atMost("idle memory of all processes, per disk", float64(idle)/benchDisks/1e6, 25, "MB")
	theirs, err := b.startMinIO(fmt.Sprintf("d{1...%d}", benchDisks))
	if err != nil {
		return fmt.Errorf("MinIO: %w", err)
	}
	theirIdle, err := theirs.proportionalMemory()
	if err != nil {
		return err
	}
	for _, bytes := range []int64{idle, theirIdle} {
		b.rows.add("memory after the start, in MB", float64(bytes)/1e6)
	}
	stores := []*gateway{ours, theirs}
	for _, l := range objectLoads[:2] {
		var puts, gets [2][]float64
		for round := range 1 + b.rounds {
			bodies := randomBodies(2*l.count, l.size)
			for turn := range stores {
				i := (round + turn) % len(stores)
				put, get, err := objectRates(stores[i], fmt.Sprintf("/%d/%d/", l.size, round), bodies)
				if err != nil {
					return err
				}
				if round > 0 { // the first round creates volumes and connections
					puts[i], gets[i] = append(puts[i], put), append(gets[i], get)
				}
			}
		}
		for i := range stores {
			b.rows.add("PUTs / GETs of "+l.name+" per second", median(puts[i]), median(gets[i]))
		}
		b.ratio("PUTs of "+l.name+" per second, against MinIO", median(puts[0])/median(puts[1]), 3)
		b.ratio("GETs of "+l.name+" per second, against MinIO", median(gets[0])/median(gets[1]), 3)
	}
	return nil
}

func startDisks(b *bench, disks int, flags ...string) (*gateway, error) {
	s3, err1 := freeAddr()
	masters, _, err2 := freeport.ReserveRow(6) // with the ports of five seats
	volumes, _, err3 := freeport.ReserveRow(disks)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, err
	}
	command := []string{"AWS_ACCESS_KEY_ID=" + s3Key.AccessKey, "AWS_SECRET_ACCESS_KEY=" + s3Key.Secret, b.weed, "server",
		fmt.Sprintf("-disks=%s/disks/d{1...%d}", b.dir, disks), "-disks.sameDevice", "-s3", "-s3.port=" + port(s3),
		fmt.Sprint("-master.port=", masters), fmt.Sprint("-volume.port=", volumes), "-volume.max=100", beyondBudget}
	return b.startWithBucket(s3, append(command, flags...)...)
}

// objectRates writes the bodies over 16 connections and reads them back. It returns the requests per second.
func objectRates(g *gateway, prefix string, bodies []s3Body) (put, get float64, err error) {
	c := newS3Client(g, 16)
	defer c.http.CloseIdleConnections()
	rate := func(request func(i int) error) (float64, error) {
		began := time.Now()
		err := c.each(len(bodies), request)
		return float64(len(bodies)) / time.Since(began).Seconds(), err
	}
	if put, err = rate(func(i int) error { return c.do(http.MethodPut, fmt.Sprint(prefix, i), bodies[i], skip) }); err == nil {
		get, err = rate(func(i int) error { return c.do(http.MethodGet, fmt.Sprint(prefix, i), newS3Body(nil), skip) })
	}
	return put, get, err
}

// family returns the ids of a process and its children.
func (p *process) family() []string {
	pids := []string{strconv.Itoa(p.cmd.Process.Pid)}
	lists, _ := filepath.Glob("/proc/" + pids[0] + "/task/*/children") // the pattern is valid
	for _, list := range lists {
		text, _ := os.ReadFile(list) // the thread may have ended
		pids = append(pids, strings.Fields(string(text))...)
	}
	return pids
}

// proportionalMemory returns the resident memory of a process and its children. Pages that they share, such as the program, count once.
func (p *process) proportionalMemory() (sum int64, err error) {
	for _, pid := range p.family() {
		text, err := os.ReadFile("/proc/" + pid + "/smaps_rollup")
		if err != nil {
			return 0, err
		}
		var kb int64
		_, rest, _ := strings.Cut(string(text), "\nPss:")
		if _, err := fmt.Sscan(rest, &kb); err != nil {
			return 0, err
		}
		sum += kb << 10
	}
	return sum, nil
}
