package main

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

const upkeepCheck = "`weed check`: CPU of the server in s / MB read"

// scaleUpkeep measures the jobs that may have to read all metadata.
func (b isolatedBench) scaleUpkeep() error {
	return b.atSizes("1,10", func(d *plainDisk, count int) error {
		s, err := b.newLargeStore(d, count)
		for _, job := range []func() error{s.settle, s.check, s.checkUnderWrites, s.backups, s.catchUp} {
			if err == nil {
				err = job()
			}
		}
		return err
	})
}

// settle starts the store, and waits until it reports no problem. The masters have never heard of the loaded volumes, so GETs fail at the first
// start, and weed check would report those failures. The second start is an ordinary restart, in which no object may look damaged.
func (s *largeStore) settle() error {
	if _, err := s.startCold(); err != nil {
		return err
	}
	s.stopAll()
	if _, err := s.startCold(); err != nil {
		return err
	}
	if s.lookedDamaged != nil {
		return fmt.Errorf("during a restart: %w", s.lookedDamaged)
	}
	return s.waitFor(2*time.Minute, func() error {
		time.Sleep(time.Second)
		return s.tool("status")()
	})
}

func (s *largeStore) check() error {
	check, err := s.disk.effortOf(s.process, 1, s.tool("check"))
	s.record(upkeepCheck, check.cpuSeconds, check.readKiB*1024/1e6)
	return err
}

func (s *largeStore) checkUnderWrites() error {
	c, body := newS3Client(s.gateway, 1), randomBodies(1, 8<<10)[0] // too large for the metadata, so each PUT adds a blob
	defer c.http.CloseIdleConnections()
	puts := 0
	check, err := s.disk.effortOf(s.process, 1, func() error {
		checked := make(chan error)
		go func() { checked <- s.tool("check")() }()
		for due := time.Tick(20 * time.Millisecond); ; puts++ {
			select {
			case err := <-checked:
				return err
			case <-due:
			}
			if err := c.do(http.MethodPut, "/"+manyKey(s.random.IntN(s.count))+"-beside", body, skip); err != nil {
				return errors.Join(err, <-checked)
			}
		}
	})
	s.record("the check beside PUTs of 8 KiB: CPU of the server for both in s / PUTs", check.cpuSeconds, float64(puts))
	return err
}

func (s *largeStore) backups() error {
	to := filepath.Join(s.disk.dir, "backup")
	body, before := randomBodies(1, loadedBytes)[0], 0.0
	for _, which := range []string{"the first backup", "the second backup, after 1,000 PUTs"} {
		_, err := s.atRandom(16, 1000, func(c *s3Client, key string) error { return c.do(http.MethodPut, "/"+key+"-new", body, skip) })
		if err != nil {
			return err
		}
		tools := cpuOfEndedChildren()
		backup, err := s.disk.effortOf(s.process, 1, func() error { _, _, err := s.runTool(s.weed, s.backupArgs(to)...); return err })
		if err != nil {
			return err
		}
		size, err := bytesBelow(to)
		if err != nil {
			return err
		}
		s.record(which+": CPU of the server and the tool in s / MB stored", backup.cpuSeconds+(cpuOfEndedChildren()-tools).Seconds(), (size-before)/1e6)
		before = size
	}
	return os.RemoveAll(to)
}

// catchUp makes the store the first machine of a cluster, and measures until two empty machines have the metadata and a vote.
func (s *largeStore) catchUp() error {
	s.stopAll()
	c := &cluster{machines: []*machine{s.machine}, secret: "-secretFile=" + filepath.Join(s.machine.dir, "cluster.secret"),
		flags: []string{"-volume.scrubMBps=0", "-master.defaultReplication=000"}}
	for i := range 2 {
		m, err := newMachine(filepath.Join(s.disk.dir, fmt.Sprint("member-", i)))
		if err != nil {
			return err
		}
		c.machines = append(c.machines, m)
	}
	before, err := s.disk.soFar()
	if err == nil {
		err = s.join(c, c.machines...)
	}
	if err == nil {
		err = s.waitFor(scaleWait, func() error {
			time.Sleep(time.Second) // a scrape costs the servers CPU
			return errors.Join(s.ended(), c.caughtUp())
		})
	}
	if err != nil {
		return err
	}
	after, err := s.disk.soFar(s.children...)
	all := after.each(1, before)
	s.record("two new members catch up: s / CPU of all three in s / MB written", all.seconds, all.cpuSeconds, all.writtenKiB*1024/1e6)
	return err
}
