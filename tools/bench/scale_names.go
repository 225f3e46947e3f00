package main

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	namesSize = "metadata: GB / bytes for each object"
	// loadedBytes is the size of the loaded objects. It is small, so that each object can have a real chunk.
	loadedBytes = 64
)

// A largeStore is a `weed server -s3 -filer` whose bucket was filled by loadObjects.
type largeStore struct {
	isolatedBench
	*machine
	disk     *plainDisk
	count    int
	filer    string   // host:port
	launcher []string // before the command
	random   *rand.Rand

	lookedDamaged error // a GET during the last start that got 500, and not 503
}

// fillStore creates a store in a directory, and loads objects of a size. It leaves the store stopped.
func (b *bench) fillStore(m *machine, count, size int) error {
	content := bytes.Repeat([]byte{'x'}, size)
	if err := b.startMachine(m, beyondBudget); err != nil {
		return err
	}
	if err := b.waitFor(time.Minute, func() error { return newS3Client(m.gateway, 1).put("model", content) }); err != nil {
		return err
	}
	b.stopAll()
	return loadObjects(b.ctx, m.dir, count, content)
}

func (b isolatedBench) newLargeStore(d *plainDisk, count int) (*largeStore, error) {
	m, err1 := newMachine(filepath.Join(d.dir, "weed"))
	filer, err2 := freeAddr()
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	s := &largeStore{isolatedBench: b, machine: m, disk: d, count: count, filer: filer, random: rand.New(rand.NewPCG(1, 2))} //nolint:gosec // no secret
	return s, b.fillStore(m, count, loadedBytes)
}

// startCold starts the store with empty caches, and returns its effort until the first GET.
func (s *largeStore) startCold() (start effort, err error) {
	if err := s.disk.cool(); err != nil {
		return start, err
	}
	command := slices.Concat(s.launcher, []string{"env"}, s.machineCommand(s.machine),
		[]string{"-filer", "-filer.port=" + port(s.filer), "-volume.scrubMBps=0", beyondBudget})
	s.lookedDamaged = nil
	s.process, start, err = s.startUntil(s.disk, s.s3, command, func(p *process) error {
		err := newS3Client(&gateway{process: p}, 1).getSized("/"+manyKey(s.count/2), loadedBytes)
		if err != nil && strings.Contains(err.Error(), "<Code>InternalError<") {
			s.lookedDamaged = err
		}
		return err
	})
	return start, err
}

// tool returns a job that runs a command of weed for the store.
func (s *largeStore) tool(args ...string) func() error {
	return func() error {
		_, _, err := s.runTool(s.weed, append(args, "-master="+s.master, "-secretFile="+filepath.Join(s.machine.dir, "cluster.secret"))...)
		return err
	}
}

// scaleNames measures a store whose metadata is larger than its memory.
func (b isolatedBench) scaleNames() error {
	group, err := newMemoryGroup(b.memoryMB << 20)
	if err != nil {
		return err
	}
	defer func() { _ = b.retry(func() error { return os.Remove(group) }) }() // an empty group does no harm
	return b.atSizes("5,50", func(d *plainDisk, count int) error {
		s, err := b.newLargeStore(d, count)
		if err != nil {
			return err
		}
		size, err := largestFile(filepath.Join(s.machine.dir, "filer"))
		if err != nil {
			return err
		}
		b.record(namesSize, float64(size)/1e9, float64(size)/float64(count))
		s.launcher = inGroup(group)
		_, err = s.startCold()
		for _, job := range []func() error{s.coldGets, s.listings, s.pages, s.puts, s.killAndStart, s.deletion} {
			if err == nil {
				err = job()
			}
		}
		return err
	})
}

// atRandom sends a request for each of some random keys of the bucket, and returns the effort for one.
func (s *largeStore) atRandom(clients, count int, request func(c *s3Client, key string) error) (effort, error) {
	keys := make([]string, count)
	for i := range keys {
		keys[i] = manyKey(s.random.IntN(s.count))
	}
	c := newS3Client(s.gateway, clients)
	defer c.http.CloseIdleConnections()
	return s.disk.effortOf(s.process, count, func() error { return c.each(count, func(i int) error { return request(c, keys[i]) }) })
}

func (s *largeStore) coldGets() error {
	get := func(c *s3Client, key string) error { return c.getSized("/"+key, loadedBytes) }
	first, err1 := s.atRandom(1, 1000, get)
	_, err2 := s.atRandom(16, s.count/500, get) // then most branches of the tree are in memory
	later, err3 := s.atRandom(1, 1000, get)
	s.record("GET after a start: CPU in µs / disk reads", first.cpuSeconds*1e6, first.reads)
	s.record("GET after 0.2 % of the keys were read: the same", later.cpuSeconds*1e6, later.reads)
	return errors.Join(err1, err2, err3)
}

func (s *largeStore) listings() error {
	keys, err := s.atRandom(1, 50, func(c *s3Client, key string) error {
		return c.do(http.MethodGet, "?list-type=2&start-after="+url.QueryEscape(key), newS3Body(nil), skip)
	})
	s.record("a cold page of 1,000 keys: CPU in ms / disk reads", keys.cpuSeconds*1e3, keys.reads)
	return err
}

// pages measures what an operator looks at.
func (s *largeStore) pages() error {
	status, err := s.disk.effortOf(s.process, 1, func() error {
		var warns *exec.ExitError
		if err := s.tool("status")(); !errors.As(err, &warns) || warns.ExitCode() != 1 {
			return err
		}
		return nil
	})
	if err != nil {
		return err
	}
	s.record("`weed status`: CPU of the server in ms / disk reads", status.cpuSeconds*1e3, status.reads)
	jar, _ := cookiejar.New(nil) // never fails
	browser, console := &http.Client{Jar: jar}, "http://"+s.master+"/ui/"
	login, err := browser.PostForm(console+"login", url.Values{"key": {s3Key.AccessKey}, "secret": {s3Key.Secret}})
	if err != nil {
		return err
	}
	defer login.Body.Close()
	shows := func(path, want string) error {
		resp, err := browser.Get(console + path)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if page, err := io.ReadAll(resp.Body); !bytes.Contains(page, []byte(want)) {
			return errors.Join(fmt.Errorf("%s lacks %q: %s", resp.Request.URL, want, page), err)
		}
		return nil
	}
	page, err := s.disk.effortOf(s.process, 1, func() error {
		return errors.Join(shows("buckets", "Log out"), shows("objects?bucket="+s3Bucket+"&prefix=many%2F", "99/"))
	})
	s.record("the console's buckets, and 100 folders: CPU in ms / disk reads", page.cpuSeconds*1e3, page.reads)
	return err
}

// puts writes so many objects that the logs are written into the file several times.
func (s *largeStore) puts() error {
	body := randomBodies(1, 1<<10)[0]
	put, err := s.atRandom(16, 60_000, func(c *s3Client, key string) error { return c.do(http.MethodPut, "/"+key+"-new", body, skip) })
	if err != nil {
		return err
	}
	memory, err := s.memory("RssAnon")
	s.record("PUT of 1 KiB: CPU in µs / disk reads / KiB written", put.cpuSeconds*1e6, put.reads, put.writtenKiB)
	s.record("anonymous memory after these PUTs, in MB", float64(memory)/1e6)
	return err
}

func (s *largeStore) killAndStart() error {
	s.kill()
	start, err := s.startCold()
	s.record("from a kill to the first GET, with empty caches: s / CPU in s / disk reads", start.seconds, start.cpuSeconds, start.reads)
	return err
}

// deleteObjects deletes the first objects of the bucket, a page at a time, as "aws s3 rb --force" does. It waits until the filer has deleted
// their chunks.
func (b *bench) deleteObjects(g *gateway, filer string, count int) error {
	c := newS3Client(g, 1)
	for range count / pageEntries {
		var page struct{ Contents []struct{ Key string } }
		if err := c.do(http.MethodGet, "?list-type=2&prefix=many", newS3Body(nil), document(&page)); err != nil {
			return err
		}
		list := []byte("<Delete><Quiet>true</Quiet>")
		for _, object := range page.Contents {
			list = fmt.Appendf(list, "<Object><Key>%s</Key></Object>", object.Key)
		}
		list = append(list, "</Delete>"...)
		sum := md5.Sum(list)
		if err := c.do(http.MethodPost, "?delete=", newS3Body(list), skip, "content-md5", base64.StdEncoding.EncodeToString(sum[:])); err != nil {
			return err
		}
	}
	return b.waitFor(scaleWait, func() error {
		deleted, err := metricAt(filer, "weed_filer_chunks_deleted_total")
		if err == nil && deleted < float64(count) {
			time.Sleep(time.Second) // a scrape costs the server CPU
			err = fmt.Errorf("%.0f of %d chunks are deleted", deleted, count)
		}
		return err
	})
}

// deletion measures the beginning of the bucket's deletion. The whole would take hours.
func (s *largeStore) deletion() error {
	const count = 30_000
	each, err := s.disk.effortOf(s.process, count, func() error { return s.deleteObjects(s.gateway, s.filer, count) })
	s.record("deletion of the bucket, for each object with its chunk: CPU in µs / disk reads", each.cpuSeconds*1e6, each.reads)
	return err
}
