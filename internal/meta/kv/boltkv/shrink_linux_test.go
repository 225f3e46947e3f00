//go:build integration

package boltkv

import (
	"os"
	"path/filepath"
	"testing"

	"weed/internal/disk/reserve"
)

// Another program fills the disk before a step of the copy, or before a flush that the copy has to follow.
func TestDiskFillsDuringAShrink(t *testing.T) {
	for _, steps := range []int{0, 1} {
		dir := smallDisk(t, "32m")
		e := emptied(t, dir, config{})
		mustDrain(t, e)
		c, err := beginCopy(e.file(), e.cfg)
		for i := 0; i < steps && err == nil; i++ {
			_, err = c.step()
		}
		if err != nil {
			t.Fatal(err)
		}
		setRows(t, e, 0, 200, "b")
		want, _ := contentOf(t, e)
		filler := filepath.Join(dir, "filler")
		if err := os.WriteFile(filler, make([]byte, 32<<20), 0o600); !reserve.IsNoSpace(err) {
			t.Fatalf("the disk is not full: %v", err)
		}
		mustDrain(t, e) // the old file has free pages
		if _, err := c.step(); !reserve.IsNoSpace(err) {
			t.Errorf("the copy goes on: %v", err)
		}
		if err := e.do(func() error { return (&shrinker{Engine: e}).swap(c) }); steps > 0 && !reserve.IsNoSpace(err) || err == nil {
			t.Fatalf("an incomplete copy: %v", err)
		}
		if err := c.discard(); err != nil {
			t.Error(err)
		}
		wantRows(t, e, want, "on the full disk")
		if err := os.Remove(filler); err != nil {
			t.Fatal(err)
		}
		if err := (&shrinker{Engine: e}).shrink(); err != nil {
			t.Error(err)
		}
		wantRows(t, e, want, "after the second try")
	}
}
