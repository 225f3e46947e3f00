//go:build integration

package testcluster_test

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/client"
	"weed/filer/codec"
	"weed/internal/test/testcluster"
)

func (s *stripedStore) awaitDeleted(fragments []codec.Chunk) {
	s.t.Helper()
	for _, c := range fragments {
		testcluster.WaitFor(s.t, c.FID.String()+" is deleted", func() error {
			if _, err := s.readFragment(c); !errors.Is(err, client.ErrNotFound) {
				return fmt.Errorf("a read: %v", err)
			}
			return nil
		})
	}
}

// startSeparateServers starts an empty store for stripes of 2+1, and returns its master too. secretFile belongs to another store, or "".
func startSeparateServers(t *testing.T, volumeServers int, secretFile string) (*checkedStore, *testcluster.Server) {
	s, c := &checkedStore{stripedStore: newStripedStore(t, 1, 0)}, testcluster.New(t)
	s.secret = cmp.Or(secretFile, s.secret)
	secret := "-secretFile=" + s.secret
	master := c.StartMasterAt(s.m.at, secret, "-defaultReplication=001", "-erasure=2+1", "-repairDelay=2s")
	for range volumeServers {
		s.servers = append(s.servers, c.StartVolume(secret, "-max=40"))
	}
	s.filer = c.StartFilerAt(testcluster.Place{Addr: s.m.filerAt, Wrap: s.m.at.Wrap}, secret, "-s3", "-s3.port="+portIn(s.m.s3), "-s3.config="+s.identities)
	return s, master
}

func TestStripesOutliveTheirRecords(t *testing.T) {
	t.Parallel()
	s, master := startSeparateServers(t, 3, "")
	secret := "-secretFile=" + s.secret
	s.open()

	// Older metadata knows neither that one stripe was deleted, nor that another was written.
	deleted, older := s.putStriped("deleted"), filepath.Join(t.TempDir(), "older")
	s.filer.Term()
	s.must(os.CopyFS(older, os.DirFS(s.filer.Dir)))
	s.filer.Restart()
	unknown := s.putStriped("unknown")
	s.await(http.MethodDelete, "/deleted", "")
	s.awaitDeleted(deleted)
	holder, _ := s.holder(unknown[2])
	s.filer.Term()
	s.must(errors.Join(os.RemoveAll(s.filer.Dir), os.Rename(older, s.filer.Dir)))

	// The tools for one volume leave a column a column.
	id := fmt.Sprint("-volumeId=", unknown[2].FID.Volume)
	if run := testcluster.Start(t, "backup", id, "-dir="+t.TempDir(), "-master="+master.Addr, secret); run.Wait() != 1 || !strings.Contains(run.Log(), "backup -all") {
		t.Errorf("the backup of one column: %s", run.Log())
	}
	s.awaitShell(s.m, fmt.Sprint("volume.fsck ", unknown[2].FID.Volume))
	s.awaitShell(s.m, fmt.Sprintf("volume.export %d -o %s/column.tar", unknown[2].FID.Volume, t.TempDir()), "pieces or parity")
	holder.Term()
	must(t, "fix", id, "-dir="+holder.Dir)
	must(t, "compact", id, "-dir="+holder.Dir)
	if run := testcluster.Start(t, "export", id, "-dir="+holder.Dir); run.Wait() != 0 || !strings.Contains(run.Log(), "pieces or parity") {
		t.Errorf("the export of a column: %s", run.Log())
	}
	holder.Restart()

	master.Kill()
	s.must(os.RemoveAll(master.Dir))
	master.Restart()
	s.filer.Restart()
	s.wantStriped("first")
	s.awaitFailure("fs.verify -grace=0s", "/bkt/deleted", "3 leaked chunks")
	s.await(http.MethodDelete, "/deleted", "")
	s.awaitShell(s.m, "fs.verify -fix -yes -grace=0s")
	s.awaitDeleted(unknown)
	s.awaitRepair()

	master.Kill()
	must(t, "master.recover", "-yes", "-mdir="+master.Dir)
	master.Restart()
	s.awaitRepair()
	holder, _ = s.holder(s.rows()["first"][0])
	holder.Kill()
	s.wantStriped("first") // from its parity
}
