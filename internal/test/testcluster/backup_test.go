//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"weed/internal/blob"
	"weed/internal/test/testcluster"
)

// backupPage types the commands of docs/reference/backup.md.
type backupPage struct {
	t       *testing.T
	cluster *machines
	dir     string
	text    string
}

func newBackupPage(t *testing.T, c *machines) *backupPage {
	text, err := os.ReadFile("../../../docs/reference/backup.md")
	if err != nil {
		t.Fatal(err)
	}
	return &backupPage{t, c, t.TempDir(), string(text)}
}

// words returns the arguments of the command that begins so. Later flags replace those of the page.
func (p *backupPage) words(begins string, more ...string) []string {
	p.t.Helper()
	line := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(begins) + `.*`).FindString(p.text)
	if line == "" {
		p.t.Fatalf("the page has no command %s", begins)
	}
	line = strings.NewReplacer("/mnt", p.dir, "cluster.secret", p.cluster.secret, "backup.key", p.dir+"/backup.key").Replace(line)
	return append(strings.Fields(line)[1:], more...)
}

func (p *backupPage) start(begins string, more ...string) *testcluster.Process {
	p.t.Helper()
	return testcluster.Start(p.t, p.words(begins, more...)...)
}

func (p *backupPage) want(code int, text, begins string, more ...string) string {
	p.t.Helper()
	run := p.start(begins, more...)
	if got := run.Wait(); got != code || !strings.Contains(run.Log(), text) {
		p.t.Fatalf("%s %s: exit code %d, want %d and %q:\n%s", begins, more, got, code, text, run.Log())
	}
	return run.Log()
}

// twin returns empty machines with the secret of the cluster.
func (p *backupPage) twin(n int) *machines {
	c := newMachines(p.t, n, func() testcluster.Place { return testcluster.FreePlace(p.t) })
	c.secret = p.cluster.secret
	return c
}

// restore restores a point onto a new machine, and starts that.
func (p *backupPage) restore(flags ...string) (*machines, *machine) {
	p.t.Helper()
	c := p.twin(1)
	m := c.all[0]
	p.want(0, "are paused", "weed restore -from=/mnt/backup -dir=/data", append(flags, "-dir="+m.dir)...)
	c.alone(m, "-secretFile="+c.secret, "-s3.config="+c.identities)
	return c, m
}

// oneMachine starts a store with someObjects in the bucket photos.
func oneMachine(t *testing.T, flags ...string) (*backupPage, *machine) {
	t.Helper()
	c := newMachines(t, 1, func() testcluster.Place { return testcluster.FreePlace(t) })
	m := c.all[0]
	c.alone(m, append(flags, "-secretFile="+c.secret, "-s3.config="+c.identities)...)
	c.putObjects(m.s3, "/photos")
	return newBackupPage(t, c), m
}

func noise(bytes int) string {
	b := make([]byte, bytes)
	_, _ = rand.NewChaCha8([32]byte{byte(bytes)}).Read(b)
	return string(b)
}

func wantAnswer(t *testing.T, a testcluster.Answer, status int, body string) testcluster.Answer {
	t.Helper()
	if err := a.Want(status); err != nil || !strings.Contains(string(a.Body), body) {
		t.Fatalf("%v: %.200q, want %.60q", err, a.Body, body)
	}
	return a
}

// fillRows stores objects whose content is in their rows.
func fillRows(t *testing.T, gateway, bucket string, n int) {
	t.Helper()
	var all errgroup.Group
	all.SetLimit(16)
	for i := range n {
		all.Go(func() error {
			return s3Do(gateway, http.MethodPut, fmt.Sprint(bucket, "/row", i), strings.Repeat("r", 4000)).Want(http.StatusOK)
		})
	}
	if err := all.Wait(); err != nil {
		t.Fatal(err)
	}
}

func submitBlob(t *testing.T, m *machine, content string) (fid string) {
	t.Helper()
	body, header := testcluster.Form("blob.bin", content)
	testcluster.WaitFor(t, "a blob is stored", func() error {
		a := testcluster.Do(http.MethodPost, "http://"+m.at.Addr+"/submit", body, header, s3Login)
		if err := a.Want(http.StatusCreated); err != nil {
			return err
		}
		fid = a.Field(t, "fid")
		return nil
	})
	return fid
}

// filesBelow returns the bytes of all files below a directory, and the largest file.
func filesBelow(dir string) (sum int64, largest string) {
	var most int64
	_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return nil //nolint:nilerr // a run removes its drafts
		}
		if info, err := d.Info(); err == nil {
			if sum += info.Size(); info.Size() > most {
				most, largest = info.Size(), path
			}
		}
		return nil
	})
	return sum, largest
}

func flipByte(t *testing.T, file string, fromEnd int) {
	t.Helper()
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	var b [1]byte
	at, seekErr := f.Seek(int64(-fromEnd), io.SeekEnd)
	_, readErr := f.Read(b[:])
	_, err = f.WriteAt([]byte{b[0] ^ 1}, at)
	if err := errors.Join(seekErr, readErr, err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

const (
	backUpAll  = "weed backup -all -to=/mnt/backup"
	restoreDir = "weed restore -from=/mnt/backup -dir=/data"
)

func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	p, m := oneMachine(t)
	server, long := "-server="+m.at.Addr, noise(9<<20) // longer than a segment
	fid := submitBlob(t, m, long)
	volume, _, _ := strings.Cut(fid, ",")
	if out, code := p.cluster.shell(m, "user.set -actions=Read:photos alice; fs.configure -prefix=/buckets/vault/ -collection=records; "+
		"erasure.set -collection=records off; erasure.set -volumeId="+volume+" copies"); code != 0 {
		t.Fatal(out)
	}
	wantAnswer(t, s3Do(m.s3, http.MethodPut, "/vault", "", "X-Amz-Bucket-Object-Lock-Enabled: true"), http.StatusOK, "")
	locked := "/vault/k?versionId=" + s3Do(m.s3, http.MethodPut, "/vault/k", someObjects["/medium"],
		"X-Amz-Object-Lock-Mode: COMPLIANCE", "X-Amz-Object-Lock-Retain-Until-Date: 2200-01-01T00:00:00Z").Header.Get("X-Amz-Version-Id")

	p.want(1, "directory of a server", backUpAll, server, "-to="+m.dir+"/backup")
	p.want(0, "secret is not in the backup", backUpAll, server)
	first, _ := filesBelow(p.dir)
	p.want(0, "is saved", backUpAll, server, "-keep=2")
	if second, _ := filesBelow(p.dir); second-first > 8<<10 {
		t.Errorf("an unchanged store has added %d bytes", second-first)
	}
	p.want(1, "not empty", restoreDir, "-dir="+m.dir)
	p.want(1, "an empty cluster", "weed restore -from=/mnt/backup -master", server)
	other := newMachines(t, 1, func() testcluster.Place { return testcluster.FreePlace(t) })
	p.want(1, "name the right file", restoreDir, "-dir="+other.all[0].dir, "-secretFile="+other.secret)

	// Until a volume server has reported, a restored master must not call a volume missing.
	lookUp := func(master string) testcluster.Answer {
		return testcluster.Do(http.MethodGet, "http://"+master+"/dir/lookup?volumeId="+fid, "")
	}
	dir, early := t.TempDir(), testcluster.FreeAddr(t)
	p.want(0, "is restored", restoreDir, "-dir="+dir)
	testcluster.Start(t, "master", "-mdir="+dir+"/master", "-ip=127.0.0.1", "-port="+portIn(early))
	testcluster.WaitFor(t, "the master waits for volumes", func() error {
		if a := lookUp(early); a.Status != http.StatusServiceUnavailable || !strings.Contains(string(a.Body), "no volume server has reported") {
			return fmt.Errorf("%d %s", a.Status, a.Body)
		}
		return nil
	})

	wantAll := func(c *machines, m *machine) {
		t.Helper()
		c.wantObjects(m.s3, "/photos")
		testcluster.WaitFor(t, "the master knows the volume", func() error { return lookUp(m.at.Addr).Want(http.StatusOK) })
		wantAnswer(t, s3Do(m.s3, http.MethodGet, locked, ""), http.StatusOK, someObjects["/medium"])
		wantAnswer(t, s3Do(m.s3, http.MethodDelete, locked, ""), http.StatusForbidden, "")
		if out, _ := c.shell(m, "user.list; collection.delete -yes records"); !strings.Contains(out, "alice") || !strings.Contains(out, "has object lock") {
			t.Error(out)
		}
		if out, _ := c.shell(m, "erasure.status -json"); !strings.Contains(out, `"records":"off"`) {
			t.Errorf("the policy of a collection is lost: %s", out)
		}
		if id, err := blob.ParseFileID(submitBlob(t, m, "new")); err != nil || id.Key < 1<<38 {
			t.Errorf("the new blob %s is not far above the old ones", id)
		}
		c.putObjects(m.s3, "/after")
		c.awaitClean(m)
	}
	one, restored := p.restore()
	wantAll(one, restored)
	wantAnswer(t, testcluster.Do(http.MethodGet, "http://"+restored.volume+"/"+fid, ""), http.StatusOK, long)
	p.want(1, "another cluster", backUpAll, "-server="+restored.at.Addr)
	restored.Kill()
	one.alone(restored)
	one.refused(restored, "needs the cluster's secret")

	three := p.twin(3)
	for _, m := range three.all {
		three.join(m)
	}
	three.awaitWell()
	p.want(0, "is restored", "weed restore -from=/mnt/backup -master", "-server="+three.peers())
	wantAll(three, three.all[1])
	if out, _ := three.shell(three.all[1], "erasure.status -json "+volume); !strings.Contains(out, `"wish":"copies"`) {
		t.Errorf("the policy of a volume is lost: %s", out)
	}

	// Damage in the target is found, and the next run does not share it.
	_, largest := filesBelow(p.dir)
	flipByte(t, largest, 100)
	p.want(1, "2 of 2 points can't be restored", "weed backup -verify")
	p.want(1, "does not match its checksum", restoreDir, "-dir="+other.all[0].dir)
	other.alone(other.all[0])
	other.refused(other.all[0], "is not complete")
	p.want(0, "deleted 2 points", backUpAll, server, "-keep=1")
	p.want(0, "can be restored", "weed backup -verify")
	if now, _ := filesBelow(p.dir); now > first+8<<10 {
		t.Errorf("thinning has left %d bytes of %d", now, first)
	}
}

func TestRestoreAPart(t *testing.T) {
	t.Parallel()
	p, m := oneMachine(t, "-filer.maxMB=16")
	server, long := "-server="+m.at.Addr, noise(9<<20)
	s3 := func(status int, method, target, body, want string) testcluster.Answer {
		t.Helper()
		return wantAnswer(t, s3Do(m.s3, method, target, body), status, want)
	}
	file := func(status int, method, path, body, want string) {
		t.Helper()
		wantAnswer(t, testcluster.Do(method, "http://"+m.filerAt+path, body, s3Login), status, want)
	}
	s3(200, "PUT", "/photos?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>", "")
	old := "/k?versionId=" + s3(200, "PUT", "/photos/k", noise(5000), "").Header.Get("X-Amz-Version-Id")
	s3(200, "PUT", "/photos/k", long, "")
	s3(200, "PUT", "/photos/hidden", "x", "")
	s3(204, "DELETE", "/photos/hidden", "", "")
	s3(204, "PUT", "/photos?policy", `{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/*"}]}`, "")
	s3(200, "PUT", "/photos/small?tagging", "<Tagging><TagSet><Tag><Key>k</Key><Value>saved</Value></Tag></TagSet></Tagging>", "")
	s3(200, "PUT", "/photos?cors", "<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>", "")
	file(201, "PUT", "/docs/a/one", someObjects["/large"], "")
	file(201, "PUT", "/docs/two", "two", "")
	p.want(0, "is saved", backUpAll, server)

	const bucket, path = "weed restore -from=/mnt/backup -secretFile=cluster.secret -bucket", "weed restore -from=/mnt/backup -secretFile=cluster.secret -path"
	p.want(0, "9 restored", bucket, server)
	p.cluster.wantObjects(m.s3, "/photos-old")
	s3(200, "GET", "/photos-old/k", "", long)
	s3(200, "GET", "/photos-old"+old, "", noise(5000))
	s3(404, "GET", "/photos-old/hidden", "", "")
	s3(404, "GET", "/photos-old?policy", "", "")
	s3(200, "GET", "/photos-old?cors", "", "AllowedOrigin")
	p.want(0, "0 restored", bucket, server)
	s3(204, "DELETE", "/photos-old/small?tagging", "", "")
	p.want(0, "1 restored", bucket, server, "-overwrite")
	s3(200, "GET", "/photos-old/small?tagging", "", "saved")

	s3(200, "PUT", "/photos/k", "newer", "")
	s3(204, "DELETE", "/photos/medium", "", "")
	p.want(0, "1 differ", bucket, server, "-as=")
	s3(200, "GET", "/photos/k", "", "newer")
	p.cluster.wantObjects(m.s3, "/photos")
	if out, code := p.cluster.shell(m, "s3.bucket.quota -size=15MB photos"); code != 0 {
		t.Fatal(out)
	}
	p.want(1, "quota", bucket, server, "-as=", "-overwrite")
	p.want(1, "no such bucket", bucket, server, "-bucket=nothing")

	file(202, "DELETE", "/docs/a?recursive=true", "", "")
	file(201, "PUT", "/docs/two", "newer", "")
	p.want(0, "1 differ", path, server)
	file(200, "GET", "/docs/a/one", "", someObjects["/large"])
	file(200, "GET", "/docs/two", "", "newer")
	p.want(0, "1 restored", path, server, "-overwrite")
	file(200, "GET", "/docs/two", "", "two")
	p.want(0, "2 restored", path, server, "-as=/old/docs")
	file(200, "GET", "/old/docs/a/one", "", someObjects["/large"])
	file(202, "DELETE", "/docs?recursive=true", "", "")
	file(201, "PUT", "/docs/a", "a file in place of a directory", "")
	file(201, "PUT", "/docs/two/below", "a directory in place of a file", "")
	p.want(0, "2 were left out", path, server, "-overwrite")
	p.cluster.awaitClean(m)
}

// The target is a bucket with object lock in another store. A master backs up by itself.
func TestBackupToS3(t *testing.T) {
	t.Parallel()
	_, far := oneMachine(t)
	p, m := oneMachine(t)
	credentials := fmt.Sprintf("[default]\r\naws_access_key_id = %s\r\naws_secret_access_key = %s\r\n", s3Key.AccessKey, s3Key.Secret)
	err := errors.Join(os.WriteFile(p.dir+"/credentials", []byte(credentials), 0o600), os.WriteFile(p.dir+"/backup.key", []byte(strings.Repeat("key ", 9)), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	const toS3 = "weed backup -all -to=s3://"
	at := func(m *machine, more ...string) []string {
		return append(more, "-endpoint=http://"+m.s3, "-credentials="+p.dir+"/credentials")
	}
	server := "-server=" + m.at.Addr
	p.want(1, "does not exist", toS3, at(far, server)...)
	p.want(1, "a bucket of this cluster", toS3, at(m, server, "-to=s3://photos/backup")...)
	if a := s3Do(m.s3, http.MethodGet, "/photos?prefix=backup", ""); strings.Contains(string(a.Body), "<Key>") {
		t.Errorf("the refused run has left files: %s", a.Body)
	}
	wantAnswer(t, s3Do(far.s3, http.MethodPut, "/backups", "", "X-Amz-Bucket-Object-Lock-Enabled: true"), http.StatusOK, "")
	wantAnswer(t, s3Do(far.s3, http.MethodPut, "/backups?object-lock", "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>"+
		"<Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>"), http.StatusOK, "")
	if out := p.want(0, "is saved", toS3, at(far, server)...); strings.Contains(out, "warning") {
		t.Errorf("a locked bucket: %s", out)
	}
	// An intruder overwrites the points, and deletes the data.
	for _, key := range regexp.MustCompile(`<Key>([^<]+)`).FindAllStringSubmatch(string(s3Do(far.s3, http.MethodGet, "/backups", "").Body), -1) {
		if strings.Contains(key[1], "points/") {
			wantAnswer(t, s3Do(far.s3, http.MethodPut, "/backups/"+key[1], "ransom"), http.StatusOK, "")
		} else {
			wantAnswer(t, s3Do(far.s3, http.MethodDelete, "/backups/"+key[1], ""), http.StatusNoContent, "")
		}
	}
	p.want(0, "somebody has tampered", "weed backup -verify", at(far, "-to=s3://backups/weed", "-keyFile="+p.dir+"/backup.key")...)
	if out := p.want(0, "A lock keeps", toS3, at(far, server, "-keep=1")...); !strings.Contains(out, "somebody has tampered") || !strings.Contains(out, "KiB were sent") &&
		!strings.Contains(out, " B were sent") {
		t.Errorf("the run after the intruder: %s", out)
	}
	p.want(1, "wrong key", "weed backup -list", at(far, "-to=s3://backups/weed")...)
	restored, twin := p.restore(at(far, "-from=s3://backups/weed", "-keyFile="+p.dir+"/backup.key")...)
	restored.wantObjects(twin.s3, "/photos")
	twin.Kill()

	restored.alone(twin, "-backup.to="+twin.dir+"/backup")
	restored.refused(twin, "in the server's directory")
	restored.alone(twin, append(p.words("weed server -dir=/data -s3 -backup.to")[3:], "-backup.every=1s", "-secretFile="+restored.secret, "-s3.config="+restored.identities)...)
	testcluster.WaitFor(t, "a scheduled backup", func() error {
		if page := twin.get("/ui/"); !regexp.MustCompile(`Last backup</dt><dd><b>[^<]+ ago`).MatchString(page) {
			return errors.New("the console shows none")
		}
		return nil
	})
	if metrics := twin.get("/metrics"); strings.Contains(metrics, "backup_timestamp_seconds 0") || !strings.Contains(metrics, "backup_interval_seconds 1\n") {
		t.Error("the metrics show no backup")
	}
	p.want(0, "MiB", "weed backup -list")
}

// A killed run is continued. A blob that is damaged in the cluster keeps no other blob out of the backup.
func TestBackupAfterAccidents(t *testing.T) {
	t.Parallel()
	p, m := oneMachine(t)
	server := "-server=" + m.at.Addr
	var fids []string
	for i := range 12 {
		fids = append(fids, submitBlob(t, m, noise(3<<20+i)))
	}
	run := p.start(backUpAll, server, "-rate=8MB")
	testcluster.WaitFor(t, "progress is saved", func() error {
		if drafts, _ := filepath.Glob(p.dir + "/backup/points/*.draft-*[2-9]"); len(drafts) == 0 {
			return errors.New("no second draft")
		}
		return nil
	})
	run.Kill()
	stopped := p.start(backUpAll, server, "-rate=10kB", "-to="+p.dir+"/stopped")
	testcluster.WaitFor(t, "a run has begun", func() error {
		_, err := os.Stat(p.dir + "/stopped/points")
		return err
	})
	if code := stopped.Term(); code != 143 {
		t.Errorf("exit code %d after a signal: %s", code, stopped.Log())
	}
	p.want(1, "has no backup", restoreDir, "-dir="+t.TempDir())
	sizes := regexp.MustCompile(`It has (\d+) MiB, and (\S+) MiB were sent`).FindStringSubmatch(p.want(0, "is saved", backUpAll, server))
	if sizes == nil || sizes[1] == sizes[2] {
		t.Errorf("the second run has not gone on: %q", sizes)
	}

	damaged := submitBlob(t, m, noise(1<<20))
	id, _, _ := strings.Cut(damaged, ",")
	flipByte(t, filepath.Join(m.dir, id+".dat"), 1000)
	p.want(1, "volume "+id+" is damaged", backUpAll, server)
	p.want(1, "is incomplete: volume "+id+" is damaged", "weed backup -verify")
	fresh := p.twin(1)
	twin := fresh.all[0]
	p.want(1, "is restored, but volume "+id+" is damaged", restoreDir, "-dir="+twin.dir)
	fresh.alone(twin, "-secretFile="+fresh.secret, "-s3.config="+fresh.identities)
	for i, fid := range fids {
		testcluster.WaitFor(t, "the server runs", func() error {
			return testcluster.Do(http.MethodHead, "http://"+twin.volume+"/"+fid, "").Want(http.StatusOK)
		})
		wantAnswer(t, testcluster.Do(http.MethodGet, "http://"+twin.volume+"/"+fid, ""), http.StatusOK, noise(3<<20+i))
	}
	awaitText(t, "the restored store checks itself", twin.Log, "the metadata was verified")
	flipByte(t, filepath.Join(m.dir, id+".dat"), 1000)
	p.want(0, "is saved", backUpAll, server)
}
