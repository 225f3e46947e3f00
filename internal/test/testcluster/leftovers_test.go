//go:build integration

package testcluster_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"weed/client"
	"weed/internal/test/testcluster"
)

// startOthers starts more volume servers for a master.
func (s *checkedStore) startOthers(master *testcluster.Server, n int) (all []*testcluster.Server) {
	c := testcluster.New(s.t)
	c.Masters = []*testcluster.Server{master}
	for range n {
		all = append(all, c.StartVolume("-secretFile="+s.secret, "-max=40"))
	}
	return all
}

func awaitRemoval(t *testing.T, file string) {
	t.Helper()
	testcluster.WaitFor(t, file+" is deleted", func() error {
		if _, err := os.Stat(file); !os.IsNotExist(err) {
			return fmt.Errorf("it is there: %v", err)
		}
		return nil
	})
}

// The master is set back while the holders of a set are down, and gives the ids of its columns to new volumes.
func TestSetOutlivesTheReuseOfItsIDs(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		volumes int
		givenUp bool
	}{"the right master returns": {2, false}, "it seems dissolved": {2, true}, "all its ids are taken": {3, true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, master := startSeparateServers(t, 3, "")
			s.awaitShell(s.m, "volume.grow -count=3") // for the copies that a gateway writes before its first set
			setBack := s.saveState(master)
			s.open()
			var columns []string
			for _, fragment := range s.rows()["first"] {
				_, file := s.holder(fragment)
				columns = append(columns, file)
			}
			s.filer.Term()
			setForward := s.saveState(master)
			master.Kill() // first, so that the other volumes keep their epochs
			for _, server := range s.servers {
				server.Kill()
			}
			setBack()
			others := s.startOthers(master, 2)
			s.awaitShell(s.m, fmt.Sprint("volume.grow -count=", c.volumes))
			for _, server := range append(s.servers, s.filer) {
				server.Restart()
			}
			s.awaitFailure("status", "do not explain", "giveup")
			s.awaitFailure("disk.giveup", "/bkt/first", "may be the only data")
			for _, file := range columns {
				_, err := os.Stat(file)
				s.must(err)
			}

			if c.givenUp {
				s.awaitShell(s.m, "disk.giveup -yes", "delete the leftovers")
				for _, file := range columns {
					awaitRemoval(t, file)
				}
				return
			}
			for _, server := range others {
				server.Term()
			}
			setForward()
			s.wantStriped("first")
		})
	}
}

func TestUnrelatedOrphanIsNotOverwritten(t *testing.T) {
	t.Parallel()
	s, master := startSeparateServers(t, 1, "")
	trust, err := client.ReadSecret(s.secret)
	s.must(err)
	c, err := client.New(client.Config{Masters: []string{master.Addr}, Trust: trust})
	s.must(err)
	t.Cleanup(func() { _ = c.Close() })
	write := func(server *testcluster.Server, text string) {
		s.awaitShell(s.m, "volume.grow -count=1 -replication=000")
		testcluster.WaitFor(t, "a blob is written", func() error {
			_, err := c.UploadTo(t.Context(), server.Addr, "1,01637037d6", &client.Blob{Data: []byte(text)})
			return err
		})
	}
	s.awaitShell(s.m, "server.list", s.servers[0].Addr)
	old, setBack := s.servers[0], s.saveState(master)
	write(old, "old")
	old.Term()
	setBack()
	fresh := s.startOthers(master, 1)[0]
	write(fresh, "new")
	old.Restart()

	s.awaitFailure(fmt.Sprintf("volume.move -volumeId=1 -from=%s -to=%s", fresh.Addr, old.Addr), "another log")
	s.awaitFailure("status", "do not explain")
	s.awaitShell(s.m, "disk.giveup -yes", "another volume 1 on "+old.Addr)
	awaitRemoval(t, filepath.Join(old.Dir, "1.dat"))
}
