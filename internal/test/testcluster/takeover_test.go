//go:build integration && samples

package testcluster_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/blob"
	"weed/internal/test/testcluster"
)

// seaweedAnswer is what SeaweedFS answered for a blob.
type seaweedAnswer struct {
	Status int
	SHA256 string
}

type seaweedBlob struct {
	FID, TTL, How string
	seaweedAnswer
	V1, V2 seaweedAnswer // of two copies
}

// answersAlike waits until a server answers as SeaweedFS did. Blobs with a time to live are left out: theirs ends some day.
func answersAlike(t *testing.T, s *testcluster.Server, blobs []seaweedBlob) {
	t.Helper()
	testcluster.WaitFor(t, "blobs answer as they did", func() (err error) {
		for _, want := range blobs {
			got := testcluster.Do("GET", s.URL("/"+want.FID), "")
			if want.TTL == "" && (got.Status != want.Status || got.Status == 200 && fmt.Sprintf("%x", sha256.Sum256(got.Body)) != want.SHA256) {
				err = errors.Join(err, fmt.Errorf("%s: %d with %d bytes, want %+v", want.FID, got.Status, len(got.Body), want.seaweedAnswer))
			}
		}
		return err
	})
}

// filesIn returns the hashes of all files below a directory, but for what -undo sets aside.
func filesIn(t *testing.T, dir string) map[string][32]byte {
	sums := map[string][32]byte{}
	err := filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && !strings.Contains(name, "weed-undone") {
			var content []byte
			content, err = os.ReadFile(name)
			sums[name] = sha256.Sum256(content)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return sums
}

// TestSeaweedFSVolumes serves each kind as it is, takes it over, writes, goes back, takes it over again, and finishes.
func TestSeaweedFSVolumes(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"compacted", "ec", "index-elsewhere", "index-leveldb", "large-index"} {
		t.Run(kind, func(t *testing.T) {
			var answers struct{ Blobs []seaweedBlob }
			dir := sample(t, kind, &answers)
			flags := []string{"-dir=" + filepath.Join(dir, "v1")}
			if disks, _ := filepath.Glob(filepath.Join(dir, "v1", "disk*")); len(disks) > 0 {
				flags[0] = "-dir=" + strings.Join(disks, ",")
			}
			if kind == "index-elsewhere" {
				out, _ := weed(t, "takeover", flags[0])
				wantText(t, "without -dir.idx", out, ".dat has no .idx beside it")
				flags = append(flags, "-dir.idx="+filepath.Join(dir, "idx1"))
			}
			takeover := func(more ...string) string {
				return must(t, append(append([]string{"takeover"}, flags...), more...)...)
			}
			serve := func(flags ...string) *testcluster.Server {
				c := testcluster.New(t)
				c.StartMaster()
				v := c.StartVolume(flags...)
				answersAlike(t, v, answers.Blobs)
				return v
			}
			theirs := filesIn(t, dir)
			if takeover(); !maps.Equal(filesIn(t, dir), theirs) {
				t.Error("a report has changed files")
			}
			v := serve(flags...)
			out, _ := weed(t, "takeover", flags[0], "-yes")
			wantText(t, "beside a server", out, "stop the server first")
			v.Term()
			now := filesIn(t, dir)
			for name, sum := range theirs {
				if now[name] != sum {
					t.Errorf("a plain start has changed %s", name)
				}
			}
			wantText(t, "the proof", takeover("-yes"), "before and after")
			v = serve(flags...)
			for _, b := range answers.Blobs {
				if b.Status == 200 && b.TTL == "" {
					expect(t, 201, "*", "PUT", v.URL("/"+b.FID), "newer")
					break
				}
			}
			v.Term()
			wantText(t, "the way back", takeover("-undo"), "newer puts and deletes")
			if takeover("-undo", "-yes"); !maps.Equal(filesIn(t, dir), theirs) {
				t.Error("the files are not as they were")
			}
			takeover("-yes")
			takeover("-finish", "-yes")
			for name := range filesIn(t, dir) {
				if rest := name[len(dir):]; strings.Contains(rest, ".ec") || strings.Contains(rest, "idx1") || strings.Contains(rest, "takeover") {
					t.Errorf("%s is left", rest)
				}
			}
			serve(flags[0])
		})
	}
}

// Empty blobs survive a lost index file, a backup and a move.
func TestSeaweedFSEmptyBlobs(t *testing.T) {
	t.Parallel()
	for _, way := range []string{"backup", "move"} {
		var answers struct{ Blobs []seaweedBlob }
		dir := filepath.Join(sample(t, "plain", &answers), "v1")
		indexes, _ := filepath.Glob(filepath.Join(dir, "*.idx"))
		for _, name := range indexes {
			_ = os.Remove(name)
		}
		c := testcluster.New(t)
		m, from := c.StartMaster(), c.StartVolume("-dir="+dir)
		var empty []seaweedBlob
		id := ""
		for _, b := range answers.Blobs {
			if logged, _ := os.Stat(filepath.Join(dir, strings.Split(b.FID, ",")[0]+".dat")); logged != nil && b.TTL == "" && !strings.Contains(b.How, "wrong cookie") &&
				b.SHA256 == fmt.Sprintf("%x", sha256.Sum256(nil)) && b.Status == 200 && (id == "" || strings.HasPrefix(b.FID, id+",")) {
				id, empty = strings.Split(b.FID, ",")[0], append(empty, b)
			}
		}
		answersAlike(t, from, empty)
		testcluster.WaitFor(t, "the master knows the volume", func() error { return testcluster.Do("GET", m.URL("/dir/lookup?volumeId="+id), "").Want(200) })
		if way == "backup" {
			copied := t.TempDir()
			must(t, "backup", "-server="+m.Addr, "-dir="+copied, "-volumeId="+id)
			c = testcluster.New(t)
			c.StartMaster()
			answersAlike(t, c.StartVolume("-dir="+copied), empty)
			continue
		}
		to := c.StartVolume()
		testcluster.WaitFor(t, "the volume has moved", func() error {
			if out, code := weed(t, "shell", "-master="+m.Addr, "-c", "volume.move -from="+from.Addr+" -to="+to.Addr+" -volume="+id); code != 0 {
				return errors.New(out)
			}
			return nil
		})
		answersAlike(t, to, empty)
	}
}

// Two copies that differ become the same: of each blob the newest record wins.
func TestSeaweedFSTwoCopies(t *testing.T) {
	t.Parallel()
	t.Run("in place", func(t *testing.T) { twoCopies(t, false) })
	t.Run("the first has moved", func(t *testing.T) { twoCopies(t, true) })
}

func twoCopies(t *testing.T, moved bool) {
	var answers struct {
		Blobs      []seaweedBlob
		WhileApart []string `json:"while_apart"` // such as "v2 down: new 3,599557c934 -> 500", in order
	}
	dir := sample(t, "two-copies", &answers)
	for i := range answers.Blobs {
		b := &answers.Blobs[i]
		b.seaweedAnswer = b.V1
		for _, what := range answers.WhileApart {
			if strings.Contains(what, " "+b.FID+" ") {
				b.seaweedAnswer = map[string]seaweedAnswer{"v1": b.V2, "v2": b.V1}[what[:2]]
			}
		}
	}
	logs, _ := filepath.Glob(filepath.Join(dir, "v1", "*.dat"))
	c := testcluster.New(t)
	m := c.StartMaster()
	first := c.StartVolume("-dir=" + filepath.Join(dir, "v1"))
	if moved {
		to := filepath.Join(dir, "v3")
		empty := c.StartVolume("-dir=" + to)
		for i, name := range logs {
			_, id, _ := blob.ParseVolumeFileName(strings.TrimSuffix(filepath.Base(name), ".dat"))
			testcluster.WaitFor(t, "the volume moves", func() error {
				if out, code := weed(t, "shell", "-master="+m.Addr, "-c", fmt.Sprintf("volume.move -volume=%d -from=%s -to=%s", id, first.Addr, empty.Addr)); code != 0 {
					return errors.New(out)
				}
				return nil
			})
			logs[i] = filepath.Join(to, filepath.Base(name))
		}
		first = empty
	}
	servers := []*testcluster.Server{first, c.StartVolume("-dir=" + filepath.Join(dir, "v2"))}
	testcluster.WaitFor(t, "the copies are the same", func() error {
		for _, name := range logs {
			a, errA := os.ReadFile(name)
			b, errB := os.ReadFile(filepath.Join(dir, "v2", filepath.Base(name)))
			if errA != nil || errB != nil || !bytes.Equal(a, b) {
				return errors.New(name + " differs")
			}
		}
		return nil
	})
	for _, s := range servers {
		answersAlike(t, s, answers.Blobs)
	}
	testcluster.WaitFor(t, "a blob is replaced", func() error { return testcluster.Do("PUT", servers[1].URL("/"+answers.Blobs[0].FID), "x").Want(201) })
	if lists, _ := filepath.Glob(filepath.Join(dir, "v?", "*.onecopy")); len(lists) == 0 {
		t.Error("the blobs of one copy are not listed")
	}
}

// Buckets come over with their objects, settings and users.
func TestSeaweedFSBuckets(t *testing.T) {
	t.Parallel()
	var answers struct {
		Objects []struct {
			Bucket, Key string
			Version     *string `json:"version_id"`
			Get         struct {
				seaweedAnswer
				ETag, CacheControl string
				Metadata           map[string]string
			}
			By map[string]int `json:"get_status_by"`
		}
	}
	dir := sample(t, "s3", &answers)
	out, _ := weed(t, "takeover", "-yes", "-dir="+filepath.Join(dir, "v1"), "-filer="+filepath.Join(dir, "filer"))
	wantText(t, "the report", out, "sse-c.txt: its content is encrypted", "is imported without versioning", "2 buckets")
	own := filepath.Join(dir, "own.json")
	_ = os.WriteFile(own, fmt.Appendf(nil, `{"identities": [{"name": "test", "credentials": [{"accessKey": %q, "secretKey": %q}], "actions": ["Admin"]}]}`, s3Key.AccessKey, s3Key.Secret), 0o600)
	filer, gateway := testcluster.FreeAddr(t), testcluster.FreeAddr(t)
	_, filerPort, _ := net.SplitHostPort(filer)
	_, port, _ := net.SplitHostPort(gateway)
	c := testcluster.New(t)
	m, _ := c.StartServer("-dir="+filepath.Join(dir, "v1"), "-filer", "-filer.port="+filerPort, "-filer.defaultStoreDir="+filepath.Join(dir, "filer"), "-s3", "-s3.port="+port)
	c.WaitWritable()
	shell := []string{"shell", "-master=" + m.Addr, "-filer=" + filer, "-secretFile=" + filepath.Join(dir, "v1", "cluster.secret"), "-c"}
	wantText(t, "users", must(t, append(shell, "user.import '"+filepath.Join(dir, "identities.json")+"'; user.import '"+own+"'; user.list")...), "2 users imported", "Admin:*")
	testcluster.WaitFor(t, "the gateway knows the key", func() error {
		return errors.Join(s3Do(gateway, "GET", "/", "").Want(200), testcluster.Do("GET", "http://"+filer+"/readyz", "").Want(200))
	})
	out, _ = weed(t, append(shell, "fs.meta.load -yes '"+filepath.Join(dir, "filer", "filerldb2.saved")+"'")...)
	wantText(t, "the load", out, "3 entries not loaded, or only in part")
	for _, want := range answers.Objects {
		// SeaweedFS loses the content of a key that ends in a slash, and takes a backslash for a slash.
		if want.Version != nil || want.Key == "sse-c.txt" || want.Key == "folder-with-content/" || strings.Contains(want.Key, `\`) {
			continue
		}
		target := "/" + want.Bucket + "/" + strings.NewReplacer("+", "%20", "%2F", "/").Replace(url.QueryEscape(want.Key))
		got := s3Do(gateway, "GET", target, "")
		if got.Status != want.Get.Status || got.Status == 200 && (fmt.Sprintf("%x", sha256.Sum256(got.Body)) != want.Get.SHA256 ||
			got.Header.Get("ETag") != want.Get.ETag || got.Header.Get("Cache-Control") != want.Get.CacheControl) {
			t.Errorf("%s: %d %v, want %+v", target, got.Status, got.Header, want.Get)
		}
		for name, value := range want.Get.Metadata {
			wantText(t, target, got.Header.Get("x-amz-meta-"+name), value)
		}
		if status, asked := want.By["anonymous"]; asked && got.Status == 200 {
			expect(t, status, "*", "GET", "http://"+gateway+target, "")
		}
	}
	bucket := "/" + answers.Objects[0].Bucket
	wantText(t, "settings", string(s3Do(gateway, "GET", bucket+"?cors", "").Body)+string(s3Do(gateway, "GET", bucket+"?tagging", "").Body),
		"<AllowedOrigin>https://example.com<", "<Key>team<")
}
