//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"weed/internal/test/testcluster"
	"weed/internal/wire"
)

const copyRefused = "run weed detach on each of its machines"

func copyTree(t *testing.T, from, to string) {
	t.Helper()
	if out, err := exec.Command("cp", "-a", from, to).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// copyTo stops all machines, and gives copies of their directories to other machines. The caller starts both stores.
func (c *machines) copyTo(other *machines) *machines {
	c.t.Helper()
	other.secret, other.identities = c.secret, c.identities
	for i, m := range c.all {
		m.Term()
		copyTree(c.t, m.dir, other.all[i].dir)
	}
	return other
}

func (c *machines) restartAll() {
	for _, m := range c.all {
		m.Restart()
	}
}

var detachedID = regexp.MustCompile(`-store=([0-9a-f]{16})`)

// detachCopy runs weed detach, and returns the new store id.
func detachCopy(t *testing.T, flags ...string) string {
	t.Helper()
	out, code := weed(t, append([]string{"detach", "-yes"}, flags...)...)
	if code != 0 {
		t.Fatalf("weed detach %v: exit code %d: %s", flags, code, out)
	}
	return detachedID.FindStringSubmatch(out)[1]
}

// emptyBucket deletes someObjects, and waits until their chunks are deleted too.
func (c *machines) emptyBucket(m *machine, bucket string) {
	c.t.Helper()
	for key := range someObjects {
		testcluster.WaitFor(c.t, "the copy deletes "+key, func() error { return s3Do(m.s3, http.MethodDelete, bucket+key, "").Want(http.StatusNoContent) })
	}
	c.putObjects(m.s3, "/staging")
	c.awaitClean(m)
}

func (c *machines) awaitStatusOK(m *machine) {
	c.t.Helper()
	testcluster.WaitFor(c.t, "weed status finds no problem", func() error {
		if out, code := weed(c.t, append([]string{"status"}, c.toolFlags(m)...)...); code != 0 {
			return errors.New(out)
		}
		return nil
	})
}

func TestCopyOfOneDirectory(t *testing.T) {
	t.Parallel()
	backups := "-backup.to=" + t.TempDir()
	p, original := oneMachine(t, backups)
	c := p.cluster
	diskMachines{c}.awaitShell(original, "status")
	if out, code := weed(t, append([]string{"backup", "-all", "-to=" + strings.TrimPrefix(backups, "-backup.to=")}, c.toolFlags(original)...)...); code != 0 {
		t.Fatal(out)
	}
	staging := c.copyTo(freeMachines(t, 1))
	c.restartAll()
	c.wantObjects(original.s3, "/photos")
	before, copied := logsOf(t, original.dir), staging.all[0]
	if out, code := weed(t, "detach", "-yes", "-dir="+original.dir); code != 1 || !strings.Contains(out, "a server runs on this directory") {
		t.Errorf("detaching a running store: exit code %d: %s", code, out)
	}

	staging.alone(copied, "-secretFile="+c.secret, "-s3.config="+c.identities)
	staging.refused(copied, copyRefused)
	// Release 0.8.0 advised this, and then sent the copy's deletions to the original.
	diskMachines{c}.must(os.Remove(filepath.Join(copied.dir, ".weed.id")))
	copied.Restart()
	if code := copied.Wait(); code != 1 || strings.Count(copied.Log(), copyRefused) != 2 {
		t.Fatalf("the second start: exit code %d", code)
	}

	if out, code := weed(t, "detach", "-yes", "-dir="+copied.dir, "-store="+storeOf(t, original.dir)); code != 1 || !strings.Contains(out, "the id of the original") {
		t.Errorf("detaching with the original's id: exit code %d: %s", code, out)
	}
	id := detachCopy(t, "-dir="+copied.dir)
	copied.Restart(backups)
	staging.refused(copied, "has the backups of the original")
	copied.Restart("-backup.to=")
	staging.wantObjects(copied.s3, "/photos")
	staging.emptyBucket(copied, "/photos")
	if now := storeOf(t, copied.dir); now != id || now == storeOf(t, original.dir) {
		t.Errorf("the copy is the store %s, want %s", now, id)
	}
	if !maps.Equal(before, logsOf(t, original.dir)) {
		t.Error("the copy has changed the original's volumes")
	}
	c.wantObjects(original.s3, "/photos")
}

// Nothing tells a copy from a move while the original's master is stopped. But the separate volume servers never report to the copy.
func TestCopyThatStartsFirstGetsNoRecordedAddress(t *testing.T) {
	t.Parallel()
	p, original, volumes := withVolumeServers(t, nil)
	c := p.cluster
	staging := c.copyTo(freeMachines(t, 1))
	var dirs []string
	for _, v := range volumes {
		dirs = append(dirs, v.Dir)
	}
	before, copied := logsOf(t, dirs...), staging.all[0]
	staging.alone(copied, "-secretFile="+c.secret, "-s3.config="+c.identities)
	for range 2 { // the second start is at a known address
		for key := range someObjects {
			testcluster.WaitFor(t, "the copy deletes "+key, func() error { return s3Do(copied.s3, http.MethodDelete, "/photos"+key, "").Want(http.StatusNoContent) })
		}
		for id := 1; id <= 20; id++ {
			found := copied.get(fmt.Sprint("/dir/lookup?volumeId=", id))
			for _, v := range volumes {
				if strings.Contains(found, v.Addr) {
					t.Fatalf("the copy sends its clients to the original: %s", found)
				}
			}
		}
		copied.Term()
		copied.Restart()
	}
	copied.Term()
	if !maps.Equal(before, logsOf(t, dirs...)) {
		t.Error("the copy has changed the original's volumes")
	}
	c.restartAll()
	c.wantObjects(original.s3, "/photos")
}

func TestCopyOfDisks(t *testing.T) {
	t.Parallel()
	c := newDiskMachines(t, 1)
	original := c.all[0]
	c.start(original, 3, "-secretFile="+c.secret)
	c.putObjects(original.s3, "/photos")
	c.awaitWhole(original.seats()...)
	staging := diskMachines{c.copyTo(newDiskMachines(t, 1).machines)}
	mixed := "-disks=" + staging.all[0].dir + "/d{1...2}," + original.disk(3)
	if out, code := weed(t, "detach", "-yes", mixed); code != 1 || !strings.Contains(out, "may be a disk of the original") {
		t.Fatalf("detaching a disk of the original: exit code %d: %s", code, out)
	}
	c.restartAll()
	c.awaitWhole(original.seats()...)

	copied := staging.all[0]
	staging.start(copied, 3, "-secretFile="+c.secret)
	staging.refused(copied, copyRefused)
	if members := original.get("/cluster/status"); strings.Contains(members, copied.seats()[0]) || strings.Contains(original.Log(), "join asked for") {
		t.Errorf("the copy has joined the original: %s", members)
	}

	staging.start(copied, 3, "-secretFile="+c.secret, "-disks="+original.dir+"/d{1...3}")
	staging.refused(copied, "another process uses the disks")
	staging.start(copied, 3, "-secretFile="+c.secret)
	staging.refused(copied, copyRefused)

	if out, code := weed(t, "detach", "-yes", "-disks="+copied.disk(1)+","+copied.disk(2)); code != 1 || !strings.Contains(out, "the list lacks a disk") {
		t.Errorf("detaching two of three disks: exit code %d: %s", code, out)
	}
	detachCopy(t, "-disks="+copied.dir+"/d{1...3}")
	copied.Restart()
	staging.wantObjects(copied.s3, "/photos")
	staging.emptyBucket(copied, "/photos")
	staging.awaitWhole(copied.seats()...)
	staging.awaitStatusOK(copied)
	c.wantObjects(original.s3, "/photos")
	c.awaitStatusOK(original)
}

func TestCopyOfThreeMachines(t *testing.T) {
	t.Parallel()
	c := freeMachines(t, 3)
	for _, m := range c.all {
		c.join(m)
	}
	c.putObjects(c.all[0].s3, "/photos")
	c.awaitWell()
	var events atomic.Int32
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		events.Add(1)
	}))
	t.Cleanup(hook.Close)
	diskMachines{c}.awaitShell(c.all[0], "s3.target.set -url="+hook.URL+" hook")
	wantAnswer(t, s3Do(c.all[0].s3, http.MethodPut, "/photos?notification", "<NotificationConfiguration><QueueConfiguration><Queue>arn:aws:sqs:::hook</Queue>"+
		"<Event>s3:ObjectRemoved:*</Event></QueueConfiguration></NotificationConfiguration>"), http.StatusOK, "")
	// The machines stop one after the other, so their logs differ.
	staging := c.copyTo(freeMachines(t, 3))
	c.restartAll()
	c.awaitWell()
	for _, m := range staging.all {
		staging.join(m)
	}
	for _, m := range staging.all {
		staging.refused(m, copyRefused)
	}

	id := detachCopy(t, "-dir="+staging.all[0].dir)
	for _, m := range staging.all { // a repetition changes nothing
		detachCopy(t, "-dir="+m.dir, "-store="+id)
	}
	first := staging.all[0]
	first.Restart("-peers=" + first.at.Addr + "," + c.all[1].at.Addr + "," + c.all[2].at.Addr)
	staging.refused(first, "-peers: "+c.all[1].at.Addr+" belongs to the original")
	for _, m := range staging.all {
		m.Restart("-peers=" + staging.peers())
	}
	staging.wantObjects(staging.all[1].s3, "/photos")
	staging.emptyBucket(first, "/photos")
	staging.awaitWell()
	if out, _ := staging.shell(first, "s3.target.list"); strings.Contains(out, "hook") || events.Load() > 0 {
		t.Errorf("the copy has sent %d events, and has the targets %s", events.Load(), out)
	}
	c.wantObjects(c.all[2].s3, "/photos")
	c.awaitWell()
	diskMachines{c}.awaitShell(c.all[0], "s3.target.list", hook.URL)
}

func TestDetachedCopyLeavesTheMirrorAlone(t *testing.T) {
	t.Parallel()
	t.Run("with one copy of the metadata", func(t *testing.T) {
		t.Parallel()
		copyOfAHome(t, "-dir=%s", func(c diskMachines) { c.alone(c.all[0], "-secretFile="+c.secret, "-s3.config="+c.identities) })
	})
	t.Run("with a group", func(t *testing.T) {
		t.Parallel()
		copyOfAHome(t, "-disks=%s/d{1...3}", func(c diskMachines) { c.start(c.all[0], 3, "-secretFile="+c.secret) })
	})
}

func copyOfAHome(t *testing.T, dirsFlag string, start func(diskMachines)) {
	site, mirror := oneMachine(t)
	c, key := newDiskMachines(t, 1), filepath.Join(t.TempDir(), "b.key")
	original := c.all[0]
	start(c)
	c.putObjects(original.s3, "/mirrored")
	diskMachines{site.cluster}.awaitShell(mirror, fmt.Sprintf("site.key -buckets=mirrored -endpoint=http://%s -o=%s a", original.s3, key), "Issued")
	c.awaitShell(original, fmt.Sprintf("site.add -endpoint=http://%s -credentials=%s b", mirror.s3, key), "Linked")
	c.awaitShell(original, "site.mirror -to=b mirrored", "is mirrored")
	c.awaitShell(original, "site.verify b")

	staging := c.copyTo(newDiskMachines(t, 1).machines)
	copied := staging.all[0]
	detachCopy(t, fmt.Sprintf(dirsFlag, copied.dir))
	start(diskMachines{staging})
	staging.emptyBucket(copied, "/mirrored")
	if out, _ := staging.shell(copied, "site.status"); strings.Contains(out, mirror.s3) || strings.Contains(out, "following") {
		t.Errorf("the copy has a link: %s", out)
	}
	site.cluster.wantObjects(mirror.s3, "/mirrored")
	c.restartAll()
	c.awaitShell(original, "site.verify b")
}

// separateCopy is the copy of a stopped master, volume server or filer.
func separateCopy(t *testing.T, s *testcluster.Server) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "copy")
	s.Term()
	copyTree(t, s.Dir, dir)
	s.Restart()
	return dir
}

func TestCopiesOfSeparateServers(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	m, v := c.StartMaster(), c.StartVolume("-max=40")
	f, content := c.StartFiler(), noise(100_000)
	testcluster.WaitFor(t, "a file is stored", func() error { return testcluster.Do(http.MethodPut, f.URL("/a"), content).Want(http.StatusCreated) })
	filerDir, volumeDir, masterDir := separateCopy(t, f), separateCopy(t, v), separateCopy(t, m)
	waitForText(t, f, "/a", content)
	wantExit := func(text string, args ...string) {
		t.Helper()
		server := testcluster.Start(t, append(args, "-port="+portIn(testcluster.FreeAddr(t)), "-pulseSeconds=1")...)
		if code := server.Wait(); code != 1 || !strings.Contains(server.Log(), text) {
			t.Errorf("%v: exit code %d, want 1 and %q", args, code, text)
		}
	}
	wantExit(copyRefused, "master", "-mdir="+masterDir)
	wantExit(copyRefused, "volume", "-dir="+volumeDir, "-master="+m.Addr)
	wantExit(copyRefused, "volume", "-dir="+volumeDir, "-master="+testcluster.FreeAddr(t))
	// The copy reports to a new leader before the original does.
	f.Pause()
	m.Term()
	m.Restart()
	at := testcluster.FreeAddr(t)
	early := testcluster.Start(t, "filer", "-dir="+filerDir, "-master="+m.Addr, "-port="+portIn(at))
	waitForText(t, m, wire.PathStores, at)
	f.Resume()
	if code := early.Wait(); code != 1 || !strings.Contains(early.Log(), copyRefused) {
		t.Errorf("the copy of the filer: exit code %d", code)
	}

	id := detachCopy(t, "-dir="+masterDir)
	detachCopy(t, "-dir="+volumeDir, "-store="+id)
	detachCopy(t, "-dir="+filerDir, "-store="+id)
	wantExit("-master: "+m.Addr+" belongs to the original", "volume", "-dir="+volumeDir, "-master="+m.Addr)
	wantExit("-master: "+m.Addr+" belongs to the original", "filer", "-dir="+filerDir, "-master="+m.Addr)

	staging := testcluster.New(t)
	staging.StartMaster("-mdir=" + masterDir)
	staging.StartVolume("-max=40", "-dir="+volumeDir)
	copied := staging.StartFiler("-dir=" + filerDir)
	waitForText(t, copied, "/a", content)
	testcluster.WaitFor(t, "the copy deletes the file", func() error { return testcluster.Do(http.MethodDelete, copied.URL("/a"), "").Want(http.StatusAccepted) })
	waitForText(t, f, "/a", content)

	// A filer that has really moved goes on.
	f.Kill()
	f.RestartAt(testcluster.FreeAddr(t))
	testcluster.WaitFor(t, "the moved filer takes a file", func() error { return testcluster.Do(http.MethodPut, f.URL("/b"), content).Want(http.StatusCreated) })
}
