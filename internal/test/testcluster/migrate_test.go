//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"weed/internal/test/pgtest"
	"weed/internal/test/redistest"
	"weed/internal/test/testcluster"
)

// acknowledged are the writes of clients that go on until they are refused.
type acknowledged struct {
	clients sync.WaitGroup
	count   atomic.Int64

	mu    sync.Mutex
	paths []string
}

// contentAt is small or has a chunk, by the length of its path.
func contentAt(path string) string { return strings.Repeat(path, 1+len(path)%2*1000) }

// write starts clients, and returns when they have stored something. They end at the first failure for which isFence is true.
func (a *acknowledged) write(t *testing.T, prefix string, put func(path string) testcluster.Answer, isFence func(testcluster.Answer) bool) {
	before := a.count.Load()
	for client := range 2 {
		a.clients.Go(func() {
			for i := 0; t.Context().Err() == nil; i++ {
				path := fmt.Sprintf("%s%d/%d", prefix, client, i)
				if answer := put(path); answer.Status/100 == 2 {
					a.mu.Lock()
					a.paths = append(a.paths, path)
					a.mu.Unlock()
					a.count.Add(1)
				} else if isFence(answer) {
					return
				}
			}
		})
	}
	testcluster.WaitFor(t, "clients write", func() error {
		if a.count.Load() < before+20 {
			return errors.New("too few writes")
		}
		return nil
	})
}

func (a *acknowledged) check(t *testing.T, get func(path string) testcluster.Answer) {
	t.Helper()
	for _, path := range a.paths {
		testcluster.WaitFor(t, path+" is served", func() error {
			answer := get(path)
			if answer.Status == http.StatusNotFound || answer.Status == http.StatusOK && string(answer.Body) != contentAt(path) {
				t.Fatalf("the acknowledged %s is lost: %v", path, answer.Err())
			}
			return answer.Want(http.StatusOK)
		})
	}
}

func migrateStore(t *testing.T, code int, want string, flags ...string) {
	t.Helper()
	tool := testcluster.Start(t, append([]string{"filer.migrate"}, flags...)...)
	if got := tool.Wait(); got != code || !strings.Contains(tool.Log(), want) || strings.Contains(tool.Log(), "s3cret") {
		t.Fatalf("filer.migrate %v: exit code %d, want %d and %q", flags, got, code, want)
	}
}

// TestMigrateUnderLoad moves the metadata of a running server through PostgreSQL, a group and Redis, and back into a directory.
func TestMigrateUnderLoad(t *testing.T) {
	t.Parallel()
	c := newMachines(t, 1, func() testcluster.Place { return testcluster.FreePlace(t) })
	m, secret := c.all[0], "-secretFile="+c.secret
	postgres, redis, member := pgtest.Start(t, "fsync=off").URL("postgres"), redistest.Start(t, "--requirepass", "s3cret").Addr(), testcluster.FreeAddr(t)
	start := func(flags ...string) { c.alone(m, append(flags, secret, "-s3.config="+c.identities)...) }
	var objects, files acknowledged
	gateway, filer := m.s3, m.filerAt
	load := func(name string) {
		isFence := func(a testcluster.Answer) bool {
			return a.Status == http.StatusServiceUnavailable && strings.Contains(string(a.Body), "to another store")
		}
		objects.write(t, "/photos/"+name, func(path string) testcluster.Answer { return s3Do(gateway, http.MethodPut, path, contentAt(path)) }, isFence)
		files.write(t, "/"+name, func(path string) testcluster.Answer {
			return testcluster.Do(http.MethodPut, "http://"+filer+path, contentAt(path), s3Login)
		}, isFence)
	}
	check := func() {
		c.wantObjects(gateway, "/photos")
		objects.check(t, func(path string) testcluster.Answer { return s3Do(gateway, http.MethodGet, path, "") })
		files.check(t, func(path string) testcluster.Answer {
			return testcluster.Do(http.MethodGet, "http://"+filer+path, "", s3Login)
		})
	}
	fenced := func(p *testcluster.Process, where string) {
		objects.clients.Wait()
		files.clients.Wait()
		if err := s3Do(gateway, http.MethodGet, "/photos/small", "").Want(http.StatusServiceUnavailable); err != nil {
			t.Fatalf("the old store serves reads: %v", err)
		}
		testcluster.WaitFor(t, "the log says where the metadata is", func() error {
			if !strings.Contains(p.Log(), "has moved to "+where) {
				return errors.New("not yet")
			}
			return nil
		})
	}

	start()
	c.putObjects(gateway, "/photos")
	embedded := "-from=" + filepath.Join(m.dir, "filer")
	migrateStore(t, 1, "stop its filer", embedded, "-to="+postgres)
	m.Term()
	migrateStore(t, 0, "objects 5,", embedded, "-to="+postgres)
	start()
	c.refused(m, "has moved to database postgres of PostgreSQL")
	start("-filer.postgres=" + postgres)
	check()

	// The group runs while it is filled, and serves without a restart.
	load("postgres")
	groupS3 := testcluster.FreeAddr(t)
	group := testcluster.Start(t, "filer", "-ip=127.0.0.1", "-port="+portIn(member), "-peers="+member, "-master="+m.at.Addr, secret,
		"-s3", "-s3.port="+portIn(groupS3), "-s3.config="+c.identities)
	testcluster.WaitFor(t, "the group has a leader", func() error {
		return testcluster.Do(http.MethodGet, "http://"+member+"/readyz", "").Want(http.StatusOK)
	})
	migrateStore(t, 0, "The metadata has moved", "-from="+postgres, "-to=group://"+member, secret)
	fenced(m.Process, "the group of "+member)
	gateway, filer = groupS3, member
	check()

	load("group")
	migrateStore(t, 0, "The metadata has moved", "-from=group://"+member, "-to=redis://:s3cret@"+redis, secret)
	fenced(group, "prefix weed: in database 0 of Redis")
	group.Kill()
	m.Term()
	start("-filer.redis.server="+redis, "-filer.redis.password=s3cret")
	gateway, filer = m.s3, m.filerAt
	check()

	load("redis")
	migrateStore(t, 1, "delete that old store", "-from=redis://:s3cret@"+redis, "-to="+filepath.Join(m.dir, "filer"))
	dir := t.TempDir()
	migrateStore(t, 0, "The metadata has moved", "-from=redis://:s3cret@"+redis, "-to="+dir)
	fenced(m.Process, dir)
	m.Term()
	start("-filer.dir=" + dir)
	check()
	c.awaitClean(m)
	testcluster.WaitFor(t, "the masters know one store, at its new place", func() error {
		if out, _ := c.shell(m, "store.list -json"); strings.Count(out, `"location"`) != 1 || !strings.Contains(out, dir) || strings.Contains(out, `"advice"`) {
			return errors.New(out)
		}
		return nil
	})
}
