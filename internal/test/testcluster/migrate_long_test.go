//go:build integration && long

package testcluster_test

import (
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"weed/internal/test/cassandratest"
	"weed/internal/test/redistest"
	"weed/internal/test/releases"
	"weed/internal/test/testcluster"
	"weed/internal/test/testproc"
)

// TestMigrateFromReleases fences running filers of the releases that know no fence.
func TestMigrateFromReleases(t *testing.T) {
	cassandra := cassandratest.Start(t).Addr()
	for i, program := range []string{releases.Program(t, "0.2.0"), releases.Program(t, "0.1.0")} {
		dir, redis, keyspace := t.TempDir(), redistest.Start(t).Addr(), fmt.Sprint("release", i)
		for from, flags := range map[string][]string{
			dir:                {"-dir=" + dir},
			"redis://" + redis: {"-redis.server=" + redis},
			"cassandra://" + cassandra + "/" + keyspace: {"-cassandra.server=" + cassandra, "-cassandra.keyspace=" + keyspace, "-cassandra.createSchema"},
		} {
			t.Run(fmt.Sprint(i, strings.Split(flags[0], "=")[0]), func(t *testing.T) { migrateFromRelease(t, program, from, flags) })
		}
	}
}

func migrateFromRelease(t *testing.T, program, from string, flags []string) {
	c := testcluster.New(t)
	master, addr, to := c.StartMaster(), testcluster.FreeAddr(t), t.TempDir()
	c.StartVolume()
	c.WaitWritable()
	start := func() *testproc.Process {
		command := exec.Command(program, append([]string{"filer", "-ip=127.0.0.1", "-port=" + portIn(addr), "-master=" + master.Addr}, flags...)...)
		command.Dir = t.TempDir()
		p, err := testproc.Start(command)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(p.Kill)
		return p
	}
	old := start()
	var files acknowledged
	var ending atomic.Bool
	put := func(path string) testcluster.Answer {
		return testcluster.Do(http.MethodPut, "http://"+addr+path, contentAt(path))
	}
	files.write(t, "/old", put, func(testcluster.Answer) bool { return ending.Load() })
	if !strings.Contains(from, "://") {
		old.Kill()
	}
	migrateStore(t, 0, "The metadata has moved", "-from="+from, "-to="+to)
	ending.Store(true)
	files.clients.Wait()
	for _, answer := range []testcluster.Answer{put("/late"), testcluster.Do(http.MethodGet, "http://"+addr+files.paths[0], ""),
		testcluster.Do(http.MethodDelete, "http://"+addr+files.paths[0], "")} {
		if answer.Status != 0 && answer.Status < 500 {
			t.Errorf("the release still serves: %v", answer.Err())
		}
	}
	old.Kill()
	old = start()
	if old.AwaitListening(addr, testcluster.Patience) == nil {
		t.Error("the release starts on the fenced store")
	}
	filer := c.StartFiler("-dir=" + to)
	files.check(t, func(path string) testcluster.Answer { return testcluster.Do(http.MethodGet, filer.URL(path), "") })
}
