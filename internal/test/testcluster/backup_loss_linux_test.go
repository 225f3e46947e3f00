//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

func TestBackupAfterAReturnToASnapshot(t *testing.T) {
	t.Parallel()
	s, saved, snapshot := newStripedStore(t, 1, 0), t.TempDir(), t.TempDir()+"/disks"
	now, older := testcluster.Place{}, testcluster.Place{Wrap: released(t, "0.7.0")}
	start := func() {
		s.start(s.m, 3, "-survive=1", "-secretFile="+s.secret)
		s.awaitHealth()
	}
	backUp := func(tool testcluster.Place, to string) {
		s.wantTool(tool, 0, "is saved", "backup", "-all", "-to="+saved+to, "-master="+s.m.at.Addr)
	}
	start()
	s.open()
	s.m.Kill()
	s.must(exec.Command("cp", "-a", s.m.dir, snapshot).Run())
	lives := []string{"before", "after"}
	for _, life := range lives {
		s.m.Kill()
		s.must(errors.Join(os.RemoveAll(s.m.dir), exec.Command("cp", "-a", snapshot, s.m.dir).Run()))
		start()
		for i := range 12 {
			s.putStriped(fmt.Sprint(life, i))
		}
		s.await(http.MethodPut, "/copied", noiseFor(life, 50_000))
		backUp(now, "/now")
		backUp(older, "/older")
	}
	s.wantTool(now, 0, "can be restored", "backup", "-verify", "-to="+saved+"/now")
	s.wantTool(now, 1, "1 of 2 points are incomplete", "backup", "-verify", "-to="+saved+"/older")
	s.wantTool(now, 1, "lacks data of", "restore", "-from="+saved+"/older", "-dir="+t.TempDir())
	backUp(now, "/older")
	s.m.Kill()

	list := testcluster.Start(t, "backup", "-list", "-to="+saved+"/now")
	list.Wait()
	first := regexp.MustCompile(`\d\S+Z`).FindString(list.Log())
	for _, c := range []struct{ from, at, life string }{{"/now", first, "before"}, {"/now", "", "after"}, {"/older", "", "after"}} {
		fresh := newStripedStore(t, 1, 0)
		s.wantTool(now, 0, "is restored", "restore", "-from="+saved+c.from, "-at="+c.at, "-dir="+fresh.m.dir)
		fresh.alone(fresh.m, "-s3.config="+fresh.identities, "-secretFile="+s.secret)
		for i := range 12 {
			fresh.wantStriped(fmt.Sprint(c.life, i))
		}
		wantAnswer(t, fresh.await(http.MethodGet, "/copied", ""), http.StatusOK, noiseFor(c.life, 50_000))
		fresh.m.Kill()
	}
}

func TestBackupAfterTheLossOfAVolume(t *testing.T) {
	t.Parallel()
	p, m := oneMachine(t)
	c, server := p.cluster, "-server="+m.at.Addr
	s3 := func(status int, method, target, body string) testcluster.Answer {
		t.Helper()
		return wantAnswer(t, s3Do(m.s3, method, "/doomed"+target, body), status, "")
	}
	c.awaitShell(m, "fs.configure -prefix=/buckets/doomed/ -collection=doomed; fs.configure -prefix=/docs/ -collection=doomed", "")
	s3(200, "PUT", "", "")
	s3(200, "PUT", "/long", noise(9<<20))
	upload := "/parts?uploadId=" + string(regexp.MustCompile(`<UploadId>([^<]+)`).FindSubmatch(s3(200, "POST", "/parts?uploads", "").Body)[1])
	etag := s3(200, "PUT", upload+"&partNumber=1", noise(50_000)).Header.Get("ETag")
	s3(200, "POST", upload, "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"+etag+"</ETag></Part></CompleteMultipartUpload>")
	wantAnswer(t, testcluster.Do("PUT", "http://"+m.filerAt+"/docs/a/file", noise(50_000), s3Login), 201, "")
	p.want(0, "is saved", backUpAll, server)

	m.Kill()
	lost, _ := filepath.Glob(m.dir + "/doomed_*")
	for _, file := range lost {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	c.alone(m, "-secretFile="+c.secret, "-s3.config="+c.identities)
	for _, file := range lost {
		if id, ok := strings.CutSuffix(strings.TrimPrefix(filepath.Base(file), "doomed_"), ".dat"); ok {
			c.awaitShell(m, "volume.forget -yes -volumeId="+id, "is given up")
		}
	}
	wantLoss := func(out string) {
		t.Helper()
		if lacksAny(out, []string{"3 files and objects", `"/docs/a/file"`, `"doomed/long"`, `"doomed/parts"`}) {
			t.Errorf("the loss is not named:\n%s", out)
		}
	}
	wantLoss(p.want(1, "No older point was removed", backUpAll, server, "-keep=1"))
	wantLoss(p.want(1, "1 of 2 points are incomplete", "weed backup -verify"))
	p.want(0, "incomplete", "weed backup -list")
	alone, running := p.twin(1), p.twin(1)
	wantLoss(p.want(1, "Start the store with", restoreDir, "-dir="+alone.all[0].dir))
	for _, twin := range []*machines{alone, running} {
		m := twin.all[0]
		if twin.alone(m, "-secretFile="+twin.secret, "-s3.config="+twin.identities); twin == running {
			twin.awaitShell(m, "store.list", m.filerAt)
			wantLoss(p.want(1, "are paused", restoreAll, "-server="+m.at.Addr))
		}
		twin.wantObjects(m.s3, "/photos")
		m.Kill()
	}

	c.shell(m, "fs.verify -fix -moveDangling")
	s3(204, "DELETE", "/long", "")
	s3(204, "DELETE", "/parts", "")
	p.want(0, "deleted 2 points", backUpAll, server, "-keep=1")
	p.want(0, "can be restored", "weed backup -verify")
}

func TestBackupAfterTheLossOfAChunk(t *testing.T) {
	t.Parallel()
	s, saved := newStripedStore(t, 1, 0), t.TempDir()
	s.start(s.m, 3, "-survive=1", "-secretFile="+s.secret)
	s.open()
	s.await(http.MethodPut, "/copied", noise(50_000))
	_, err := s.client.Delete(t.Context(), s.rows()["copied"][0].FID.String())
	s.must(err)
	s.wantTool(testcluster.Place{}, 1, "/copied", "backup", "-all", "-to="+saved, "-master="+s.m.at.Addr)
	if o, err := s.client.Overview(t.Context()); err != nil || !strings.Contains(o.Backup.Failure, "incomplete") || strings.Contains(o.Backup.Failure, "/copied") {
		t.Errorf("the status has to show the loss, without its names: %+v, %v", o.Backup, err)
	}
	s.wantTool(testcluster.Place{Wrap: released(t, "0.7.0")}, 1, "has format 3", "backup", "-verify", "-to="+saved)
	s.wantTool(testcluster.Place{}, 1, "/copied", "restore", "-from="+saved, "-dir="+t.TempDir())
}

const restoreAll = "weed restore -from=/mnt/backup -master"

func TestAnInterruptedRestoreClosesTheStore(t *testing.T) {
	t.Parallel()
	p, old := oneMachine(t)
	p.want(0, "is saved", backUpAll, "-server="+old.at.Addr)
	p.want(1, "no unfinished restore", "weed restore -abandon", "-server="+old.at.Addr)
	old.Kill()
	for _, abandons := range []bool{false, true} {
		c := newDiskMachines(t, 1).machines // with the further ports that -disks needs
		c.secret = p.cluster.secret
		m := c.all[0]
		server, flags := "-server="+m.at.Addr, []string{"-secretFile=" + c.secret, "-s3.config=" + c.identities}
		if !abandons { // the metadata is a group
			flags = append(flags, "-disks="+t.TempDir()+"/d{1...3}", "-disks.sameDevice", "-survive=1")
		}
		c.alone(m, flags...)
		c.awaitShell(m, "store.list", m.filerAt)
		run := p.start(restoreAll, server, "-rate=10kB")
		c.awaitWeed(m, "status", 2, "restore from a backup is not finished")
		run.Kill()
		m.Kill()
		c.alone(m, flags...)
		c.awaitWeed(m, "status", 2, "restore from a backup is not finished", "-abandon")
		testcluster.WaitFor(t, "the gateway and the filer have started", func() error {
			for _, a := range []testcluster.Answer{s3Do(m.s3, "GET", "/", ""), testcluster.Do("GET", "http://"+m.filerAt+"/file", "", s3Login)} {
				if !strings.Contains(string(a.Body), "restore") {
					return a.Err()
				}
			}
			return nil
		})
		for _, request := range [][2]string{{"GET", "/photos/small"}, {"PUT", "/new"}, {"GET", "/"}} {
			wantAnswer(t, s3Do(m.s3, request[0], request[1], ""), 503, "restore")
		}
		wantAnswer(t, testcluster.Do("GET", "http://"+m.filerAt+"/file", "", s3Login), 503, "restore")
		wantAnswer(t, testcluster.Do("PUT", "http://"+m.filerAt+"/file", noise(50_000), s3Login), 503, "restore")
		wantAnswer(t, testcluster.Do("POST", "http://"+m.at.Addr+"/dir/assign", "", s3Login), 503, "restore")
		p.want(1, "is not finished", backUpAll, server, "-to="+t.TempDir())
		if abandons {
			p.want(0, "is abandoned", "weed restore -abandon", server)
			p.want(1, "needs an empty cluster", restoreAll, server)
			p.want(0, "5 restored", "weed restore -from=/mnt/backup -secretFile=cluster.secret -bucket", server, "-as=")
		} else {
			p.want(0, "is restored", restoreAll, server)
		}
		c.wantObjects(m.s3, "/photos")
		c.putObjects(m.s3, "/new")
		p.want(0, "is saved", backUpAll, server, "-to="+t.TempDir())
		c.awaitWeed(m, "status", 0)
		m.Kill()
	}
}

func TestRestoreAPartOfAnIncompletePoint(t *testing.T) {
	t.Parallel()
	s, saved := newStripedStore(t, 1, 0), t.TempDir()
	s.start(s.m, 3, "-survive=1", "-secretFile="+s.secret, "-master.garbageThreshold=1") // the first point needs the deleted chunk
	s.open()
	s.await(http.MethodPut, "?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	first := s.await(http.MethodPut, "/k", "first").Header.Get("X-Amz-Version-Id")
	s.await(http.MethodPut, "/k", "second")
	s.await(http.MethodPut, "/k", noise(50_000))
	_, err := s.client.Delete(t.Context(), s.rows()["k"][0].FID.String())
	s.must(err)
	s.wantTool(testcluster.Place{}, 1, "lacks data", "backup", "-all", "-to="+saved, "-master="+s.m.at.Addr)
	s.wantTool(testcluster.Place{}, 1, "the store had deleted", "restore", "-from="+saved, "-master="+s.m.at.Addr, "-bucket="+objectBucket[1:])
	s.awaitShell(s.m, "volume.vacuum -garbageThreshold=0")
	s.wantTool(testcluster.Place{}, 1, "lacks data", "backup", "-all", "-to="+saved, "-master="+s.m.at.Addr)
	restore := func(text string, flags ...string) {
		t.Helper()
		s.wantTool(testcluster.Place{}, 1, text, append([]string{"restore", "-from=" + saved, "-master=" + s.m.at.Addr, "-bucket=" + objectBucket[1:]}, flags...)...)
	}
	restore(`the point lacks data of "k"`)
	for range 2 {
		restore(`an earlier version of "k" is now its current version`, "-as=copy")
		wantAnswer(t, s3Do(s.m.s3, "GET", "/copy/k", ""), 200, "second")
		wantAnswer(t, s3Do(s.m.s3, "GET", "/copy/k?versionId="+first, ""), 200, "first")
	}
	wantAnswer(t, s3Do(s.m.s3, "PUT", "/copy/k", "newer"), 200, "")
	restore("1 could not be restored", "-as=copy", "-overwrite")
	wantAnswer(t, s3Do(s.m.s3, "GET", "/copy/k", ""), 200, "newer")
}
