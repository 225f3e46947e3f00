//go:build integration

package testcluster_test

import (
	"strings"
	"testing"

	"weed/internal/test/pgtest"
	"weed/internal/test/testcluster"
)

func TestCopyWithPostgres(t *testing.T) {
	t.Parallel()
	database := pgtest.Start(t)
	name := database.NewDatabase()
	originalURL, copiedURL := "-filer.postgres="+database.URL(name), "-filer.postgres="+database.URL("copied")
	p, original := oneMachine(t, originalURL)
	c := p.cluster
	staging := c.copyTo(freeMachines(t, 1))
	database.Await("SELECT count(*) = 0 FROM pg_stat_activity WHERE datname = '" + name + "'")
	database.Query("postgres", "CREATE DATABASE copied TEMPLATE "+name)
	c.restartAll()
	c.putObjects(original.s3, "/later")

	copied := staging.all[0]
	if out, code := weed(t, "detach", "-yes", "-dir="+copied.dir, originalURL); code != 1 || !strings.Contains(out, "still in use") {
		t.Errorf("detaching the original's database: exit code %d: %s", code, out)
	}
	id := detachCopy(t, "-dir="+copied.dir)
	staging.alone(copied, originalURL, "-secretFile="+c.secret, "-s3.config="+c.identities)
	staging.refused(copied, "the metadata belongs to the original")

	detachCopy(t, "-store="+id, copiedURL)
	copied.Restart(copiedURL)
	staging.wantObjects(copied.s3, "/photos")
	staging.emptyBucket(copied, "/photos")
	c.wantObjects(original.s3, "/photos")
	testcluster.WaitFor(t, "the original takes writes", func() error { return s3Do(original.s3, "PUT", "/photos/new", "text").Want(200) })
}
