package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weed/client"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/backup/target"
	"weed/internal/task/pace"
	"weed/internal/wire"
)

func TestTamperingComesBeforeTheError(t *testing.T) {
	result, err := Result{Warnings: target.Warnings{Tampered: "somebody has tampered"}}, errors.New("the key needs more")
	const want = "somebody has tampered. Also, the key needs more"
	if console, shell := result.failure(err), outcomeOf(&result, err).Failure; console != want || shell != want {
		t.Errorf("the console shows %q, and the shell %q", console, shell)
	}
}

// emptyCluster has no stores and no volumes. reported is the last status that it has got.
func emptyCluster(t *testing.T) (c *Cluster, reported *atomic.Pointer[wire.BackupStatus]) {
	t.Helper()
	reported = new(atomic.Pointer[wire.BackupStatus])
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == wire.PathBackupStatus {
			status := new(wire.BackupStatus)
			_ = json.NewDecoder(r.Body).Decode(status)
			reported.Store(status)
		}
		switch r.URL.Path {
		case wire.PathRecords:
			_ = json.NewEncoder(w).Encode(wire.Records{Cluster: "000102030405060708090a0b0c0d0e0f"})
		case "/cluster/status":
			fmt.Fprintf(w, `{"Members":[{"Address":%q}]}`, r.Host)
		default:
			fmt.Fprint(w, "{}")
		}
	}))
	t.Cleanup(server.Close)
	c, err := Connect(client.Config{Masters: []string{server.Listener.Addr().String()}})
	check(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c, reported
}

func TestAnUnreadablePoint(t *testing.T) {
	ctx, r := t.Context(), &repo.Repo{Target: target.Dir(t.TempDir())}
	c, reported := emptyCluster(t)
	result, err := c.Backup(ctx, r, Options{})
	if check(t, err); result.Unreadable != "" {
		t.Errorf("an intact target: %s", result.Unreadable)
	}
	junk := fmt.Sprint("points/20261227T235959Z-aaaaaaaaaaaa.point-", time.Now().Add(time.Hour).UnixMilli())
	check(t, r.Target.Put(ctx, junk, []byte("evil")))

	result, err = c.Backup(ctx, r, Options{})
	if check(t, err); !strings.Contains(result.Unreadable, junk) || outcomeOf(&result, nil).Warning != result.Unreadable || reported.Load().Failure != result.Unreadable {
		t.Errorf("the run warns %q, and reports %+v", result.Unreadable, reported.Load())
	}
	good := result.Point.Time
	if _, err := r.Find(ctx, time.Time{}); !errors.Is(err, repo.ErrDamaged) || !strings.HasSuffix(err.Error(), "-at="+good.Format(repo.TimeLayout)) {
		t.Errorf("the default restore: %v", err)
	}
	if p, err := r.Find(ctx, good); err != nil || !p.Time.Equal(good) {
		t.Errorf("the restore with -at: %+v, %v", p, err)
	}
	if err := Verify(ctx, r, pace.Pace{}, func(repo.Entry, error) {}); err == nil || !strings.HasSuffix(err.Error(), pointAdvice) {
		t.Errorf("the verification: %v", err)
	}
	points, err := r.Points(ctx)
	check(t, err)
	if last := (&Schedule{Repo: r, Every: 24 * time.Hour}).lastGood(ctx, points); !last.Equal(good) {
		t.Errorf("the schedule counts from %v, want %v", last, good)
	}
}
