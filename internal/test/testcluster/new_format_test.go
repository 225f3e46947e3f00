//go:build integration

package testcluster_test

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/client/filer"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/test/pgtest"
	"weed/internal/test/redistest"
	"weed/internal/test/testcluster"
)

const someWebsite = "<WebsiteConfiguration><IndexDocument><Suffix>index.html</Suffix></IndexDocument></WebsiteConfiguration>"

// wantFormat checks the first response that the filer of a machine gives about its store's format.
func (c *machines) wantFormat(m *machine, want uint32) {
	c.t.Helper()
	s, err := secret.Read(c.secret)
	if err != nil {
		c.t.Fatal(err)
	}
	f, err := filer.New(filer.Config{Address: m.filerAt, Trust: trust.New(s, trust.Required)})
	if err != nil {
		c.t.Fatal(err)
	}
	defer f.Close()
	var got filer.StoreFormat
	testcluster.WaitFor(c.t, "the filer names its format", func() (err error) {
		got, err = f.StoreFormat(context.Background())
		return err
	})
	if got.Format != want {
		c.t.Errorf("the store has format %d, want %d", got.Format, want)
	}
}

// publish creates a bucket, and makes it a website with the first try.
func publish(t *testing.T, gateway string) {
	t.Helper()
	testcluster.WaitFor(t, "the bucket is created", func() error { return s3Do(gateway, http.MethodPut, "/blog", "").Want(http.StatusOK) })
	wantAnswer(t, s3Do(gateway, http.MethodPut, "/blog?website", someWebsite), http.StatusOK, "")
}

func TestNewStoreHasAllFeatures(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) (gateway string){
		"peers": func(t *testing.T) string {
			c := freeMachines(t, 3)
			for _, m := range c.all {
				c.join(m)
			}
			return c.all[2].s3
		},
		"disks": func(t *testing.T) string {
			c := newDiskMachines(t, 1)
			c.start(c.all[0], 3)
			return c.all[0].s3
		},
		"separate gateway on PostgreSQL": func(t *testing.T) string {
			c, database := freeMachines(t, 1), pgtest.Start(t, "fsync=off")
			m := c.all[0]
			c.alone(m, "-secretFile="+c.secret, "-filer=false", "-s3=false")
			testcluster.Start(t, "s3", "-master="+m.at.Addr, "-port="+portIn(m.s3), "-postgres="+database.URL("postgres"), "-config="+c.identities, "-secretFile="+c.secret)
			return m.s3
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			publish(t, start(t))
		})
	}
}

func TestNewStoreMovesToRedisUnlessItUsesANewerFeature(t *testing.T) {
	t.Parallel()
	c, redis := freeMachines(t, 1), redistest.Start(t).Addr()
	m, flags := c.all[0], []string{"-secretFile=" + c.secret, "-s3.config=" + c.identities}
	migrate := func() (string, int) {
		m.Term()
		run := testcluster.Start(t, "filer.migrate", "-from="+filepath.Join(m.dir, "filer"), "-to=redis://"+redis)
		code := run.Wait()
		return run.Log(), code
	}
	c.alone(m, flags...)
	publish(t, m.s3)
	c.putObjects(m.s3, "/photos")
	if printed, code := migrate(); code == 0 || !strings.Contains(printed, "the bucket blog has a website") {
		t.Fatalf("with a website: exit code %d: %s", code, printed)
	}
	c.alone(m, flags...)
	testcluster.WaitFor(t, "the website is removed", func() error { return s3Do(m.s3, http.MethodDelete, "/blog?website", "").Want(http.StatusNoContent) })
	if printed, code := migrate(); code != 0 {
		t.Fatal(printed)
	}
	c.alone(m, append(flags, "-filer.redis.server="+redis)...)
	c.wantObjects(m.s3, "/photos")
	c.wantFormat(m, 1)
}

func TestRestoreIntoANewStoreKeepsTheFirstFormat(t *testing.T) {
	t.Parallel()
	s, c := thaw(t, "0.3.0/cluster", freeMachines(t, 1))
	s.restoreIntoRunning(c)
	s.checkVault()
	s.checkUpgrade(c, true)
}

// A store that takes the place of a lost store is not new. It gets the format of the metadata that is loaded into it.
func TestSuccessorOfALostStoreGetsTheSavedFormat(t *testing.T) {
	t.Parallel()
	c := freeMachines(t, 1)
	m, flags := c.all[0], []string{"-secretFile=" + c.secret, "-s3.config=" + c.identities}
	saved := filepath.Join(t.TempDir(), "saved")
	c.alone(m, flags...)
	publish(t, m.s3)
	c.awaitShell(m, "fs.meta.save -o="+saved+" /", "")
	c.awaitShell(m, "store.list", "known")
	m.Term()
	if err := os.RemoveAll(filepath.Join(m.dir, "filer")); err != nil {
		t.Fatal(err)
	}
	c.alone(m, append(flags, "-filer.acceptEmptyStore")...)
	m.awaitLog(t, "takes the place of another store")
	c.wantFormat(m, 1)
	c.awaitShell(m, "fs.meta.load -yes "+saved, "loaded")
	c.wantFormat(m, 4)
	wantAnswer(t, s3Do(m.s3, http.MethodGet, "/blog?website", ""), http.StatusOK, "")
}

func TestConsoleOffersTheUpgradeOfAnOlderStore(t *testing.T) {
	t.Parallel()
	s, c := thaw(t, "0.4.0/embedded", freeMachines(t, 1))
	m := c.all[0]
	c.alone(m, "-secretFile="+c.secret)
	key, password, _ := strings.Cut(strings.TrimSpace(s.file("keys/first")), ":")
	testcluster.UpgradeInConsole(t, &testcluster.Server{Process: m.Process, Addr: m.at.Addr}, key, password)
	c.wantFormat(m, 4)
}
