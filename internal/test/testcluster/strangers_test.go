//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	"weed/internal/test/releases"
	"weed/internal/test/testcluster"
	"weed/internal/wire"
)

// storeOf waits until a directory is pinned, and returns its store id.
func storeOf(t *testing.T, dir string) (id string) {
	t.Helper()
	testcluster.WaitFor(t, dir+" is pinned", func() error {
		id = roster.Look(vfs.OS, dir).Store.String()
		return atLeast(int64(len(id)), 1)
	})
	return id
}

// logsOf returns a checksum of each log below some directories.
func logsOf(t *testing.T, dirs ...string) map[string]string {
	t.Helper()
	sums := map[string]string{}
	for _, dir := range dirs {
		logs, _ := filepath.Glob(filepath.Join(dir, "*.dat"))
		for _, log := range logs {
			maps.Copy(sums, sumsOf(t, log))
		}
	}
	if len(sums) == 0 {
		t.Fatalf("%v have no volumes", dirs)
	}
	return sums
}

// awaitRefusals waits until weed status fails with all texts, and returns its output.
func awaitRefusals(t *testing.T, flags []string, texts ...string) (out string) {
	t.Helper()
	testcluster.WaitFor(t, "weed status shows the refusal", func() error {
		printed, code := weed(t, append([]string{"status"}, flags...)...)
		out = strings.Join(strings.Fields(printed), " ")
		for _, text := range texts {
			if code == 0 || !strings.Contains(out, text) {
				return fmt.Errorf("exit code %d, want %q in:\n%s", code, text, printed)
			}
		}
		return nil
	})
	if strings.Contains(out, "recover") {
		t.Errorf("the status advises a recovery: %s", out)
	}
	return out
}

func (c *machines) toolFlags(m *machine) []string {
	return []string{"-master=" + m.at.Addr, "-secretFile=" + c.secret}
}

// withVolumeServers starts a weed server and three separate volume servers, and stores someObjects in the bucket photos.
func withVolumeServers(t *testing.T, program []string, flags ...string) (*backupPage, *machine, []*testcluster.Server) {
	t.Helper()
	c, apart := freeMachines(t, 1), testcluster.New(t)
	m := c.all[0]
	c.alone(m, append(flags, "-secretFile="+c.secret, "-s3.config="+c.identities, "-master.defaultReplication=001", "-master.repairDelay=10m")...)
	for range 3 {
		at := testcluster.Place{Addr: testcluster.FreeAddr(t), Program: program}
		v := apart.StartVolumeAt(at, "-mserver="+m.at.Addr, "-secretFile="+c.secret, "-max=40")
		waitForText(t, v, "/readyz", "{}")
	}
	c.putObjects(m.s3, "/photos")
	return newBackupPage(t, c), m, apart.Volumes
}

func TestTrialAtTheOnlyMastersAddress(t *testing.T) {
	t.Parallel()
	trialAtTheOnlyMaster(t, nil)
}

// The masters are upgraded first, and refuse the servers that would follow them.
func TestTrialBesideVolumeServersOfRelease070(t *testing.T) {
	t.Parallel()
	trialAtTheOnlyMaster(t, []string{releases.Program(t, "0.7.0")})
}

func trialAtTheOnlyMaster(t *testing.T, volumeProgram []string) {
	p, m, volumes := withVolumeServers(t, volumeProgram, "-erasure=2+1")
	c, large := p.cluster, noise(3<<20)
	testcluster.WaitFor(t, "there are stripes", func() error {
		if err := s3Do(m.s3, http.MethodPut, "/photos/striped", large).Want(http.StatusOK); err != nil {
			return err
		}
		if list, _ := c.shell(m, "volume.list"); !strings.Contains(list, "stripes 2+1") {
			return fmt.Errorf("no column in %s", list)
		}
		return nil
	})
	p.want(0, "", backUpAll, c.toolFlags(m)...)
	m.Term()
	trial := *m
	trial.dir = filepath.Join(t.TempDir(), "trial")
	p.want(0, "are paused", restoreDir, "-dir="+trial.dir)
	own, other := storeOf(t, m.dir), storeOf(t, trial.dir)
	var dirs, refusals []string
	for _, v := range volumes {
		dirs, refusals = append(dirs, v.Dir), append(refusals, v.Addr+" belongs to the store "+own)
	}
	before := logsOf(t, dirs...)

	c.alone(&trial, "-secretFile="+c.secret, "-s3.config="+c.identities)
	awaitRefusals(t, c.toolFlags(m), append(refusals, other)...)
	c.wantObjects(trial.s3, "/photos")
	c.putObjects(trial.s3, "/tried")
	wantAnswer(t, s3Do(trial.s3, http.MethodDelete, "/photos/striped", ""), http.StatusNoContent, "")
	trial.Term()
	if after := logsOf(t, dirs...); !maps.Equal(before, after) {
		t.Errorf("the trial has changed the real volumes from\n%v to\n%v", before, after)
	}

	m.Restart()
	diskMachines{c}.awaitWhole(m.at.Addr)
	c.wantObjects(m.s3, "/photos")
	testcluster.WaitFor(t, "the stripes are read", func() error { return s3Do(m.s3, http.MethodGet, "/photos/striped", "").Want(http.StatusOK) })
	c.putObjects(m.s3, "/later")
}

// A gateway asks the masters in the order of its flag, so the trial's master is the first that it tries.
func TestTrialAtTheAddressOfOneMachine(t *testing.T) {
	t.Parallel()
	c := freeMachines(t, 3)
	for _, m := range c.all {
		c.join(m, "-master.repairDelay=10m")
	}
	stopped, m := c.all[0], c.all[1]
	c.awaitWell()
	c.putObjects(m.s3, "/photos")
	tool := func(args ...string) string {
		out, code := weed(t, append(args, c.toolFlags(m)...)...)
		if code != 0 {
			t.Fatalf("%v: exit code %d: %s", args, code, out)
		}
		return out
	}
	key := regexp.MustCompile(`(?s)KEY_ID=(\w+).*ACCESS_KEY='?([^\s']+)`).FindStringSubmatch(tool("key", "create", "app", "-bucket=photos"))
	p := newBackupPage(t, c)
	p.want(0, "", backUpAll, c.toolFlags(m)...)
	tool("key", "delete", "-yes", key[1])
	stopped.Term()
	trial := *stopped
	trial.dir = filepath.Join(t.TempDir(), "trial")
	p.want(0, "are paused", restoreDir, "-dir="+trial.dir)
	c.alone(&trial, "-secretFile="+c.secret, "-s3.config="+c.identities)

	app := &frozenStore{T: t, dir: t.TempDir(), gateway: trial.s3}
	diskMachines{c}.must(os.Mkdir(app.dir+"/keys", 0o700))
	diskMachines{c}.must(os.WriteFile(app.dir+"/keys/app", []byte(key[1]+":"+key[2]), 0o600))
	app.await("app", http.MethodGet, "/photos/small", "") // the trial has the key
	app.gateway = testcluster.FreeAddr(t)
	testcluster.Start(t, "s3", "-port="+portIn(app.gateway), "-master="+c.peers(), "-peers="+c.peers(), "-secretFile="+c.secret, "-config="+c.identities)
	c.putObjects(app.gateway, "/later")
	wantAnswer(t, app.s3("app", http.MethodGet, "/photos/small", ""), http.StatusForbidden, "InvalidAccessKeyId")

	trial.Kill()
	stopped.Restart()
	c.wantObjects(stopped.s3, "/later")
}

// Both stores were created at the same addresses, so their servers have the same names, and their volumes the same ids.
func TestDirectoryOfAnotherStoreIsRefused(t *testing.T) {
	t.Parallel()
	masterAt, volumeAt := testcluster.FreePlace(t), testcluster.FreePlace(t)
	begin := func(content string) (m, v *testcluster.Server, fid string) {
		c := testcluster.New(t)
		m, v = c.StartMasterAt(masterAt), c.StartVolumeAt(volumeAt)
		c.WaitWritable()
		return m, v, wantAnswer(t, submit(t, m.URL("/submit"), "a.txt", content), http.StatusCreated, "").Field(t, "fid")
	}
	otherMaster, other, otherFID := begin("of the other store")
	other.Term()
	otherMaster.Term()
	m, v, fid := begin("own")
	v.Kill()
	before, ownID, otherID := logsOf(t, other.Dir), storeOf(t, v.Dir), storeOf(t, other.Dir)

	v.Restart("-dir=" + other.Dir)
	awaitRefusals(t, []string{"-master=" + m.Addr}, v.Addr+" belongs to the store "+otherID, ownID)
	for _, method := range []string{http.MethodPut, http.MethodGet, http.MethodDelete} {
		wantAnswer(t, testcluster.Do(method, v.URL("/"+fid), ""), http.StatusServiceUnavailable, otherID)
		wantAnswer(t, testcluster.Do(method, v.URL("/"+otherFID), "", wire.HeaderStore+": "+ownID), http.StatusMisdirectedRequest, otherID)
	}
	wantAnswer(t, testcluster.Do(http.MethodGet, v.URL("/"+otherFID), "", wire.HeaderStore+": "+otherID), http.StatusOK, "of the other store")
	v.Term()

	for _, dirs := range []string{v.Dir + "," + other.Dir, other.Dir + "," + v.Dir} {
		v.Process.Restart("-dir=" + dirs)
		if code := v.Wait(); code != 1 || !strings.Contains(v.Log(), "give only the directories of one store") {
			t.Errorf("-dir=%s: exit code %d", dirs, code)
		}
	}
	if !maps.Equal(before, logsOf(t, other.Dir)) || storeOf(t, other.Dir) != otherID {
		t.Error("the other store's directory has changed")
	}
	v.Restart("-dir=" + v.Dir)
	readLast(t, m, map[string]string{fid: "own"})

	// Within one file system, the path leads to the stranger without a change of the device.
	if err := errors.Join(os.Rename(v.Dir, v.Dir+".own"), os.Rename(other.Dir, v.Dir)); err != nil {
		t.Fatal(err)
	}
	waitForText(t, v, "/status", "its disk can't be written")
	v.Kill()
	if err := os.Rename(v.Dir, other.Dir); err != nil || !maps.Equal(before, logsOf(t, other.Dir)) {
		t.Errorf("the running server has written into the other store's directory (%v)", err)
	}
}

var acceptFlag = regexp.MustCompile(`-acceptStore=\w+`)

func TestNewServerTakesAStoreOverOnlyWhenAsked(t *testing.T) {
	t.Parallel()
	p, m, volumes := withVolumeServers(t, nil)
	c, fid, id := p.cluster, submitBlob(t, m, "kept"), storeOf(t, m.dir)
	p.want(0, "", backUpAll, c.toolFlags(m)...)

	// With its own volumes, the server knows its store.
	m.Kill()
	diskMachines{c}.must(os.RemoveAll(filepath.Join(m.dir, "master")))
	m.Restart()
	c.wantObjects(m.s3, "/photos")

	c.wipe(m)
	m.Restart()
	out := awaitRefusals(t, c.toolFlags(m), "-acceptStore="+id)
	m.Term()
	m.Restart(acceptFlag.FindString(out))
	readLast(t, &testcluster.Server{Addr: m.at.Addr}, map[string]string{fid: "kept"})
	c.putObjects(m.s3, "/later")
	m.Term()
	m.Restart("-acceptStore=")
	c.wantObjects(m.s3, "/later")
	for _, dir := range []string{m.dir, volumes[0].Dir} {
		if now := storeOf(t, dir); now != id {
			t.Errorf("%s belongs to %s, want %s", dir, now, id)
		}
	}
	p.want(1, "a restore needs a new store", "weed restore -from=/mnt/backup -master", "-master="+m.at.Addr)
}

// No master and no volume server knows of the volumes that were lost.
func TestMetadataThatHasOutlivedItsVolumesIsNotWell(t *testing.T) {
	t.Parallel()
	p, m := oneMachine(t, "-filer.dir="+t.TempDir())
	id := storeOf(t, m.dir)
	p.cluster.wipe(m)
	m.Restart("-acceptStore=" + id)
	awaitRefusals(t, p.cluster.toolFlags(m), "The last check has found that the data of")
}

func TestSurvivingMetadataServesARestoredStoreOnlyWhenAsked(t *testing.T) {
	t.Parallel()
	p, old := oneMachine(t)
	p.want(0, "", backUpAll, p.cluster.toolFlags(old)...)
	old.Term()
	c, m := p.restore()
	c.wantObjects(m.s3, "/photos")
	diskMachines{c}.awaitShell(m, "status", "rules are paused")
	m.Term()

	m.Restart("-filer.dir=" + filepath.Join(old.dir, "filer"))
	out := awaitRefusals(t, c.toolFlags(m), storeOf(t, old.dir), "-acceptStore="+storeOf(t, m.dir))
	waitForText(t, &testcluster.Server{Addr: m.s3}, "/readyz", "another store")
	if printed, code := weed(t, append([]string{"check"}, c.toolFlags(m)...)...); code == 0 || strings.Contains(printed, "older release") {
		t.Errorf("the check of a refused server has exit code %d:\n%s", code, printed)
	}
	wantAnswer(t, s3Do(m.s3, http.MethodPut, "/photos/small", "needs no master"), http.StatusServiceUnavailable, "")
	wantAnswer(t, s3Do(m.s3, http.MethodDelete, "/photos/large", ""), http.StatusServiceUnavailable, "")
	wantAnswer(t, testcluster.Do(http.MethodPut, "http://"+m.filerAt+"/a", "text", s3Login), http.StatusServiceUnavailable, "another store")
	wantAnswer(t, testcluster.Do(http.MethodGet, "http://"+m.s3+"/healthz", ""), http.StatusOK, "")
	for i, flag := range []string{acceptFlag.FindString(out), "-acceptStore=", "-acceptStore=1111111111111111"} {
		m.Term()
		m.Restart(flag)
		c.putObjects(m.s3, fmt.Sprint("/later", i))
		c.wantObjects(m.s3, "/photos")
		diskMachines{c}.awaitShell(m, "store.list", m.filerAt)
	}
}

// Deletions and small objects need no master, and masters that are down may turn out to belong to a trial.
func TestMetadataIsOnlyReadUntilItsMastersRespond(t *testing.T) {
	t.Parallel()
	p, old := oneMachine(t)
	c, gateway, masterAt := p.cluster, testcluster.FreeAddr(t), testcluster.FreePlace(t)
	old.Term()
	trial := testcluster.Start(t, "s3", "-port="+portIn(gateway), "-master="+masterAt.Addr, "-dir="+filepath.Join(old.dir, "filer"),
		"-secretFile="+c.secret, "-config="+c.identities)
	testcluster.WaitFor(t, "a small object is read", func() error { return s3Do(gateway, http.MethodGet, "/photos/small", "").Want(http.StatusOK) })
	wantAnswer(t, s3Do(gateway, http.MethodDelete, "/photos/large", ""), http.StatusServiceUnavailable, "its masters")
	wantAnswer(t, testcluster.Do(http.MethodGet, "http://"+gateway+"/readyz", ""), http.StatusServiceUnavailable, "its masters")

	testcluster.New(t).StartMasterAt(masterAt, "-secretFile="+c.secret)
	waitForText(t, &testcluster.Server{Addr: gateway}, "/readyz", "another store")
	wantAnswer(t, s3Do(gateway, http.MethodPut, "/photos/small", "of the trial"), http.StatusServiceUnavailable, "another store")
	trial.Term()
	old.Restart()
	c.wantObjects(old.s3, "/photos")
}

// A master without a lasting directory serves its store after each start, and the real master can return.
func TestEmptyMasterInheritsItsStore(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	m, v := c.StartMaster(), c.StartVolume("-max=40")
	f, id, content := c.StartFiler(), storeOf(t, v.Dir), noise(100_000)
	for i, mdir := range []string{m.Dir, t.TempDir(), t.TempDir(), m.Dir} {
		m.Kill()
		m.Restart("-mdir=" + mdir)
		testcluster.WaitFor(t, "a file is stored", func() error {
			return testcluster.Do(http.MethodPut, f.URL(fmt.Sprintf("/f%d?collection=c%[1]d", i)), content).Want(http.StatusCreated)
		})
		waitForText(t, f, "/f0", content)
		if now := storeOf(t, v.Dir); now != id {
			t.Fatalf("start %d: the store has changed from %s to %s", i, id, now)
		}
	}
}

// That release pins the cluster id of the empty master, and not the store id.
func TestRealMasterReturnsToAVolumeServerOfRelease070(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	m := c.StartMaster()
	v := c.StartVolumeAt(testcluster.Place{Addr: testcluster.FreeAddr(t), Program: []string{releases.Program(t, "0.7.0")}})
	c.WaitWritable()
	fid, id := wantAnswer(t, submit(t, m.URL("/submit"), "a.txt", "kept"), http.StatusCreated, "").Field(t, "fid"), storeOf(t, v.Dir)
	for _, mdir := range []string{t.TempDir(), m.Dir} {
		m.Term()
		m.Restart("-mdir=" + mdir)
		testcluster.WaitFor(t, "the server follows", func() error {
			if now := storeOf(t, v.Dir); (now == id) != (mdir == m.Dir) {
				return fmt.Errorf("it has pinned %s", now)
			}
			return nil
		})
		readLast(t, m, map[string]string{fid: "kept"})
	}
}

func TestTrialOfTheGuide(t *testing.T) {
	t.Parallel()
	p, m := oneMachine(t)
	p.want(0, "", backUpAll, p.cluster.toolFlags(m)...)
	guide, err := os.ReadFile("../../../docs/guide/backups.md")
	if err != nil {
		t.Fatal(err)
	}
	free := p.twin(1).all[0]
	_, p.text, _ = strings.Cut(string(guide), "## Try a restore")
	p.text = strings.NewReplacer("19333", portIn(free.at.Addr), "18080", portIn(free.volume), "18333", portIn(free.s3)).Replace(p.text)
	p.want(0, "are paused", "weed restore")
	p.start("weed server", "-s3.config="+p.cluster.identities) // the test's key is in a file
	p.cluster.wantObjects(free.s3, "/photos")
	testcluster.WaitFor(t, "the check passes", func() error {
		if check := p.start("weed check"); check.Wait() != 0 {
			return fmt.Errorf("%s", check.Log())
		}
		return nil
	})
	p.cluster.wantObjects(m.s3, "/photos")
}
