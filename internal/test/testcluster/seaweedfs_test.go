//go:build integration && samples

package testcluster_test

import (
	"archive/tar"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"weed/internal/test/testcluster"
)

// sampleVariable is the environment variable with a folder of directories that SeaweedFS wrote, KIND.tar.zst, and of what it
// answered from them, KIND.json.
const sampleVariable = "WEED_SEAWEEDFS_SAMPLES"

// sample unpacks a kind of directories, and decodes what the original answered into answers.
func sample(t *testing.T, kind string, answers any) (dir string) {
	t.Helper()
	from := os.Getenv(sampleVariable)
	if from == "" {
		t.Fatal("set " + sampleVariable + " to a folder of directories that SeaweedFS wrote")
	}
	text, err := os.ReadFile(filepath.Join(from, kind+".json"))
	if err == nil {
		err = json.Unmarshal(text, answers)
	}
	if err != nil {
		t.Fatal(err)
	}
	packed, err := os.Open(filepath.Join(from, kind+".tar.zst"))
	if err != nil {
		t.Fatal(err)
	}
	defer packed.Close()
	unpacked, err := zstd.NewReader(packed)
	if err != nil {
		t.Fatal(err)
	}
	defer unpacked.Close()
	dir = t.TempDir()
	for in := tar.NewReader(unpacked); ; {
		header, err := in.Next()
		if err == io.EOF {
			return dir
		}
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, filepath.FromSlash(header.Name)) //nolint:gosec // the samples are ours
		if header.FileInfo().IsDir() {
			err = os.MkdirAll(path, 0o755)
		} else {
			err = errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), write(path, in))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func write(path string, content io.Reader) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, fs.FileMode(0o644))
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Close())
}

// TestSeaweedFSTree takes over the tree of a filer of SeaweedFS: all paths answer as they did, but for the better.
func TestSeaweedFSTree(t *testing.T) {
	t.Parallel()
	t.Run("saved", func(t *testing.T) { testSeaweedFSTree(t, "tree.meta", "tree.meta") })
	t.Run("LevelDB", func(t *testing.T) { testSeaweedFSTree(t, "filer", "filer/filerldb2.saved") })
}

func testSeaweedFSTree(t *testing.T, source, saved string) {
	t.Parallel()
	var answers struct {
		Paths []struct {
			Path      string
			Directory bool
			Status    int
			Size      int64
			SHA256    string
			Headers   map[string]string
			Entry     struct {
				Content    []byte
				Attributes struct {
					Target string `json:"symlink_target"`
				}
				Chunks []struct {
					CipherKey string `json:"cipher_key"`
				}
			}
		}
	}
	dir := sample(t, "filer-leveldb", &answers)
	report, _ := weed(t, "takeover", "-yes", "-filer="+filepath.Join(dir, source))
	wantText(t, "takeover", report, "! /secret/appended.txt: its content is encrypted", "fs.meta.load '"+filepath.Join(dir, saved))
	c := testcluster.New(t)
	m := c.StartMaster()
	c.StartVolume("-dir=" + filepath.Join(dir, "v1"))
	c.WaitWritable()
	f := c.StartFiler()
	out, code := weed(t, "shell", "-master="+m.Addr, "-filer="+f.Addr, "-c", "fs.meta.load -yes '"+filepath.Join(dir, saved)+"'")
	wantText(t, "load", out, "4 entries not loaded", "/secret/appended.txt: its content is encrypted")
	if code != 1 {
		t.Errorf("exit code %d of a load that left entries out", code)
	}

	compared := 0
	for _, want := range answers.Paths {
		target := f.URL((&url.URL{Path: want.Path}).EscapedPath())
		if want.Directory && want.Status == http.StatusOK {
			expect(t, http.StatusOK, "*", http.MethodGet, target+"/", "")
			continue
		}
		status, size, sum := want.Status, want.Size, want.SHA256
		switch e := &want.Entry; {
		case len(e.Chunks) > 0 && e.Chunks[0].CipherKey != "":
			status = http.StatusNotFound // it was refused
		case strings.HasPrefix(want.Path, "/ttl/short"):
			continue // it has expired
		case e.Attributes.Target != "": // links read as empty files there
			status = http.StatusOK
			if strings.Contains(e.Attributes.Target, "nowhere") {
				status = http.StatusNotFound
			}
			expect(t, status, "*", http.MethodGet, target, "")
			continue
		case len(e.Content) > 0: // which a reader there may not have got
			digest := sha256.Sum256(e.Content)
			size, sum = int64(len(e.Content)), hex.EncodeToString(digest[:])
		}
		got := testcluster.Do(http.MethodGet, target, "")
		if got.Status != status {
			t.Errorf("%s: got %d, want %d", want.Path, got.Status, status)
			continue
		}
		if status != http.StatusOK {
			continue
		}
		compared++
		if digest := sha256.Sum256([]byte(got.Body)); int64(len(got.Body)) != size || hex.EncodeToString(digest[:]) != sum {
			t.Errorf("%s: got %d bytes with another content, want %d", want.Path, len(got.Body), size)
		}
		if want.Headers["content-type"] == "application/javascript" { // RFC 9239 made it obsolete
			want.Headers["content-type"] = "text/javascript; charset=utf-8"
		}
		for _, name := range []string{"content-type", "last-modified", "cache-control", "seaweed-owner", "seaweed-colour"} {
			if got.Header.Get(name) != want.Headers[name] {
				t.Errorf("%s: %s is %q, want %q", want.Path, name, got.Header.Get(name), want.Headers[name])
			}
		}
		if etag := want.Headers["etag"]; !strings.Contains(etag, "-") && size > 0 && got.Header.Get("ETag") != etag {
			t.Errorf("%s: ETag is %s, want %s", want.Path, got.Header.Get("ETag"), etag)
		}
	}
	if compared < 200 {
		t.Errorf("only %d files were compared", compared)
	}
}
