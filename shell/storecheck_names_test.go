package shell

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"weed/client"
	"weed/client/filer"
)

// nameLost looks up so many damaged blobs at a filer that takes only some at once. The blobs with an even key have a file. One further file
// has lost a chunk that no volume has.
func nameLost(t *testing.T, blobs, atOnce, filerTakes int) (r *storeReport, text string) {
	t.Helper()
	r = &storeReport{}
	defer r.lostBlobs.close()
	defer r.lostLines.close()
	for key := 1; key <= blobs; key++ {
		r.lostBlobs.add(fmt.Sprintf("3,%08x01020304", key))
	}
	n := naming{report: r, bar: progressBar{io.Discard}, verify: func(unreadable string, hear func(*filer.VerifyEvent) error) (filer.VerifyResult, error) {
		fids := strings.Fields(unreadable)
		if len(fids) > filerTakes {
			return filer.VerifyResult{}, &client.StatusError{Status: http.StatusBadRequest}
		}
		for _, fid := range append(fids, "9,0201020304") {
			if withoutCookie(fid).Key%2 == 0 {
				_ = hear(&filer.VerifyEvent{Dangling: &filer.DanglingFile{Path: "/file " + fid, FID: fid}})
			}
		}
		return filer.VerifyResult{}, nil
	}}
	n.run(atOnce)
	var out strings.Builder
	_ = r.write(&out)
	return r, out.String()
}

func TestCheckNamesAllThatIsLost(t *testing.T) {
	for name, c := range map[string]struct{ blobs, filerTakes, files, unchecked int }{
		"no damage":      {0, 30_000, 1, 0},
		"several rounds": {70_000, 30_000, 35_001, 0},
		"an older filer": {70_000, maxNamedBlobs, maxNamedBlobs/2 + 1, 1},
	} {
		r, text := nameLost(t, c.blobs, 30_000, c.filerTakes)
		files, blobs := strings.Count(text, "Lost: /file"), strings.Count(text, "Lost: the blob")
		if files != c.files || int(r.LostCount) != files || blobs != c.blobs+1-files || len(r.Unchecked) != c.unchecked || len(r.lostLines.recent) > spoolBytes {
			t.Errorf("%s: %d files and %d blobs are named, %d are counted, and unchecked is %q", name, files, blobs, r.LostCount, r.Unchecked)
		}
	}
}

func TestCheckSaysThatItsListIsIncomplete(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	if _, text := nameLost(t, 70_000, 30_000, 30_000); !strings.Contains(text, "set TMPDIR") || !strings.Contains(text, "Lost: /file") {
		t.Errorf("%.300s", text)
	}
}
