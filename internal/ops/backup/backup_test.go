package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weed/client"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/backup/target"
	"weed/internal/task/pace"
	"weed/internal/wire"
)

// The compressor creates a channel at its first use. That must not be within a bubble of synctest, whichever tests are chosen.
func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "backup-")
	if err == nil {
		_, err = (&repo.Repo{Target: target.Dir(dir)}).Begin(context.Background(), "000102030405060708090a0b0c0d0e0f", false)
	}
	if err := errors.Join(err, os.RemoveAll(dir)); err != nil {
		panic(err)
	}
	m.Run()
}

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
	return emptyClusterAt(t, wire.TrustedTime{})
}

func emptyClusterAt(t *testing.T, trusted wire.TrustedTime) (c *Cluster, reported *atomic.Pointer[wire.BackupStatus]) {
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
			_ = json.NewEncoder(w).Encode(wire.Records{Cluster: "000102030405060708090a0b0c0d0e0f", Clock: trusted})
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
	good := result.Point.Time
	if _, err := r.Find(ctx, time.Time{}); !errors.Is(err, repo.ErrDamaged) || !strings.HasSuffix(err.Error(), "-at="+good.Format(repo.TimeLayout)) {
		t.Errorf("the default restore: %v", err)
	}

	result, err = c.Backup(ctx, r, Options{})
	if check(t, err); !strings.Contains(result.Unreadable, junk) || outcomeOf(&result, nil).Warning != result.Unreadable || reported.Load().Failure != result.Unreadable {
		t.Errorf("the run warns %q, and reports %+v", result.Unreadable, reported.Load())
	}
	good = result.Point.Time
	if p, err := r.Find(ctx, good); err != nil || !p.Time.Equal(good) {
		t.Errorf("the restore with -at: %+v, %v", p, err)
	}
	if err := Verify(ctx, r, pace.Pace{}, func(repo.Entry, error) {}); err == nil || !strings.HasSuffix(err.Error(), pointAdvice) {
		t.Errorf("the verification: %v", err)
	}
	points, err := r.Points(ctx)
	check(t, err)
	if last, _ := (&Schedule{Repo: r, Every: 24 * time.Hour}).lastRun(ctx, points); !last.Equal(good) {
		t.Errorf("the schedule counts from %v, want %v", last, good)
	}
}

func TestOneBackupRanAhead(t *testing.T) {
	dir := t.TempDir()
	ctx, r, ahead := t.Context(), &repo.Repo{Target: target.Dir(dir)}, time.Now().AddDate(10, 0, 0)
	c, reported := emptyCluster(t)
	first, err := c.Backup(ctx, r, Options{})
	check(t, err)
	// The wrong clock leaves a point, and the draft of a run whose process id is in use again.
	for _, publishes := range []bool{true, false} {
		run, err := r.Begin(ctx, first.Point.Masters.Cluster, false)
		check(t, err)
		if run.Draft.Time = ahead; publishes {
			check(t, run.Publish(ctx))
		}
		check(t, os.Chtimes(filepath.Join(dir, run.DraftName()), ahead, ahead.Add(time.Minute)))
	}
	if _, err := r.Find(ctx, time.Time{}); err == nil || !strings.Contains(err.Error(), "-at="+first.Point.Time.Format(repo.TimeLayout)) {
		t.Errorf("a restore while the order is not known: %v", err)
	}

	s := &Schedule{Cluster: c, Repo: r, Every: time.Nanosecond, Options: Options{Keep: repo.Keep{"": 2}}, Log: slog.New(slog.DiscardHandler)}
	if wait := max(s.step(ctx), s.restAfter(ahead)); wait > s.Every {
		t.Errorf("the schedule waits for %v", wait)
	}
	latest, err := r.Find(ctx, time.Time{})
	if check(t, err); latest.Time.After(time.Now()) || reported.Load().Time != latest.Time.Unix() {
		t.Errorf("a restore takes the point of %v, and the masters hear %+v", latest.Time, reported.Load())
	}
	if p, err := r.Find(ctx, ahead.Truncate(time.Millisecond)); err != nil || p.Time.UnixMilli() != ahead.UnixMilli() {
		t.Errorf("the misdated point by its time: %+v, %v", p, err)
	}
	if p, err := r.Find(ctx, ahead.Add(time.Hour)); err != nil || !p.Time.Equal(latest.Time) {
		t.Errorf("a restore to a time after the wrong date: %+v, %v", p, err)
	}
	_, err = r.Thin(ctx, repo.Keep{"": 1}, time.Now())
	check(t, err)
	if files, _ := os.ReadDir(filepath.Join(dir, "points")); len(files) != 1 {
		t.Errorf("the target has %v, want only the latest point", files)
	}
}

func TestABackupOf1970IsTheLatest(t *testing.T) {
	r := &repo.Repo{Target: target.Dir(t.TempDir())}
	c, _ := emptyCluster(t)
	first, err := c.Backup(t.Context(), r, Options{})
	check(t, err)
	synctest.Test(t, func(t *testing.T) { // its clock shows the year 2000
		run, err := r.Begin(t.Context(), first.Point.Masters.Cluster, false)
		check(t, err)
		run.Draft.Time = time.Unix(100, 0)
		check(t, run.Publish(t.Context()))
	})
	if p, err := r.Find(t.Context(), time.Time{}); err != nil || p.Time.Unix() != 100 {
		t.Errorf("a restore takes %+v, %v", p, err)
	}
}

func TestBackupsWhileTheClockIsInDoubt(t *testing.T) {
	for _, years := range []int{-10, 10} {
		r, trusted := &repo.Repo{Target: target.Dir(t.TempDir())}, time.Now().AddDate(years, 0, 0).UnixMilli()
		c, _ := emptyClusterAt(t, wire.TrustedTime{Time: trusted, Since: 1})
		for range 2 {
			earliest := max(trusted, time.Now().UnixMilli())
			result, err := c.Backup(t.Context(), r, Options{Keep: repo.Keep{"": 1}})
			if check(t, err); result.Point.Time.UnixMilli() < earliest || years < 0 && result.Thinned.Points > 0 {
				t.Errorf("the trusted time is %+d years away: a point of %v, %+v", years, result.Point.Time, result.Thinned)
			}
		}
	}
}
