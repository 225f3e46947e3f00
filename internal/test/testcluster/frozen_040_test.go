//go:build integration

package testcluster_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"testing"

	"weed/internal/test/pgtest"
	"weed/internal/test/testcluster"
)

// TestDataOf040 reads what the release 0.4.0 has stored, and goes on writing.
func TestDataOf040(t *testing.T) {
	t.Parallel()
	t.Run("embedded", func(t *testing.T) {
		t.Parallel()
		s, c := thaw(t, "0.4.0/embedded", freeMachines(t, 1))
		c.alone(c.all[0], "-secretFile="+c.secret)
		s.checkVault()
		s.checkUpgrade(c, true)
	})
	t.Run("postgres", func(t *testing.T) {
		t.Parallel()
		s, c := thaw(t, "0.4.0/postgres", freeMachines(t, 1))
		server := pgtest.Start(t, "fsync=off")
		server.Query("postgres", s.file("postgres.sql"))
		c.alone(c.all[0], "-secretFile="+c.secret, "-filer.postgres="+server.URL("postgres"))
		s.checkRaisedVault()
	})
	t.Run("disks", func(t *testing.T) {
		t.Parallel()
		s, c := thaw(t, "0.4.0/disks", newDiskMachines(t, 1).machines)
		m := c.all[0]
		c.alone(m, "-secretFile="+c.secret, "-dir="+t.TempDir(), "-disks="+m.dir+"/d{1...3}", "-disks.sameDevice")
		s.checkRaisedVault()
		c.awaitShell(m, "erasure.status -json -collection=cold", `"state":"coded"`)
		c.awaitShell(m, "store.list -json", `"copies":3`)
	})
	t.Run("backup", func(t *testing.T) {
		t.Parallel()
		s, c := thaw(t, "0.4.0/disks", freeMachines(t, 1))
		s.restoreIntoRunning(c)
		s.checkRaisedVault()
	})
	t.Run("mirror", func(t *testing.T) {
		t.Parallel()
		s, home := thaw(t, "0.4.0/mirror", freeMachines(t, 2))
		a, b := home.all[0], home.all[1]
		mirror := &machines{t: t, all: home.all[1:], secret: filepath.Join(s.dir, "mirror.secret")}
		home.alone(a, "-secretFile="+home.secret)
		mirror.alone(b, "-secretFile="+mirror.secret)
		s.checkRaisedVault()

		// The mirror has the users of its home, and gets the change that it has lacked.
		at := &frozenStore{T: t, dir: s.dir, gateway: b.s3}
		at.wantContent(at.await("alice", http.MethodGet, "/vault/sealed", ""), repeatedLine("sealed", 9000))
		at.want(at.s3("alice", http.MethodGet, "/vault/unsent", ""), http.StatusForbidden) // alice may not learn which keys are missing
		home.awaitShell(a, fmt.Sprintf("site.set -endpoint=http://%s b", b.s3), "")
		at.wantContent(at.await("alice", http.MethodGet, "/vault/unsent", ""), repeatedLine("unsent", 9000))
		home.awaitShell(a, "site.verify -deep b", "vault: equal")
		mirror.awaitShell(b, fmt.Sprintf("site.set -endpoint=http://%s a", a.s3), "")
		mirror.awaitShell(b, "site.promote vault", "home of vault now")
	})
}

// await repeats a request until it succeeds.
func (s *frozenStore) await(user, method, target, body string) (a testcluster.Answer) {
	s.Helper()
	testcluster.WaitFor(s.T, method+" "+target, func() error {
		a = s.s3(user, method, target, body)
		return a.Want(http.StatusOK)
	})
	return a
}

// restoreIntoRunning starts a new store, and restores the archive's backup into it.
func (s *frozenStore) restoreIntoRunning(c *machines, flags ...string) {
	s.Helper()
	m := c.all[0]
	m.dir = filepath.Join(s.dir, "restored")
	c.alone(m, append(flags, "-secretFile="+c.secret)...)
	c.wantFormat(m, 4)
	if run := testcluster.Start(s.T, "restore", "-from="+filepath.Join(s.dir, "backup"), "-master="+m.at.Addr, "-secretFile="+c.secret); run.Wait() != 0 {
		s.Fatal(run.Log())
	}
}

// checkRaisedVault is checkVault for a store that has had store.upgrade.
func (s *frozenStore) checkRaisedVault() {
	s.checkVault()
	s.want(s.await("first", http.MethodGet, "/vault/named", ""), http.StatusOK, "Legal-Hold: OFF")
	s.want(s.await("first", http.MethodGet, "/vault?website", ""), http.StatusOK, "<Suffix>start.html</Suffix>")
	s.await("first", http.MethodPut, "/vault/later", repeatedLine("later", 70_000))
	s.wantContent(s.await("first", http.MethodGet, "/vault/later", ""), repeatedLine("later", 70_000))
}
