//go:build integration

package testcluster_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

func TestPeersHandTheirMetadataOver(t *testing.T) {
	t.Parallel()
	c := freeMachines(t, 3)
	var ids []string
	// Two stores use the same addresses, one after the other.
	for _, bucket := range []string{"/first", "/second"} {
		for _, m := range c.all {
			c.join(m)
		}
		c.awaitWell()
		c.putObjects(c.all[0].s3, bucket)
		ids = append(ids, storeOf(t, c.all[0].dir))
		for _, m := range c.all {
			m.Term()
			diskMachines{c}.must(os.Rename(m.dir, m.dir+ids[len(ids)-1]))
		}
	}
	start := func(m *machine, store, accepted string) {
		m.Restart("-dir="+m.dir+store, "-filer.dir="+filepath.Join(m.dir+ids[0], "filer"), "-acceptStore="+accepted)
	}

	// All machines start with the flag, and give the first store's metadata to the second store.
	for _, m := range c.all {
		start(m, ids[1], ids[1])
	}
	for _, m := range c.all {
		diskMachines{c}.awaitShell(m, "store.list", m.filerAt)
		waitForText(t, &testcluster.Server{Addr: m.s3}, "/readyz", "{}")
	}
	for _, m := range c.all {
		m.Term()
	}

	// One machine gives it back, and then the others restart.
	start(c.all[0], ids[0], ids[0])
	for _, m := range c.all[1:] {
		start(m, ids[0], "")
	}
	c.wantObjects(c.all[0].s3, "/first")
	testcluster.WaitFor(t, "the log says that the server is ready, after the handover", func() error {
		if log := c.all[0].Log(); strings.LastIndex(log, "weed is ready") < strings.LastIndex(log, "another store from now on") {
			return errors.New("it does not")
		}
		return nil
	})
	for _, m := range c.all[1:] {
		m.Term()
		m.Restart()
		c.wantObjects(m.s3, "/first")
	}
}

func TestNewDisksTakeAStoreOver(t *testing.T) {
	t.Parallel()
	const id = "1111111111111111"
	c := newDiskMachines(t, 1)
	m := c.all[0]
	c.start(m, 3, "-secretFile="+c.secret)
	c.awaitShell(m, "store.list", m.filerAt)
	m.Term()
	m.Restart("-acceptStore=" + id)
	c.putObjects(m.s3, "/later")
	m.Term()
	m.Restart("-acceptStore=")
	c.wantObjects(m.s3, "/later")
	if now := storeOf(t, m.disk(1)); now != id {
		t.Errorf("the disk belongs to %s, want %s", now, id)
	}
}
