//go:build integration

package testcluster_test

import (
	"errors"
	"io/fs"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weed/internal/test/pgtest"
	"weed/internal/test/testcluster"
)

// thaw unpacks what testdata/COMMIT/freeze.sh has stored with that release, for machines that are not started yet.
// Their clocks go on from the freeze, so the data is equally old in every run.
func thaw(t *testing.T, archive string, c *machines) (*frozenStore, *machines) {
	s := &frozenStore{T: t, dir: t.TempDir()}
	if out, err := exec.Command("tar", "-C", s.dir, "-xzf", "testdata/"+archive+".tar.gz").CombinedOutput(); err != nil {
		t.Fatal(err, string(out))
	}
	c.secret, s.gateway = filepath.Join(s.dir, "cluster.secret"), c.all[0].s3
	program := testcluster.WrongClock(t, time.Until(s.lastWrite().Add(time.Hour)))
	for i, m := range c.all {
		m.at.Program = program
		m.dir = filepath.Join(s.dir, "data"+string(rune('1'+i)))
	}
	return s, c
}

// lastWrite returns the time of the newest file in the archive.
func (s *frozenStore) lastWrite() (last time.Time) {
	err := filepath.Walk(s.dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().IsRegular() && info.ModTime().After(last) {
			last = info.ModTime()
		}
		return err
	})
	if err != nil {
		s.Fatal(err)
	}
	return last
}

func freeMachines(t *testing.T, n int) *machines {
	return newMachines(t, n, func() testcluster.Place { return testcluster.FreePlace(t) })
}

// TestDataOf030 reads what the release 0.3.0 has stored, raises the format, and goes on writing.
func TestDataOf030(t *testing.T) {
	t.Parallel()
	alone := func(name string, flags func(*frozenStore, *machines) []string) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, c := thaw(t, "0.3.0/"+strings.Replace(name, "backup", "cluster", 1), freeMachines(t, 1))
			c.alone(c.all[0], append(flags(s, c), "-secretFile="+c.secret)...)
			s.checkVault()
			s.checkUpgrade(c, name != "redis")
		})
	}
	alone("embedded", func(*frozenStore, *machines) []string { return nil })
	alone("redis", func(s *frozenStore, _ *machines) []string { return []string{"-filer.redis.server=" + s.loadRedis()} })
	alone("postgres", func(s *frozenStore, _ *machines) []string {
		server := pgtest.Start(s.T, "fsync=off")
		server.Query("postgres", s.file("postgres.sql"))
		return []string{"-filer.postgres=" + server.URL("postgres")}
	})
	alone("backup", func(s *frozenStore, c *machines) []string {
		c.all[0].dir = filepath.Join(s.dir, "restored")
		if run := testcluster.Start(s.T, "restore", "-from="+filepath.Join(s.dir, "backup"), "-dir="+c.all[0].dir, "-secretFile="+c.secret); run.Wait() != 0 {
			s.Fatal(run.Log())
		}
		return nil
	})
	t.Run("cluster", func(t *testing.T) {
		t.Parallel()
		s, c := thaw(t, "0.3.0/cluster", freeMachines(t, 3))
		for _, m := range c.all {
			c.alone(m, "-peers="+c.peers(), "-secretFile="+c.secret)
		}
		s.checkVault()
		c.awaitShell(c.all[0], "erasure.status -json -collection=cold", `"state":"coded"`)
		s.checkUpgrade(c, true)
	})
}

// awaitShell repeats a command until it succeeds, and prints a text.
func (c *machines) awaitShell(m *machine, command, text string) (printed string) {
	c.t.Helper()
	testcluster.WaitFor(c.t, command+" prints "+text, func() error {
		var code int
		if printed, code = c.shell(m, command); code != 0 || !strings.Contains(printed, text) {
			return errors.New(printed)
		}
		return nil
	})
	return printed
}

func (s *frozenStore) checkVault() {
	get := func(target string) testcluster.Answer { return s.await("first", http.MethodGet, "/vault"+target, "") }
	s.wantContent(get("/cold"), repeatedLine("cold", 1500000))
	s.want(get("/versions"), http.StatusOK, repeatedLine("new", 100), "X-Amz-Meta-Camera: new")
	s.want(get("/versions?acl"), http.StatusOK, "AuthenticatedUsers")
	ids := regexp.MustCompile(`<VersionId>([^<]+)`).FindAllStringSubmatch(string(get("?versions&prefix=versions").Body), -1)
	if len(ids) != 2 {
		s.Fatalf("versions: %q", ids)
	}
	s.wantContent(get("/versions?versionId="+ids[1][1]), repeatedLine("old", 70000))
	s.want(get("/versions?tagging&versionId="+ids[1][1]), http.StatusOK, "<Key>age</Key><Value>old</Value>")
	s.want(get("?versions&prefix=deleted"), http.StatusOK, "<DeleteMarker>", "<Version>")
	locked := get("/locked")
	s.want(locked, http.StatusOK, repeatedLine("locked", 9000), "Legal-Hold: ON", "Mode: COMPLIANCE", "Date: 2200-01-01")
	s.want(s.s3("first", http.MethodDelete, "/vault/locked?versionId="+locked.Header.Get("X-Amz-Version-Id"), ""), http.StatusForbidden)
	s.want(get("/sealed"), http.StatusOK, repeatedLine("sealed", 9000), "Encryption: AES256")
	s.want(get("/named"), http.StatusOK, repeatedLine("named", 100), "Key-Id: payroll")
	s.want(get("?lifecycle"), http.StatusOK, "<Prefix>tmp/</Prefix>")
	s.want(s.s3("alice", http.MethodGet, "/vault/sealed", ""), http.StatusOK)
	s.want(s.s3("alice", http.MethodPut, "/vault/new", "text"), http.StatusForbidden)
}

// checkUpgrade gives a row of the first format a new field, which it keeps only after store.upgrade.
func (s *frozenStore) checkUpgrade(c *machines, raises bool) {
	readsBack := func() bool {
		testcluster.WaitFor(s.T, "the hold is set", func() error {
			return s.s3("first", http.MethodPut, "/vault/named?legal-hold", "<LegalHold><Status>OFF</Status></LegalHold>").Want(http.StatusOK)
		})
		a := s.s3("first", http.MethodGet, "/vault/named", "")
		s.wantContent(a, repeatedLine("named", 100))
		return a.Header.Get("X-Amz-Object-Lock-Legal-Hold") == "OFF"
	}
	if readsBack() {
		s.Error("a new field was written before store.upgrade")
	}
	if raises {
		c.awaitShell(c.all[0], "store.upgrade -yes", "has format 4")
	} else if printed, code := c.shell(c.all[0], "store.upgrade -yes"); code == 0 || !strings.Contains(printed, "gets no new fields") {
		s.Errorf("exit code %d: %s", code, printed)
	} else if printed, code := c.shell(c.all[0], "site.key -all b"); code == 0 || !strings.Contains(printed, "can't have homes and mirrors: this kind of metadata store") {
		s.Errorf("exit code %d: %s", code, printed)
	}
	if got := readsBack(); got != raises {
		s.Errorf("after store.upgrade the hold reads back: %v", got)
	}
}
