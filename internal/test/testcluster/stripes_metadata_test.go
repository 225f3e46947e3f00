//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"weed/client"
	"weed/internal/test/pgtest"
	"weed/internal/test/redistest"
	"weed/internal/test/testcluster"
)

// TestStripesMoveThroughPostgres migrates rows with stripes, writes and deletes stripes in each store, and ends in Redis without any.
func TestStripesMoveThroughPostgres(t *testing.T) {
	t.Parallel()
	s, dir := startCheckedStore(t), t.TempDir()
	postgres, redis := pgtest.Start(t, "fsync=off").URL("postgres"), redistest.Start(t).Addr()
	filer := s.filer.Process
	start := func(program []string, store string) {
		filer = testcluster.StartAt(t, testcluster.Place{Wrap: program}, "filer", "-ip=127.0.0.1", "-port="+portIn(s.m.filerAt), "-master="+s.m.at.Addr,
			"-secretFile="+s.secret, "-s3", "-s3.port="+portIn(s.m.s3), "-s3.config="+s.identities, store)
	}
	filer.Term()
	migrateStore(t, 1, "has stripes", "-from="+s.filer.Dir, "-to=redis://"+redis)
	migrateStore(t, 0, "The metadata has moved", "-from="+s.filer.Dir, "-to="+postgres)
	start(released(t, "0.6.0"), "-postgres="+postgres)
	(&machine{Process: filer}).awaitLog(t, "the tables have version 3")
	filer.Kill()

	start(nil, "-postgres="+postgres)
	s.wantStriped("first")
	s.putStriped("second")
	s.deleteStriped("first")
	s.awaitShell(s.m, "check -deep", "OK: every byte")
	migrateStore(t, 0, "The metadata has moved", "-from="+postgres, "-to="+dir) // with the reservations of a running gateway
	filer.Kill()

	start(nil, "-dir="+dir)
	s.wantStriped("second")
	s.deleteStriped("second")
	filer.Term()
	migrateStore(t, 0, "The metadata has moved", "-from="+dir, "-to=redis://"+redis)
	start(nil, "-redis.server="+redis)
	s.putCopied("third")
}

// deleteStriped deletes an object, and waits until no column has its fragment.
func (s *stripedStore) deleteStriped(key string) {
	s.t.Helper()
	fragments := s.rows()[key]
	s.await(http.MethodDelete, "/"+key, "")
	for _, c := range fragments {
		testcluster.WaitFor(s.t, fmt.Sprint(c.FID, " is deleted"), func() error {
			if _, err := s.readFragment(c); !errors.Is(err, client.ErrNotFound) {
				return fmt.Errorf("its read gives %v", err)
			}
			return nil
		})
	}
}

// TestImportsAndMirrorsWriteStripes imports a bucket into another store, and mirrors a second bucket to that store.
func TestImportsAndMirrorsWriteStripes(t *testing.T) {
	t.Parallel()
	from, to, key := startCheckedStore(t), startCheckedStore(t), filepath.Join(t.TempDir(), "key")
	for _, name := range []string{"imported", "mirrored"} {
		for _, put := range [][2]string{{"/" + name, ""}, {"/" + name + "/" + name, noiseFor(name, stripeBytes)}} {
			testcluster.WaitFor(t, "PUT "+put[0], func() error { return s3Do(from.m.s3, http.MethodPut, put[0], put[1]).Want(http.StatusOK) })
		}
	}
	from.must(os.WriteFile(key+".json", fmt.Appendf(nil, `{"accessKey":%q,"secretKey":%q}`, s3Key.AccessKey, s3Key.Secret), 0o600))
	run := testcluster.Start(t, "import", "-from=http://"+from.m.s3, "-credentials="+key+".json", "-bucket=imported", "-finish",
		"-master="+to.m.at.Addr, "-secretFile="+to.secret)
	if run.Wait() != 0 {
		t.Fatal(run.Log())
	}
	to.awaitShell(to.m, fmt.Sprintf("site.key -buckets=mirrored -endpoint=http://%s -o=%s a", from.m.s3, key), "Issued")
	from.awaitShell(from.m, fmt.Sprintf("site.add -endpoint=http://%s -credentials=%s b", to.m.s3, key), "Linked")
	from.awaitShell(from.m, "site.mirror -to=b mirrored", "is mirrored")
	from.awaitShell(from.m, "site.status", "following")
	from.awaitShell(from.m, "site.verify -deep", " 0 on their way")
	rows := to.rows()
	for _, name := range []string{"imported", "mirrored"} {
		if a := s3Do(to.m.s3, http.MethodGet, "/"+name+"/"+name, ""); string(a.Body) != noiseFor(name, stripeBytes) || !isStriped(rows[name]) {
			t.Errorf("%s has status %d, %d bytes and %+v", name, a.Status, len(a.Body), rows[name])
		}
	}
}
