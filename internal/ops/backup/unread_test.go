package backup

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"weed/internal/ops/backup/repo"
	"weed/internal/ops/backup/target"
	"weed/internal/task/pace"
)

// The volumes hold raw blobs, so no row shows the loss.
func TestBackupGoesOnWithoutUnreadableVolumes(t *testing.T) {
	ctx, to := t.Context(), &repo.Repo{Target: target.Dir(t.TempDir())}
	sound, broken := clusterOfDisks(t, func(*http.Request, int) {}), clusterOfDisks(t, func(*http.Request, int) {}, 1, 4)
	for _, volumes := range []int{testVolumes - 2, testVolumes} { // the second time, the target has both volumes
		waits := 0
		opts := Options{Keep: repo.Keep{"": 1}, Warn: func(string) { waits++ }, patience: time.Millisecond}
		result, err := broken.Backup(ctx, to, opts)
		p := result.Point
		if p == nil || !strings.Contains(fmt.Sprint(err), "could not read the volumes 1, 4") {
			t.Fatalf("the point is %v: %v", p, err)
		}
		if p.Complete || !p.HasLoss() || len(p.Volumes) != volumes || result.Thinned.Points != 0 || waits != 1 {
			t.Errorf("after %d waits, %d points are removed for %+v", waits, result.Thinned.Points, p)
		}
		if err := Verify(ctx, to, pace.Pace{}, func(repo.Entry, error) {}); !strings.Contains(fmt.Sprint(err), "incomplete") {
			t.Errorf("the verification: %v", err)
		}
		if err := (&Source{Repo: to, Point: p}).RestoreDir(ctx, t.TempDir(), nil); !IsLoss(err) {
			t.Errorf("the restore: %v", err)
		}
		if result, err = sound.Backup(ctx, to, opts); err != nil || !result.Point.Complete {
			t.Fatalf("when the volumes are back: %v", err)
		}
	}
}
