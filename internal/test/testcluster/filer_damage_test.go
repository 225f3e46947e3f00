//go:build integration

package testcluster

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// spoilStore flips a bit in every copy of a text in the store of a stopped filer.
func spoilStore(t testing.TB, f *Server, text string) {
	t.Helper()
	path := filepath.Join(f.Dir, "filer.db")
	image, err := os.ReadFile(path)
	if err != nil || !bytes.Contains(image, []byte(text)) {
		t.Fatalf("%q is not in %s: %v", text, path, err)
	}
	if err := os.WriteFile(path, bytes.ReplaceAll(image, []byte(text), append([]byte{text[0] ^ 1}, text[1:]...)), 0o600); err != nil {
		t.Fatal(err)
	}
}

// The steps of docs/reference/recovery.md, for a store in which the name of a directory is damaged.
func TestDamagedStoreIsSaved(t *testing.T) {
	t.Parallel()
	c := New(t)
	master := c.StartMaster()
	c.StartVolume()
	f := c.StartFiler()
	c.WaitWritable()
	want := func(status int, text string, a Answer) {
		t.Helper()
		if err := a.Want(status); err != nil || !bytes.Contains(a.Body, []byte(text)) {
			t.Fatalf("want %q: %v: %s", text, err, a.Body)
		}
	}
	want(201, "", Do("PUT", f.URL("/holidays/beach"), "sand"))
	want(201, "", Do("PUT", f.URL("/office/plan"), "text"))
	f.Term()
	spoilStore(t, f, "holidays")
	f.Restart()
	for _, path := range []string{"/holidays/beach", "/"} {
		want(500, "weed filer.check", Do("GET", f.URL(path), ""))
	}
	want(503, "filer.db is damaged", Do("GET", f.URL("/readyz"), ""))
	want(200, "text", Do("GET", f.URL("/office/plan"), ""))
	waitShown(t, master, "/ui/", "filer.db is damaged")
	f.Term()

	saved := filepath.Join(t.TempDir(), "saved")
	check := func(flags ...string) (string, error) {
		out, err := exec.CommandContext(t.Context(), Binary(t), append([]string{"filer.check", "-dir=" + f.Dir}, flags...)...).CombinedOutput()
		return string(out), err
	}
	out, err := check("-to=" + saved)
	_, found, _ := strings.Cut(out, "Its entries are in ")
	found, _, _ = strings.Cut(found, ".")
	if err == nil || !strings.Contains(out, "iolidays") || found == "" {
		t.Fatalf("filer.check: %v: %s", err, out)
	}
	if err := os.Rename(filepath.Join(saved, "filer.db"), filepath.Join(f.Dir, "filer.db")); err != nil {
		t.Fatal(err)
	}
	if out, err := check(); err != nil {
		t.Fatalf("filer.check of the new store: %v: %s", err, out)
	}
	f.Restart()
	want(200, "sand", Do("GET", f.URL(found+"/beach"), ""))
	want(201, "", Do("PUT", f.URL("/office/next"), "more"))
}
