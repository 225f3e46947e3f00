package testcluster_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"weed/internal/task/pause"
	"weed/internal/test/pgtest"
	"weed/internal/test/testcluster"
)

const upgradeARN = "arn:aws:kms:us-east-1:111122223333:alias/aws/s3"

// withNewFields are headers that 0.3.0 accepts and forgets. That release would fail on the object if a new server kept them too early.
var withNewFields = []string{"x-amz-server-side-encryption: aws:kms", "x-amz-server-side-encryption-aws-kms-key-id: " + upgradeARN,
	"x-amz-server-side-encryption-bucket-key-enabled: true", "x-amz-object-lock-legal-hold: OFF"}

// lastRelease returns a Place.Wrap that runs the last release in place of this tree's program. make releases-test names it.
func lastRelease(t *testing.T) []string {
	program := os.Getenv("WEED_LAST_RELEASE")
	if program == "" {
		t.Skip("WEED_LAST_RELEASE names no released program")
	}
	return []string{"sh", "-c", `shift; exec "$0" "$@"`, program}
}

// upgradeLoad writes versions through each gateway, and reads them through the next one.
type upgradeLoad struct {
	c *machines

	mu    sync.Mutex
	acked []ackedVersion
	reads map[int]int // by the machine that wrote
}

type ackedVersion struct {
	target, content string
	locked          bool
}

func (l *upgradeLoad) run(ctx context.Context, from int) {
	const patience = 10 * time.Second
	to := (from + 1) % len(l.c.all)
	for i := 0; pause.For(ctx, 20*time.Millisecond); i++ {
		v := ackedVersion{target: fmt.Sprint("/vault/k", i%7), content: repeatedLine(fmt.Sprint(from, "-", i), []int{100, 40_000}[i%2]), locked: i%3 == 2}
		headers := [][]string{nil, withNewFields, {"x-amz-object-lock-mode: COMPLIANCE", "x-amz-object-lock-retain-until-date: 2200-01-01T00:00:00Z"}}[i%3]
		a := s3DoWithin(patience, l.c.all[from].s3, http.MethodPut, v.target, v.content, headers...)
		if l.failed(a) {
			continue
		}
		v.target += "?versionId=" + a.Header.Get("X-Amz-Version-Id")
		read := s3DoWithin(patience, l.c.all[to].s3, http.MethodGet, v.target, "")
		listed := s3DoWithin(patience, l.c.all[to].s3, http.MethodGet, "/vault?list-type=2", "")
		l.mu.Lock()
		if l.acked = append(l.acked, v); !l.failed(read) && !l.failed(listed) {
			if l.reads[from]++; string(read.Body) != v.content {
				l.c.t.Errorf("%s has %.40q", v.target, read.Body)
			}
		}
		l.mu.Unlock()
	}
}

// failed accepts only the failures of a restart: no response, or 503.
func (l *upgradeLoad) failed(a testcluster.Answer) bool {
	err := a.Want(http.StatusOK)
	if err != nil && a.Status != 0 && a.Status != http.StatusOK && a.Status != http.StatusServiceUnavailable {
		l.c.t.Error(err)
	}
	return err != nil
}

// awaitProgress waits until every gateway has written each kind of version again.
func (l *upgradeLoad) awaitProgress() {
	l.mu.Lock()
	clear(l.reads)
	l.mu.Unlock()
	testcluster.WaitFor(l.c.t, "all gateways write and read", func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		for from := range l.c.all {
			if l.reads[from] < 12 {
				return fmt.Errorf("%v", l.reads)
			}
		}
		return nil
	})
}

func (l *upgradeLoad) versions() []ackedVersion {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.acked
}

func wantVersions(t *testing.T, gateway string, versions []ackedVersion) {
	t.Helper()
	for _, v := range versions {
		testcluster.WaitFor(t, gateway+" serves "+v.target, func() error {
			a := s3Do(gateway, http.MethodGet, v.target, "")
			if a.Status == http.StatusNotFound || a.Want(http.StatusOK) == nil && string(a.Body) != v.content {
				t.Fatalf("%s: status %d, %.40q", v.target, a.Status, a.Body)
			}
			return a.Want(http.StatusOK)
		})
		if v.locked {
			wantAnswer(t, s3Do(gateway, http.MethodDelete, v.target, ""), http.StatusForbidden, "")
		}
	}
}

// storeShards stores an object in a volume of its own, and waits until that volume is coded.
func (c *machines) storeShards(m *machine) ackedVersion {
	v := ackedVersion{target: "/vault/cold", content: noise(900_000)}
	c.awaitShell(m, "fs.configure -prefix=/buckets/vault/cold -collection=cold", "")
	testcluster.WaitFor(c.t, "the cold object is stored", func() error { return s3Do(m.s3, http.MethodPut, v.target, v.content).Want(http.StatusOK) })
	testcluster.WaitFor(c.t, "its volume is to be coded", func() error {
		var volumes []struct {
			ID     int
			Copies []struct{ SizeBytes int64 }
		}
		printed, _ := c.shell(m, "volume.list -json -collection=cold")
		_ = json.Unmarshal([]byte(printed), &volumes) // then there is no volume
		for _, volume := range volumes {
			if len(volume.Copies) > 0 && volume.Copies[0].SizeBytes > 100_000 {
				c.awaitShell(m, fmt.Sprint("erasure.set -volume=", volume.ID, " auto"), "")
				return nil
			}
		}
		return errors.New(printed)
	})
	c.awaitShell(m, "erasure.status -json -collection=cold", `"state":"coded"`)
	return v
}

func (c *machines) wantRefusedUpgrade(m *machine, why string) {
	c.t.Helper()
	testcluster.WaitFor(c.t, "store.upgrade is refused", func() error {
		printed, code := c.shell(m, "store.upgrade -yes")
		if code == 0 {
			c.t.Fatalf("store.upgrade has worked beside the last release: %s", printed)
		}
		if !strings.Contains(printed, why) {
			return errors.New(printed)
		}
		return nil
	})
}

func (m *machine) awaitLog(t *testing.T, text string) {
	t.Helper()
	testcluster.WaitFor(t, "the log says "+text, func() error {
		if !strings.Contains(m.Log(), text) {
			return errors.New("not yet")
		}
		return nil
	})
}

// TestUpgradeFromLastRelease follows docs/upgrade.md with three machines under load.
func TestUpgradeFromLastRelease(t *testing.T) {
	old := lastRelease(t)
	c := newMachines(t, 3, func() testcluster.Place { return testcluster.FreePlace(t) })
	first, last := c.all[0], c.all[2]
	restart := func(m *machine, program []string) {
		m.Term()
		m.at.Wrap = program
		if c.join(m); program == nil { // the last release has no -synced, and the same machine restarts next
			testcluster.WaitFor(t, "the machine has caught up", func() error { return c.health("-synced", m.at.Addr) })
		}
	}
	for _, m := range c.all {
		m.at.Wrap = old
		c.join(m)
	}
	c.awaitWell()
	testcluster.WaitFor(t, "the bucket is created", func() error {
		return s3Do(first.s3, http.MethodPut, "/vault", "", "x-amz-bucket-object-lock-enabled: true").Want(http.StatusOK)
	})
	load := &upgradeLoad{c: c, acked: []ackedVersion{c.storeShards(first)}, reads: map[int]int{}}
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	for i := range c.all {
		clients.Go(func() { load.run(ctx, i) })
	}
	load.awaitProgress()
	saved := load.versions()
	backup := c.backUp(first)

	// The first machine goes back once, with rows that it has written. A restart moves the leadership away. So after the first step a new
	// gateway has an old leader, and after the last step an old gateway has a new leader.
	for _, step := range []struct {
		m       *machine
		program []string
	}{{first, nil}, {first, old}, {first, nil}, {c.all[1], nil}, {last, old}} {
		restart(step.m, step.program)
		if load.awaitProgress(); first.at.Wrap == nil {
			c.wantRefusedUpgrade(first, "runs an older release")
		}
	}
	restart(last, nil)
	c.awaitShell(first, "store.upgrade -yes", "has format 2")
	load.awaitProgress()
	stop()
	clients.Wait()
	t.Logf("%d versions were acknowledged", len(load.acked))
	wantVersions(t, last.s3, load.acked)
	wantAnswer(t, s3Do(first.s3, http.MethodPut, "/vault/raised", "1", withNewFields...), http.StatusOK, "")
	wantNewFields(t, last.s3)

	t.Log("the last release is locked out, with its directory and with an empty one")
	last.Term()
	last.at.Wrap = old
	c.join(last)
	c.refused(last, "its format is 6")
	c.wipe(last)
	c.join(last)
	last.awaitLog(t, "store.upgrade has raised the format")
	last.Kill()

	t.Log("the backup of the last release is restored")
	twin, restored := c.restoreAlone(backup)
	wantVersions(t, restored.s3, saved)

	t.Log("a backup of a raised store keeps the fields, and locks the last release out")
	twin.awaitShell(restored, "store.upgrade -yes", "has format 2")
	testcluster.WaitFor(t, "an object is stored", func() error {
		return s3Do(restored.s3, http.MethodPut, "/vault/raised", "1", withNewFields...).Want(http.StatusOK)
	})
	twin, restored = c.restoreAlone(c.backUp(restored))
	wantVersions(t, restored.s3, []ackedVersion{{target: "/vault/raised", content: "1"}})
	wantNewFields(t, restored.s3)
	restored.Term()
	restored.at.Wrap = old
	twin.alone(restored, "-secretFile="+c.secret)
	twin.refused(restored, "its format is 6")
}

func wantNewFields(t *testing.T, gateway string) {
	t.Helper()
	shown := s3Do(gateway, http.MethodHead, "/vault/raised", "").Header
	for _, header := range withNewFields {
		if name, value, _ := strings.Cut(header, ": "); shown.Get(name) != value {
			t.Errorf("%s is %q", name, shown.Get(name))
		}
	}
}

// backUp makes a backup with the program of a machine.
func (c *machines) backUp(m *machine) (dir string) {
	dir = filepath.Join(c.t.TempDir(), "backup")
	if run := testcluster.StartAt(c.t, m.at, "backup", "-all", "-server="+m.at.Addr, "-to="+dir, "-secretFile="+c.secret); run.Wait() != 0 {
		c.t.Fatal(run.Log())
	}
	return dir
}

// restoreAlone restores a backup of the cluster onto a new machine, and starts that.
func (c *machines) restoreAlone(backup string) (*machines, *machine) {
	twin := newMachines(c.t, 1, func() testcluster.Place { return testcluster.FreePlace(c.t) })
	m := twin.all[0]
	if run := testcluster.Start(c.t, "restore", "-from="+backup, "-dir="+m.dir, "-secretFile="+c.secret); run.Wait() != 0 {
		c.t.Fatal(run.Log())
	}
	twin.secret = c.secret
	twin.alone(m, "-secretFile="+c.secret, "-s3.config="+c.identities)
	return twin, m
}

// TestPostgresBesideLastRelease raises a store while a gateway of the last release hangs, and so is not seen.
func TestPostgresBesideLastRelease(t *testing.T) {
	old := lastRelease(t)
	database := pgtest.Start(t, "fsync=off")
	c := newMachines(t, 2, func() testcluster.Place { return testcluster.FreePlace(t) })
	current, gateway := c.all[0], c.all[1]
	shared := []string{"-secretFile=" + c.secret}
	c.alone(current, append(shared, "-filer.postgres="+database.URL("postgres"), "-s3.config="+c.identities)...)
	testcluster.WaitFor(t, "the bucket is created", func() error { return s3Do(current.s3, http.MethodPut, "/vault", "").Want(http.StatusOK) })
	gateway.at.Wrap = old
	gateway.Process = testcluster.StartAt(t, gateway.at, append([]string{"s3", "-master=" + current.at.Addr, "-port=" + portIn(gateway.s3),
		"-postgres=" + database.URL("postgres"), "-config=" + c.identities}, shared...)...)
	testcluster.WaitFor(t, "an object is stored", func() error {
		return s3Do(current.s3, http.MethodPut, "/vault/k", "1", withNewFields...).Want(http.StatusOK)
	})
	wantVersions(t, gateway.s3, []ackedVersion{{target: "/vault/k", content: "1"}})
	c.wantRefusedUpgrade(current, "of an older release have used this database")

	gateway.Pause()
	c.awaitShell(current, "store.upgrade -yes", "has format 2")
	gateway.Resume()
	wantAnswer(t, s3Do(gateway.s3, http.MethodPut, "/vault/k", "2"), http.StatusServiceUnavailable, "")
	gateway.awaitLog(t, "the tables have version 2")
	wantVersions(t, current.s3, []ackedVersion{{target: "/vault/k", content: "1"}})
}
