//go:build integration

package voltest

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

func TestMain(m *testing.M) { testcluster.Main(m) }

// frozen is what a released version has left on its disks, as testdata/*/README.md says.
type frozen struct {
	name    string
	files   map[string][]byte // by path: master/... and volume0/... for the first volume server, and so on
	answers []frozenAnswer
}

// frozenAnswer is what the released version has answered for a blob.
type frozenAnswer struct {
	fid  string
	text string // status, length, checksum and header fields, parted by tabs
	or   string // another right answer, for what was being written when the servers were killed
}

func loadFrozen(t testing.TB) map[string]*frozen {
	t.Helper()
	all := map[string]*frozen{}
	archives, err := filepath.Glob("testdata/*/*.tar.gz")
	if err != nil || len(archives) == 0 {
		t.Fatalf("frozen stores: %q, %v", archives, err)
	}
	for _, archive := range archives {
		base := strings.TrimSuffix(archive, ".tar.gz")
		f := &frozen{name: filepath.Base(base)}
		if f.files, err = readArchive(archive); err != nil {
			t.Fatalf("%s: %v", archive, err)
		}
		text, err := os.ReadFile(base + ".txt")
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			fid, answer, ok := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
			if !ok { // the heading
				continue
			}
			if !strings.HasPrefix(answer, "200") {
				answer, _, _ = strings.Cut(answer, "\t") // how a server words an error is its own affair
			}
			if last := len(f.answers) - 1; last >= 0 && f.answers[last].fid == fid {
				f.answers[last].or = answer
			} else {
				f.answers = append(f.answers, frozenAnswer{fid: fid, text: answer})
			}
		}
		if len(f.answers) == 0 {
			t.Fatalf("%s.txt has no answers", base)
		}
		all[f.name] = f
	}
	return all
}

func readArchive(name string) (map[string][]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	unzipped, err := gzip.NewReader(bufio.NewReader(f))
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for archive := tar.NewReader(unzipped); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return nil, err
		}
		if h.Typeflag == tar.TypeReg {
			if files[filepath.Clean(h.Name)], err = io.ReadAll(archive); err != nil {
				return nil, err
			}
		}
	}
}

// The addresses of the servers whose stores are frozen. They are in the files, as names of servers.
const frozenMaster = "127.0.0.1:29333"

var frozenVolumes = []string{"127.0.0.1:28080", "127.0.0.1:28081"}

// thaw writes the files of a store into a directory and starts servers on them. Their addresses take the place of the frozen
// ones, which are as long, so that several tests can run at a time.
func (f *frozen) thaw(t *testing.T) *testcluster.Cluster {
	t.Helper()
	dir := t.TempDir()
	addresses := []string{frozenMaster, testcluster.FreeAddr(t)}
	servers := 0
	for _, was := range frozenVolumes {
		if f.has(fmt.Sprintf("volume%d/", servers)) {
			addresses = append(addresses, was, testcluster.FreeAddr(t))
			servers++
		}
	}
	for i := 0; i < len(addresses); i += 2 {
		if len(addresses[i]) != len(addresses[i+1]) {
			t.Fatalf("%s can't take the place of %s", addresses[i+1], addresses[i])
		}
	}
	for name, content := range f.files {
		for i := 0; i < len(addresses); i += 2 {
			content = bytes.ReplaceAll(content, []byte(addresses[i]), []byte(addresses[i+1]))
		}
		name = filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, content, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	c := testcluster.New(t)
	c.StartMasterAt(testcluster.Place{Addr: addresses[1]}, "-mdir="+filepath.Join(dir, "master"))
	for i := range servers {
		c.StartVolumeAt(testcluster.Place{Addr: addresses[3+2*i]}, "-max=40", "-dir="+filepath.Join(dir, fmt.Sprintf("volume%d", i)))
	}
	waitReady(t, c)
	return c
}

func (f *frozen) has(prefix string) bool {
	for name := range f.files {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

func waitReady(t *testing.T, c *testcluster.Cluster) {
	t.Helper()
	for _, s := range slices.Concat(c.Volumes, c.Masters) {
		testcluster.WaitFor(t, s.Addr+" is ready", func() error {
			return testcluster.Do(http.MethodGet, s.URL("/readyz"), "").Want(http.StatusOK)
		})
	}
}

// frozenFields are the header fields of which freeze.sh takes notes.
var frozenFields = []string{"Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Type", "ETag", "Last-Modified", "Owner"}

// ask returns what the server at a URL answers for a blob, as freeze.sh writes it down.
func ask(server, fid string) string {
	a := testcluster.Do(http.MethodGet, server+"/"+fid, "")
	if a.Status != http.StatusOK {
		return fmt.Sprint(a.Status)
	}
	text := fmt.Sprintf("%d\t%d\t%x", a.Status, len(a.Body), sha256.Sum256(a.Body))
	for _, name := range frozenFields {
		if value := a.Header.Get(name); value != "" {
			text += "\t" + name + ": " + value
		}
	}
	return text
}

// check asks each volume server for each blob.
func (f *frozen) check(t *testing.T, c *testcluster.Cluster, when string) {
	t.Helper()
	for i := range f.answers {
		want := &f.answers[i]
		for _, s := range c.Volumes {
			got := ask(s.URL(""), want.fid)
			if got == want.or {
				want.text = got
			}
			if want.or = ""; got != want.text {
				t.Errorf("%s: %s answers for %s\n%s\ninstead of\n%s", when, s.Addr, want.fid, got, want.text)
			}
		}
	}
}

// frozenTime gives a blob a time that is past for all servers. None says that a blob is of later than its own clock.
const frozenTime = "?ts=1700000000"

// write puts a new blob, and in each volume replaces one blob and deletes the next, and expects the answers that follow from it.
func (f *frozen) write(t *testing.T, c *testcluster.Cluster) {
	t.Helper()
	at := c.Volumes[0]
	fid := expect(t, c.Masters[0], http.MethodGet, fmt.Sprintf("/dir/assign?replication=00%d", len(c.Volumes)-1), "").Field(t, "fid")
	expect(t, at, http.MethodPut, "/"+fid+frozenTime, "new")
	f.answers = append(f.answers, frozenAnswer{fid: fid, text: ask(at.URL(""), fid)})
	written := map[string]int{} // by volume
	for i := range f.answers {
		a := &f.answers[i]
		volume, _, _ := strings.Cut(a.fid, ",")
		if !strings.HasPrefix(a.text, "200") {
			continue
		}
		switch written[volume]++; written[volume] {
		case 1:
			expect(t, at, http.MethodPut, "/"+a.fid+frozenTime, "new")
			if a.text = ask(at.URL(""), a.fid); !strings.HasPrefix(a.text, "200\t3\t") {
				t.Errorf("%s was replaced: %s", a.fid, a.text)
			}
		case 2:
			expect(t, at, http.MethodDelete, "/"+a.fid, "")
			a.text = "404"
		}
	}
}

// expect sends a request that must succeed.
func expect(t *testing.T, s *testcluster.Server, method, path, body string) testcluster.Answer {
	t.Helper()
	a := testcluster.Do(method, s.URL(path), body)
	if a.Status/100 != 2 {
		t.Fatalf("%s %s: %v", method, path, a.Err())
	}
	return a
}

// TestFrozenStores starts servers on the disks of released versions. They answer for each blob as those did, take new ones, and
// go on doing so after a compaction and a restart.
func TestFrozenStores(t *testing.T) {
	for _, f := range loadFrozen(t) {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			c := f.thaw(t)
			f.check(t, c, "opened")
			f.write(t, c)
			expect(t, c.Masters[0], http.MethodGet, "/vol/vacuum?garbageThreshold=0.0001", "")
			f.check(t, c, "written to and compacted")
			for _, s := range c.Volumes {
				if code := s.Term(); code != 0 {
					t.Errorf("%s: exit code %d", s.Addr, code)
				}
			}
			for _, s := range c.Volumes {
				s.Restart()
			}
			waitReady(t, c)
			f.check(t, c, "started again")
		})
	}
}
