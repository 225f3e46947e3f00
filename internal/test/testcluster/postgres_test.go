//go:build integration

package testcluster_test

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weed/internal/test/pgtest"
	"weed/internal/test/testcluster"
)

// TestObjectsOnPostgres kills two gateways and their database in turns, and promotes a synchronous standby. In every other run one
// gateway reaches the primary through pgbouncer, and there is no failover.
func TestObjectsOnPostgres(t *testing.T) {
	rounds(t, func(t *testing.T, seed uint64) {
		primary, pooled := pgtest.Start(t), seed%2 == 1
		standby := primary.Standby(true)
		url := pgtest.URL(primary.Addr()+","+standby.Addr(), "postgres")
		urls := []string{url, url}
		if pooled {
			urls[1] = pgtest.URL(primary.Pooler(), "postgres")
		}
		c := testcluster.New(t)
		m, v := c.StartMaster(), c.StartVolume("-max=20")
		c.WaitWritable()
		flags := []string{"-maxMB=1", "-claimTime=" + objectClaims.String()}
		var gateways []*testcluster.Server
		w := objectWork{t: t, seed: seed}
		for _, url := range urls {
			g := c.StartGateway(append(flags, "-postgres="+url, "-config="+s3Config(t))...)
			gateways, w.addrs = append(gateways, g), append(w.addrs, g.Addr)
		}
		w.underFaults(func(round int) {
			switch {
			case round < 2:
				gateways[round].Kill()
				gateways[round].Restart()
			case round == 2 || round == 3 && pooled:
				primary.Kill()
				wantAnswer(t, s3Do(w.addrs[0], http.MethodGet, objectBucket+"/any", ""), http.StatusServiceUnavailable, "try again")
				primary.Restart()
			case round == 3:
				primary.Kill()
				standby.Promote()
			}
		})
		w.audit(m, v, c.StartFiler(append(flags, "-postgres="+url, "-s3.config="+s3Config(t))...))
		shown := string(testcluster.Do(http.MethodGet, m.URL("/ui/"), "").Body) + m.Log() + gateways[0].Log() + gateways[1].Log()
		if strings.Contains(shown, pgtest.Password) {
			t.Errorf("the password is shown:\n%s", shown)
		}
	})
}

// TestBackupOfPostgres backs a store up while clients write through two gateways. The point must be one moment of the run, both in
// another database and in the embedded store.
func TestBackupOfPostgres(t *testing.T) {
	t.Parallel()
	db := pgtest.Start(t, "fsync=off")
	page, m := oneMachine(t, "-filer.postgres="+db.URL("postgres"))
	second := testcluster.FreeAddr(t)
	testcluster.Start(t, "s3", "-port="+portIn(second), "-master="+m.at.Addr, "-postgres="+pgtest.URL(db.Pooler(), "postgres"),
		"-secretFile="+page.cluster.secret, "-config="+page.cluster.identities)
	fillRows(t, m.s3, "/photos", 300)
	page.cluster.wantObjects(second, "/photos")
	if metrics := string(testcluster.Do(http.MethodGet, "http://"+second+"/metrics", "", s3Login).Body); !regexp.MustCompile(
		`\nweed_postgres_round_trips_total [1-9]`).MatchString(metrics) {
		t.Errorf("no round trips in:\n%s", metrics)
	}

	var stop atomic.Bool
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop.Store(true)
	writers := []*sequentialWriter{{name: "a"}, {name: "b"}, {name: "c"}}
	for _, w := range writers {
		clients.Go(func() { w.run(t, []string{m.s3, second}, &stop) })
	}
	testcluster.WaitFor(t, "the writers have begun", func() error {
		var err error
		for _, w := range writers {
			target, _, _ := w.step(1)
			err = cmp.Or(err, s3Do(m.s3, http.MethodGet, target, "").Want(http.StatusOK))
		}
		return err
	})
	began := time.Now()
	page.want(0, "is saved", backUpAll, "-server="+m.at.Addr, "-rate=1MB") // long enough for chunks to be deleted meanwhile
	ended := time.Now()
	stop.Store(true)
	clients.Wait()

	twin := page.twin(1)
	twin.alone(twin.all[0], "-filer.postgres="+db.URL(db.NewDatabase()), "-secretFile="+twin.secret, "-s3.config="+twin.identities)
	testcluster.WaitFor(t, "the empty cluster is ready", func() error {
		return cmp.Or(s3Do(twin.all[0].s3, http.MethodGet, "/", "").Want(http.StatusOK),
			testcluster.Do(http.MethodGet, "http://"+twin.all[0].volume+"/readyz", "").Want(http.StatusOK))
	})
	page.want(0, "is restored", "weed restore -from=/mnt/backup -master", "-server="+twin.all[0].at.Addr)
	embedded, _ := page.restore()
	for i, c := range []*machines{twin, embedded} {
		restored, from, to := c.all[0], began, ended
		c.wantObjects(restored.s3, "/photos")
		for _, w := range writers {
			first, last := w.window(t, restored.s3)
			from, to = slices.MaxFunc([]time.Time{from, first}, time.Time.Compare), slices.MinFunc([]time.Time{to, last}, time.Time.Compare)
		}
		if from.After(to) {
			t.Errorf("restore %d is no moment of the run: it is after %v, and before %v", i, from, to)
		}
		c.putObjects(restored.s3, fmt.Sprint("/after", i))
		if out, _ := c.shell(restored, "fs.verify -json -grace=0s"); !strings.Contains(out, `"dangling":0`) {
			t.Errorf("restore %d lacks chunks: %s", i, out)
		}
	}
}
