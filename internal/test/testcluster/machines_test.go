//go:build integration

package testcluster_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weed/internal/disk"
	"weed/internal/security/secret"
	"weed/internal/test/testcluster"
)

// machine is a `weed server -s3 -filer`.
type machine struct {
	*testcluster.Process
	at                       testcluster.Place // of its master
	dir, volume, s3, filerAt string
}

// machines are a cluster. The first three are its peers.
type machines struct {
	t                  *testing.T
	all                []*machine
	secret, identities string // files
}

var s3Login = "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(s3Key.AccessKey+":"+s3Key.Secret))

func newMachines(t *testing.T, n int, place func() testcluster.Place) *machines {
	t.Helper()
	c := &machines{t: t, secret: filepath.Join(t.TempDir(), "cluster.secret"), identities: s3Config(t)}
	if err := secret.Write(c.secret, secret.New()); err != nil {
		t.Fatal(err)
	}
	for range n {
		m := &machine{at: place(), dir: filepath.Join(t.TempDir(), "data")}
		host, _, _ := net.SplitHostPort(m.at.Addr)
		for _, addr := range []*string{&m.volume, &m.s3, &m.filerAt} {
			*addr = net.JoinHostPort(host, portIn(testcluster.FreeAddr(t)))
		}
		c.all = append(c.all, m)
	}
	return c
}

func portIn(addr string) string { return addr[strings.LastIndexByte(addr, ':')+1:] }

func (c *machines) peers() string {
	return c.all[0].at.Addr + "," + c.all[1].at.Addr + "," + c.all[2].at.Addr
}

// alone starts a machine without peers, unless the flags name some.
func (c *machines) alone(m *machine, flags ...string) {
	c.t.Helper()
	host, port, _ := net.SplitHostPort(m.at.Addr)
	m.Process = testcluster.StartAt(c.t, m.at, append([]string{"server", "-dir=" + m.dir, "-ip=" + host, "-master.port=" + port, "-volume.port=" + portIn(m.volume),
		"-s3", "-s3.port=" + portIn(m.s3), "-filer", "-filer.port=" + portIn(m.filerAt), "-pulseSeconds=1", "-master.repairDelay=5s",
		"-volume.max=40", "-filer.maxMB=1"}, flags...)...)
}

// join starts a machine with the line of the cluster.
func (c *machines) join(m *machine, flags ...string) {
	c.t.Helper()
	c.alone(m, append([]string{"-peers=" + c.peers(), "-secretFile=" + c.secret, "-s3.config=" + c.identities}, flags...)...)
}

func (c *machines) wipe(m *machine) {
	c.t.Helper()
	m.Kill()
	if err := os.RemoveAll(m.dir); err != nil {
		c.t.Fatal(err)
	}
}

func (c *machines) shell(m *machine, command string) (printed string, code int) {
	c.t.Helper()
	tool := testcluster.StartAt(c.t, m.at, "shell", "-master="+m.at.Addr, "-filer="+m.filerAt, "-secretFile="+c.secret, "-c", command)
	code = tool.Wait()
	return tool.Log(), code
}

func (m *machine) get(path string) string {
	return string(testcluster.Do(http.MethodGet, "http://"+m.at.Addr+path, "", s3Login).Body)
}

// awaitWell waits until the first three machines keep the metadata, and the console has no complaint.
func (c *machines) awaitWell() {
	c.t.Helper()
	testcluster.WaitFor(c.t, "the cluster is well", func() error {
		for _, m := range c.all[:3] {
			metrics := m.get("/metrics")
			for _, other := range c.all[:3] {
				if line := fmt.Sprintf("weed_metadata_member_votes{member=%q} 1", other.at.Addr); !strings.Contains(metrics, line) {
					return fmt.Errorf("%s lacks %s", m.at.Addr, line)
				}
			}
			if !strings.Contains(metrics, "weed_metadata_healthy 1") {
				return errors.New(m.at.Addr + " is damaged")
			}
			if page := m.get("/ui/"); !strings.Contains(page, "Everything is all right") || !strings.Contains(page, "may fail</dt><dd><b>1</b>") {
				_, page, _ = strings.Cut(page, "<main")
				return fmt.Errorf("%s: %.2500s", m.at.Addr, page)
			}
		}
		return nil
	})
}

// awaitClean waits until no chunk is lost or leaked.
func (c *machines) awaitClean(m *machine) {
	c.t.Helper()
	testcluster.WaitFor(c.t, "fs.verify is clean", func() error {
		out, code := c.shell(m, "fs.verify -json -grace=0s")
		for line := range strings.Lines(out) {
			if v := (verified{}); json.Unmarshal([]byte(line), &v) == nil && code == 0 && v.Clean && v.Chunks > 0 && v.Leaks+v.Dangling == 0 {
				return nil
			}
		}
		return fmt.Errorf("exit code %d: %.2000s", code, out)
	})
}

const withSSE = "x-amz-server-side-encryption: AES256"

// someObjects are stored in a row, as one chunk, and as several.
var someObjects = map[string]string{"/small": "small", "/medium": strings.Repeat("medium ", 20_000), "/large": strings.Repeat("large ", 500_000),
	"/encrypted-small": "small", "/encrypted-medium": strings.Repeat("medium ", 20_000)}

func (c *machines) putObjects(gateway, bucket string) {
	c.t.Helper()
	testcluster.WaitFor(c.t, "objects are stored", func() error {
		s3Do(gateway, http.MethodPut, bucket, "") // it may exist already
		for key, content := range someObjects {
			var headers []string
			if strings.HasPrefix(key, "/encrypted") { // their keys must survive whatever the names survive
				headers = []string{withSSE}
			}
			if err := s3Do(gateway, http.MethodPut, bucket+key, content, headers...).Want(http.StatusOK); err != nil {
				return err
			}
		}
		return nil
	})
}

func (c *machines) wantObjects(gateway, bucket string) {
	c.t.Helper()
	for key, content := range someObjects {
		testcluster.WaitFor(c.t, gateway+" serves "+bucket+key, func() error {
			a := s3Do(gateway, http.MethodGet, bucket+key, "")
			if a.Status == http.StatusNotFound || a.Status == http.StatusOK && string(a.Body) != content {
				c.t.Fatalf("%s%s at %s: %v", bucket, key, gateway, a.Err())
			}
			return a.Want(http.StatusOK)
		})
	}
}

func (c *machines) refused(m *machine, advice string) {
	c.t.Helper()
	if code := m.Wait(); code != 1 || !strings.Contains(m.Log(), advice) {
		c.t.Errorf("exit code %d, want 1 and %q", code, advice)
	}
}

// sumsOf returns a checksum of each file below a directory.
func sumsOf(t *testing.T, dir string) map[string]string {
	t.Helper()
	sums := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || d.Name() == disk.ProbeName { // every start tests its disks
			return err
		}
		content, err := os.ReadFile(path)
		sums[path] = sumOf(string(content))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return sums
}

// TestMachinesGrow follows docs/reference/cluster.md from one machine to four, through the loss of one and of two.
func TestMachinesGrow(t *testing.T) {
	t.Parallel()
	c := newMachines(t, 4, func() testcluster.Place { return testcluster.FreePlace(t) })
	installed, empty, first, fourth := c.all[0], c.all[1], c.all[2], c.all[3]

	// Two machines have run alone and created their first keys. One of them has data.
	for _, m := range []*machine{first, installed} {
		c.alone(m)
		testcluster.WaitFor(t, "there is a first key", func() error {
			_, err := os.Stat(filepath.Join(m.dir, "s3.first-key"))
			return err
		})
		m.Term()
	}
	first.Restart("-s3.config=" + c.identities)
	c.putObjects(first.s3, "/old")
	first.Term()

	before := sumsOf(t, first.dir)
	c.join(first)
	if c.refused(first, "sealed with another secret"); !maps.Equal(before, sumsOf(t, first.dir)) {
		t.Error("the start with another secret has changed files")
	}
	c.secret = filepath.Join(t.TempDir(), "cluster.secret")
	if own, err := secret.Read(filepath.Join(first.dir, "cluster.secret")); err != nil || secret.Write(c.secret, own) != nil {
		t.Fatal(err)
	}
	c.join(installed)
	c.join(empty)
	testcluster.WaitFor(t, "the empty machines are up", func() error {
		return errors.Join(testcluster.Do(http.MethodGet, "http://"+installed.at.Addr+"/healthz", "").Want(http.StatusOK),
			testcluster.Do(http.MethodGet, "http://"+empty.at.Addr+"/healthz", "").Want(http.StatusOK))
	})
	if a := testcluster.Do(http.MethodGet, "http://"+empty.filerAt+"/", "", s3Login); a.Status == http.StatusOK {
		t.Error("two of three machines have founded a cluster")
	}
	c.join(first)
	c.wantObjects(installed.s3, "/old")
	if aside, _ := filepath.Glob(filepath.Join(installed.dir, "master", "set-aside-*", "raft")); len(aside) != 1 {
		t.Errorf("set aside: %q", aside)
	}
	key, err := os.ReadFile(filepath.Join(first.dir, "s3.first-key"))
	if keys, _ := c.shell(empty, "s3.key.list -secrets"); err != nil || !strings.Contains(keys, string(bytes.TrimSpace(key[bytes.LastIndexByte(key, '=')+1:]))) {
		t.Errorf("the first key is gone: %v\n%s", err, keys)
	}
	testcluster.WaitFor(t, "old data gets two copies", func() error {
		if out, code := c.shell(empty, "volume.copies -replication=001"); code != 0 {
			return errors.New(out)
		}
		return nil
	})
	c.awaitWell()

	// A fourth machine, and a separate gateway.
	c.join(fourth)
	c.wantObjects(fourth.s3, "/old")
	fourth.Term()
	fourth.Restart()
	gateway := testcluster.FreeAddr(t)
	testcluster.Start(t, "s3", "-port="+portIn(gateway), "-master="+c.peers(), "-peers="+c.peers(), "-secretFile="+c.secret, "-config="+c.identities)
	c.wantObjects(gateway, "/old")

	// A gateway that has just read a bucket's settings does not serve them after a change through another gateway.
	for _, value := range []string{"first", "second"} {
		tags := "<Tagging><TagSet><Tag><Key>k</Key><Value>" + value + "</Value></Tag></TagSet></Tagging>"
		testcluster.WaitFor(t, "the bucket is tagged", func() error { return s3Do(empty.s3, http.MethodPut, "/old?tagging=", tags).Want(http.StatusNoContent) })
		if a := s3Do(gateway, http.MethodGet, "/old?tagging=", ""); a.Status < 500 && !strings.Contains(string(a.Body), value) {
			t.Errorf("the tag is %s: %v", value, a.Err())
		}
	}

	// The machine that had the data is lost. The fourth machine does not vote in its place.
	c.wipe(first)
	c.wantObjects(empty.s3, "/old")
	c.putObjects(fourth.s3, "/new")
	testcluster.WaitFor(t, "the console names the missing copy", func() error {
		if page := empty.get("/ui/"); !strings.Contains(page, "The metadata lacks a healthy copy: "+first.at.Addr) {
			return errors.New(page)
		}
		return nil
	})
	c.join(first)
	c.wantObjects(first.s3, "/new")
	if line := fmt.Sprintf("weed_master_member_votes{master=%q} 0", fourth.at.Addr); !strings.Contains(empty.get("/metrics"), line) {
		t.Errorf("the metrics lack %s", line)
	}
	c.awaitWell()

	// Two machines lose their records, but not their volumes.
	for _, m := range c.all {
		m.Term()
	}
	c.alone(empty, "-secretFile="+c.secret)
	c.refused(empty, "start the server with the -peers")
	c.join(empty, "-master.port="+portIn(testcluster.FreeAddr(t)))
	c.refused(empty, "-peers does not name")
	if out := must(t, "recover", "-dir="+empty.dir, "-yes"); !strings.Contains(out, "Done.") {
		t.Error(out)
	}
	c.join(empty)
	for _, m := range []*machine{installed, first, fourth} {
		if err := errors.Join(os.RemoveAll(filepath.Join(m.dir, "master")), os.RemoveAll(filepath.Join(m.dir, "filer"))); err != nil {
			t.Fatal(err)
		}
		c.join(m)
	}
	c.wantObjects(first.s3, "/old")
	c.wantObjects(gateway, "/new")
	c.putObjects(installed.s3, "/recovered")
}

// TestMachinesOfFilers has three filers form a group. A download through one survives a deletion through another.
func TestMachinesOfFilers(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "cluster.secret")
	if err := secret.Write(file, secret.New()); err != nil {
		t.Fatal(err)
	}
	c := testcluster.New(t)
	c.StartMaster("-secretFile=" + file)
	c.StartVolume("-secretFile="+file, "-max=20")
	places, peers := testcluster.Peers(t, 3)
	var filers []*testcluster.Server
	for _, at := range places {
		filers = append(filers, c.StartFilerAt(at, "-peers="+peers, "-secretFile="+file, "-s3.config="+s3Config(t), "-maxMB=1"))
	}
	content := strings.Repeat("0123456789abcdef", 2<<20) // more than the sockets hold
	put := func(path, content string) {
		testcluster.WaitFor(t, "a file is stored", func() error {
			return testcluster.Do(http.MethodPut, filers[0].URL(path), content, s3Login).Want(http.StatusCreated)
		})
	}
	put("/large", content)
	put("/marker", "marker")
	download := startDownload(t, filers[1].URL("/large"))
	for _, path := range []string{"/large", "/marker"} {
		expect(t, http.StatusAccepted, "*", http.MethodDelete, filers[2].URL(path), "", s3Login)
	}
	// Chunks are deleted in order. So the large file's turn has come when the marker is gone.
	testcluster.WaitFor(t, "a chunk is deleted", func() error {
		for _, f := range filers {
			if metrics := testcluster.Do(http.MethodGet, f.URL("/metrics"), "", s3Login); deletedChunks.Match(metrics.Body) {
				return nil
			}
		}
		return errors.New("none so far")
	})
	if got := download(); got != content {
		t.Errorf("the download has %d of %d bytes", len(got), len(content))
	}
	synced := func() testcluster.Answer {
		return testcluster.Do(http.MethodGet, c.Masters[0].URL("/cluster/synced"), "")
	}
	testcluster.WaitFor(t, "the filers are in sync", func() error { return synced().Want(http.StatusOK) })
	filers[0].Kill()
	filers = filers[1:]
	put("/after", "after")
	testcluster.WaitFor(t, "the check names the missing copy", func() error {
		if got := string(synced().Body); !strings.Contains(got, "lacks a healthy copy: "+places[0].Addr) {
			return errors.New(got)
		}
		return nil
	})
	expect(t, http.StatusOK, "after", http.MethodGet, filers[1].URL("/after"), "", s3Login)
}

var deletedChunks = regexp.MustCompile(`(?m)^weed_filer_chunks_deleted_total [1-9]`)

// startDownload returns when the response has begun. The result reads the rest.
func startDownload(t *testing.T, url string) (rest func() string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	r.SetBasicAuth(s3Key.AccessKey, s3Key.Secret)
	r.Close = true
	response, err := new(http.Transport).RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = response.Body.Close() })
	return func() string {
		body, _ := io.ReadAll(response.Body) // the caller compares it
		return string(body)
	}
}
