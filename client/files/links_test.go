package files

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/test/testfiles"
)

func TestUploadSkipsNoLinkSilently(t *testing.T) {
	_, c := newStore(t)
	top := t.TempDir()
	testfiles.Write(t, filepath.Join(top, "outside", "private.jpg"), []byte("private"))
	testfiles.Write(t, filepath.Join(top, "tree", "file.jpg"), []byte("content"))
	for link, target := range map[string]string{
		"entry":            "tree",
		"tree/inner.jpg":   "file.jpg",
		"tree/inner.txt":   "file.jpg",
		"tree/outer.jpg":   "../outside/private.jpg",
		"tree/missing.jpg": "nothing",
		"tree/subtree":     "../outside",
	} {
		if err := os.Symlink(target, filepath.Join(top, link)); err != nil {
			t.Fatal(err)
		}
	}
	for _, dir := range []string{"tree", "entry"} {
		results, err := Upload(bg, c, UploadConfig{Dir: filepath.Join(top, dir), Include: "*.jpg"})
		var got []string
		for _, r := range results {
			if r.FID == "" && r.Error != "" {
				r.FileName += ":failed"
			}
			got = append(got, r.FileName)
		}
		const want = "file.jpg inner.jpg missing.jpg:failed outer.jpg:failed subtree:failed"
		if strings.Join(got, " ") != want || !errors.Is(err, ErrFailed) {
			t.Errorf("%s: %v, %v; want %s", dir, got, err, want)
		}
	}
}
