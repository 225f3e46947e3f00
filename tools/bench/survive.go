package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weed/internal/test/freeport"
)

// A machineOfDisks starts weed with -disks on the same ports each time.
type machineOfDisks struct {
	isolatedBench
	s3               string
	masters, volumes int
	launcher, flags  []string // before and after the command
}

func (b isolatedBench) machineOfDisks(flags ...string) (*machineOfDisks, error) {
	s3, err1 := freeAddr()
	masters, _, err2 := freeport.ReserveRow(6)
	volumes, _, err3 := freeport.ReserveRow(surviveDisks)
	return &machineOfDisks{b, s3, masters, volumes, nil, flags}, errors.Join(err1, err2, err3)
}

func (m *machineOfDisks) startOn(disks slowDisks) (*gateway, error) {
	return m.startIn(disks.pattern())
}

func (m *machineOfDisks) startIn(pattern string) (*gateway, error) {
	keys := []string{"AWS_ACCESS_KEY_ID=" + s3Key.AccessKey, "AWS_SECRET_ACCESS_KEY=" + s3Key.Secret}
	return m.startWithBucket(m.s3, slices.Concat(keys, m.launcher, []string{m.weed, "server", "-disks=" + pattern, "-s3", "-s3.port=" + port(m.s3),
		fmt.Sprint("-master.port=", m.masters), fmt.Sprint("-volume.port=", m.volumes), "-volume.max=100", "-volume.scrubMBps=0"}, m.flags)...)
}

func (m *machineOfDisks) url(path string) string {
	return fmt.Sprintf("http://%s:%s@127.0.0.1:%d%s", s3Key.AccessKey, strings.ReplaceAll(s3Key.Secret, "/", "%2F"), m.masters, path)
}

// The objects are stored in the metadata, and its three copies are several times as large as the memory.
const inlineObjects, inlineBytes, metadataMemory = 100_000, 2 << 10, 256 << 20

// spinningMetadata measures requests whose metadata has outgrown the memory. One store has none, then one and then two of its three
// copies on the machine's own disk.
func (b isolatedBench) spinningMetadata() error {
	const allInline = "-filer.inlineMB=1024"
	m, err := b.machineOfDisks(allInline)
	if err != nil {
		return err
	}
	group, err := newMemoryGroup(metadataMemory)
	if err != nil {
		return err
	}
	defer func() { _ = b.retry(func() error { return os.Remove(group) }) }() // an empty group does no harm
	s := &spinner{isolatedBench: b, start: m.startOn}
	jobs := []func() error{func() error {
		return s.disks.undelayed(func() error { _, err := s.put(64, 0, inlineObjects, inlineBytes); return err })
	}}
	var fast []string
	for ssds := range 3 {
		jobs = append(jobs, func() error {
			if s.name = fmt.Sprint(ssds, " SSDs"); ssds > 0 {
				fast = append(fast, filepath.Join(b.dir, fmt.Sprint("ssd", ssds)))
				m.flags = []string{"-disks.metadata=" + strings.Join(fast, ","), "-disks.sameDevice", allInline}
			}
			return s.disks.undelayed(func() error { return m.moveMetadata(s, fast, group) })
		}, s.coldMetadata)
	}
	return s.run(3, jobs...)
}

// newMemoryGroup returns the directory of a control group whose limit includes the page cache.
func newMemoryGroup(limit int) (dir string, err error) {
	root, file := "/sys/fs/cgroup", "memory.max"
	if _, err := os.Stat("/sys/fs/cgroup/memory"); err == nil { // version 1
		root, file = "/sys/fs/cgroup/memory", "memory.limit_in_bytes"
	}
	if dir, err = os.MkdirTemp(root, "weed-bench-"); err != nil {
		return "", err
	}
	return dir, os.WriteFile(filepath.Join(dir, file), fmt.Append(nil, limit), 0)
}

// inGroup returns the words that start a command in a control group.
func inGroup(group string) []string {
	return []string{"sh", "-c", `echo $$ >"$0/cgroup.procs" && exec "$@"`, group}
}

// moveMetadata waits until each fast directory has a copy, and then starts the store in the control group, with empty caches.
func (m *machineOfDisks) moveMetadata(s *spinner, fast []string, group string) error {
	const handoverTime = 10 * time.Second // for the copy on an SSD to become the leader
	var copies []string
	m.launcher = nil
	if len(fast) > 0 {
		if err := errors.Join(os.Mkdir(fast[len(fast)-1], 0o700), s.restart()); err != nil {
			return err
		}
		if err := m.waitFor(10*time.Minute, func() error {
			copies, _ = filepath.Glob(filepath.Join(m.dir, "ssd?", "*", "filer", "filer.db")) // the pattern is valid
			if left, _ := filepath.Glob(filepath.Join(filepath.Dir(s.disks[0].dir), "d?", "member-*")); len(left)+len(fast) != 3 || len(copies) != len(fast) {
				return fmt.Errorf("the metadata is still in %q", left)
			}
			return nil
		}); err != nil {
			return err
		}
	}
	s.stopAll()
	for _, file := range copies {
		if err := command("dd", "if="+file, "iflag=nocache", "count=0"); err != nil {
			return err
		}
	}
	m.launcher = inGroup(group)
	err := s.restart()
	time.Sleep(handoverTime)
	return err
}

func (s *spinner) coldMetadata() error {
	order, body := rand.New(rand.NewPCG(1, 2)).Perm(inlineObjects), randomBodies(1, inlineBytes)[0] //nolint:gosec // the same order in each run
	for n, job := range []struct {
		row, method, prefix string
		body                s3Body
	}{
		{"HEAD: ms / seeks", http.MethodHead, fmt.Sprintf("/%d/", inlineBytes), newS3Body(nil)},
		{"a listing of 100 keys: ms / seeks", http.MethodGet, fmt.Sprintf("?list-type=2&max-keys=100&start-after=%d%%2F", inlineBytes), newS3Body(nil)},
		{"PUT of 2 KiB: ms / seeks", http.MethodPut, fmt.Sprintf("/%d/", inlineBytes), body},
	} {
		const requests = 31
		var times []float64
		cost, err := s.cost(1, requests, func(c *s3Client, i int) error {
			began := time.Now()
			err := c.do(job.method, fmt.Sprint(job.prefix, order[n*requests+i]), job.body, skip)
			times = append(times, time.Since(began).Seconds()*1e3)
			return err
		})
		if err != nil {
			return err
		}
		s.report(job.row, goal{value: median(times)}, goal{value: cost.seeks})
	}
	return nil
}
