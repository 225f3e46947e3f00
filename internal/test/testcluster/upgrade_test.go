//go:build integration

package testcluster_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weed/internal/task/pause"
	"weed/internal/test/releases"
	"weed/internal/test/testcluster"
)

const upgradeARN = "arn:aws:kms:us-east-1:111122223333:alias/aws/s3"

// withNewFields are headers that 0.3.0 accepts and forgets. That release would fail on the object if a new server kept them too early.
var withNewFields = []string{"x-amz-server-side-encryption: aws:kms", "x-amz-server-side-encryption-aws-kms-key-id: " + upgradeARN,
	"x-amz-server-side-encryption-bucket-key-enabled: true", "x-amz-object-lock-legal-hold: OFF"}

// released returns a Place.Wrap that runs a released program in place of this tree's program.
func released(t *testing.T, number string) []string {
	return []string{"sh", "-c", `shift; exec "$0" "$@"`, releases.Program(t, number)}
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

func (m *machine) awaitLog(t *testing.T, text string) {
	t.Helper()
	testcluster.WaitFor(t, "the log says "+text, func() error {
		if !strings.Contains(m.Log(), text) {
			return errors.New("not yet")
		}
		return nil
	})
}

// rollingUpgrade is three machines under load, which an earlier release has founded.
type rollingUpgrade struct {
	*upgradeLoad
	old []string
	// finish ends the load.
	finish func()
}

func startRolling(t *testing.T, old []string) *rollingUpgrade {
	c := freeMachines(t, 3)
	for _, m := range c.all {
		m.at.Wrap = old
		c.join(m)
	}
	c.awaitWell()
	testcluster.WaitFor(t, "the bucket is created", func() error {
		return s3Do(c.all[0].s3, http.MethodPut, "/vault", "", "x-amz-bucket-object-lock-enabled: true").Want(http.StatusOK)
	})
	load := &upgradeLoad{c: c, acked: []ackedVersion{c.storeShards(c.all[0])}, reads: map[int]int{}}
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	finish := func() {
		stop()
		clients.Wait()
	}
	t.Cleanup(finish)
	for i := range c.all {
		clients.Go(func() { load.run(ctx, i) })
	}
	load.awaitProgress()
	return &rollingUpgrade{load, old, finish}
}

func (r *rollingUpgrade) restart(m *machine, program []string) {
	m.Term()
	m.at.Wrap = program
	if r.c.join(m); program == nil { // 0.3.0 has no -synced, and the same machine restarts next
		testcluster.WaitFor(r.c.t, "the machine has caught up", func() error { return r.c.health("-synced", m.at.Addr) })
	}
	r.awaitProgress()
}

// mix upgrades the machines but the last one, and calls after for each step. The first machine goes back once, with rows that it has written.
// A restart moves the leadership away. So after the first step a new gateway has an old leader, and after the last step an old gateway has a new leader.
func (r *rollingUpgrade) mix(after func()) {
	all := r.c.all
	for _, step := range []struct {
		m       *machine
		program []string
	}{{all[0], nil}, {all[0], r.old}, {all[0], nil}, {all[1], nil}, {all[2], r.old}} {
		r.restart(step.m, step.program)
		after()
	}
}

// TestUpgradeFromLastRelease upgrades three machines under load, and takes one back. Each release reads the stripes that the other has written.
func TestUpgradeFromLastRelease(t *testing.T) { upgradeWithStripes(t, releases.Last) }

func upgradeWithStripes(t *testing.T, release string) {
	t.Parallel()
	const format = 4
	r := startRolling(t, released(t, release))
	c, first, last := r.c, r.c.all[0], r.c.all[2]
	c.awaitShell(first, "fs.configure -prefix=/buckets"+objectBucket+"/ -collection=large; erasure.set -collection=large auto", "")
	through := func(m *machine) *stripedStore { return &stripedStore{diskMachines: diskMachines{c}, m: m} }
	through(first).await(http.MethodPut, "", "")
	var stripes []ackedVersion
	check := func() {
		for _, m := range []*machine{first, last} {
			c.wantFormat(m, format)
			key := fmt.Sprint("striped", len(stripes))
			through(m).putStriped(key)
			stripes = append(stripes, ackedVersion{target: objectBucket + "/" + key, content: noiseFor(key, stripeBytes)})
		}
		wantVersions(t, first.s3, stripes)
		wantVersions(t, last.s3, stripes)
	}
	check()
	saved, backup := slices.Concat(r.versions(), stripes), c.backUp(first)
	r.mix(check)
	r.restart(last, nil)
	c.awaitShell(first, "store.upgrade -yes", fmt.Sprint("has format ", format))
	check()
	r.restart(last, r.old)
	r.finish()
	wantVersions(t, last.s3, slices.Concat(r.acked, stripes))
	wantAnswer(t, s3Do(first.s3, http.MethodPut, "/vault/raised", "1", withNewFields...), http.StatusOK, "")
	wantNewFields(t, last.s3)

	twin, restored := c.restoreAlone(backup)
	wantVersions(t, restored.s3, saved)
	twin.wantFormat(restored, format)
}

// TestLastReleaseOpensANewStore goes back from a store that this tree has created.
func TestLastReleaseOpensANewStore(t *testing.T) { opensANewStore(t, releases.Last) }

func opensANewStore(t *testing.T, release string) {
	t.Parallel()
	old, c := released(t, release), freeMachines(t, 1)
	m, flags := c.all[0], []string{"-secretFile=" + c.secret, "-s3.config=" + c.identities}
	c.alone(m, flags...)
	publish(t, m.s3)
	c.putObjects(m.s3, "/photos")
	m.Term()
	m.at.Wrap = old
	c.alone(m, flags...)
	c.wantObjects(m.s3, "/photos")
	wantAnswer(t, s3Do(m.s3, http.MethodGet, "/blog?website", ""), http.StatusOK, "")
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

// TestMastersShareTheirFilesWithLastRelease gives a leader of each release an empty master of the other release.
func TestMastersShareTheirFilesWithLastRelease(t *testing.T) { shareMasterFiles(t, releases.Last) }

func shareMasterFiles(t *testing.T, release string) {
	t.Parallel()
	r := startRolling(t, released(t, release))
	joinEmpty := func(m *machine, program []string) {
		m.Term()
		if err := os.Rename(filepath.Join(m.dir, "master"), filepath.Join(t.TempDir(), "lost")); err != nil {
			t.Fatal(err)
		}
		m.at.Wrap = program
		r.c.join(m)
		testcluster.WaitFor(t, "the master has the stores and the lengths", func() error {
			if err := r.c.health("-synced", m.at.Addr); err != nil {
				return err
			}
			_, storesErr := os.Stat(filepath.Join(m.dir, "master", "stores.json"))
			_, extentsErr := os.Stat(filepath.Join(m.dir, "master", "extents"))
			return errors.Join(storesErr, extentsErr)
		})
	}
	joinEmpty(r.c.all[0], nil)
	r.restart(r.c.all[1], nil)
	joinEmpty(r.c.all[2], r.old)
}
