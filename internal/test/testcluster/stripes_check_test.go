//go:build integration

package testcluster_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/client"
	"weed/filer/codec"
	"weed/internal/erasure/stripe"
	"weed/internal/test/testcluster"
)

// readFragment asks only the fragment's column, and so starts no repair.
func (s *stripedStore) readFragment(c codec.Chunk) ([]byte, error) {
	set, err := s.client.Columns().Relocate(s.t.Context(), c.FID.Volume)
	if err != nil {
		return nil, err
	}
	body, _, err := s.client.Columns().Open(s.t.Context(), set, c.FID, client.FragmentOptions{})
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(body)
}

// checkedStore has stripes of 2+1 on four volume servers. The master and the metadata are apart, so they outlive any loss.
type checkedStore struct {
	*stripedStore
	servers []*testcluster.Server
	filer   *testcluster.Server
}

func startCheckedStore(t *testing.T) *checkedStore { return startCheckedStoreWith(t, nil) }

// startCheckedStoreWith runs another program as the master and as the volume servers.
func startCheckedStoreWith(t *testing.T, program []string) *checkedStore {
	s, c := &checkedStore{stripedStore: newStripedStore(t, 1, 0)}, testcluster.New(t)
	secret := "-secretFile=" + s.secret
	at := s.m.at
	at.Wrap = program
	c.StartMasterAt(at, secret, "-defaultReplication=001", "-erasure=2+1", "-repairDelay=1s")
	for range 4 {
		s.servers = append(s.servers, c.StartVolumeAt(testcluster.Place{Addr: testcluster.FreeAddr(t), Wrap: program}, secret, "-max=40"))
	}
	flags, dir := []string{secret, "-s3", "-s3.port=" + portIn(s.m.s3), "-s3.config=" + s.identities}, t.TempDir()
	s.filer = c.StartFilerAt(testcluster.Place{Addr: s.m.filerAt}, append(flags, "-dir="+dir)...)
	s.filer.Dir = dir
	s.open()
	return s
}

// holder returns the server and the file of a fragment.
func (s *checkedStore) holder(c codec.Chunk) (*testcluster.Server, string) {
	s.t.Helper()
	set, err := s.client.Columns().Relocate(s.t.Context(), c.FID.Volume)
	s.must(err)
	for _, server := range s.servers {
		if portIn(server.Addr) == portIn(set.Columns[c.Fragment.Position].URL) {
			return server, filepath.Join(server.Dir, fmt.Sprint(c.FID.Volume, ".dat"))
		}
	}
	s.t.Fatalf("no server has %s: %+v", c.FID, set)
	return nil, ""
}

func (s *checkedStore) damage(c codec.Chunk) {
	s.t.Helper()
	data, err := s.readFragment(c)
	s.must(err)
	_, path := s.holder(c)
	log, err := os.ReadFile(path)
	s.must(err)
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	s.must(err)
	_, err = file.WriteAt([]byte{^data[100]}, int64(bytes.LastIndex(log, data)+100))
	s.must(errors.Join(err, file.Close()))
}

func (s *checkedStore) remove(c codec.Chunk) {
	s.t.Helper()
	_, err := s.client.Delete(s.t.Context(), c.FID.String())
	s.must(err)
}

// leak writes the parity of a stripe that no row and no reservation knows, beside a fragment.
func (s *checkedStore) leak(beside codec.Chunk) codec.Chunk {
	s.t.Helper()
	ctx, l := s.t.Context(), beside.Stripe()
	stores, err := s.client.Stores(ctx)
	s.must(err)
	set, err := s.client.Columns().Relocate(ctx, l.First)
	s.must(err)
	l.Bytes = l.Data * stripe.MinPieceBytes
	data := l.Split(make([]byte, l.BufferBytes()))
	header, err := l.Encode(data)
	s.must(err)
	leaked := codec.AppendStripe(nil, l, beside.FID.Key+5000, beside.FID.Cookie)[l.Data]
	s.must(s.client.Columns().Put(ctx, set, leaked.FID, &header, data[l.Data], map[string]string{"Filer": stores.Stores[0].ID + "-s3"}))
	return leaked
}

func TestCheckJudgesStripes(t *testing.T) {
	t.Parallel()
	s := startCheckedStore(t)
	s.awaitClean(s.m) // parity is no leak
	leaked := s.leak(s.putStriped("beside")[0])
	s.awaitFailure("fs.verify -grace=0s", leaked.FID.String(), "1 leaked chunk")
	s.awaitShell(s.m, "fs.verify -fix -grace=0s")
	s.awaitDeleted([]codec.Chunk{leaked})

	// No reader misses parity, so only the check can start its repair.
	s.damage(s.putStriped("damaged")[2])
	s.awaitFailure("check -deep", "DEGRADED")
	s.awaitShell(s.m, "disk.giveup -yes", "othing")
	s.awaitShell(s.m, "check -deep", "OK: every byte")
	missing := s.putStriped("missing")[2]
	s.remove(missing)
	s.awaitShell(s.m, "fs.verify", "Clean")
	_, err := s.readFragment(missing)
	s.must(err)

	// The listing has the damaged fragment, but that can't replace the missing one.
	lost := s.putStriped("lost")
	s.damage(lost[0])
	s.remove(lost[1])
	if out := s.awaitFailure("check", "LOST", "/bkt/lost: misses 2 of 3"); strings.Count(out, "Lost:") != 1 {
		t.Errorf("more is called lost:\n%s", out)
	}
	s.await(http.MethodDelete, "/lost", "")
	s.awaitShell(s.m, "fs.verify", "Clean")

	// A vacuum would meet the first of the next two damages, and have it repaired.
	s.awaitDeleted(lost)
	s.awaitShell(s.m, "volume.vacuum -garbageThreshold=0")

	// The listings have both damaged fragments, and a read has told their servers.
	rotten := s.putStriped("rotten")
	for _, c := range rotten[:2] {
		s.damage(c)
	}
	if a := s3Do(s.m.s3, http.MethodGet, objectBucket+"/rotten", ""); a.Status == http.StatusOK {
		t.Errorf("a lost stripe gives %d bytes", len(a.Body))
	}
	s.awaitFailure("fs.verify", "/bkt/rotten: misses 2 of 3")

	backup := testcluster.Start(t, "backup", "-all", "-server="+s.m.at.Addr, "-secretFile="+s.secret, "-to="+filepath.Join(t.TempDir(), "backup"))
	if code := backup.Wait(); code != 1 || !strings.Contains(backup.Log(), `1 file or object: "bkt/rotten"`) {
		t.Errorf("a backup: exit code %d", code)
	}
	s.filer.Term()
	older := testcluster.StartAt(t, testcluster.Place{Wrap: released(t, "0.6.0")}, "filer", "-ip=127.0.0.1", "-port="+portIn(s.m.filerAt), "-dir="+s.filer.Dir,
		"-master="+s.m.at.Addr, "-secretFile="+s.secret)
	s.refused(&machine{Process: older}, "its format is 7")
}

// The volumes look sound after this loss, so only the result of the check can warn the backup.
func TestBackupKeepsOlderPointsWhileFilesAreLost(t *testing.T) {
	t.Parallel()
	s, to := startCheckedStore(t), filepath.Join(t.TempDir(), "backup")
	backUp := func(wantCode, wantPoints int) {
		t.Helper()
		code := testcluster.Start(t, "backup", "-all", "-server="+s.m.at.Addr, "-secretFile="+s.secret, "-to="+to, "-keep=1").Wait()
		if points, _ := filepath.Glob(filepath.Join(to, "points", "*.point-*")); code != wantCode || len(points) != wantPoints {
			t.Fatalf("exit code %d, want %d; the points are %q, want %d", code, wantCode, points, wantPoints)
		}
	}
	s.await(http.MethodPut, "/lost", strings.Repeat("x", 20_000))
	backUp(0, 1)
	s.remove(s.rows()["lost"][0])
	s.awaitFailure("check", "LOST", "/bkt/lost")
	backUp(1, 2)
	s.await(http.MethodDelete, "/lost", "")
	s.awaitShell(s.m, "fs.verify", "Clean")
	backUp(0, 1)
}

func TestLostStripesAreNeverHealth(t *testing.T) {
	t.Parallel()
	s := startCheckedStore(t)

	// The rebuild skips the key, and all columns are up afterwards. Nobody asks for a check.
	lost := s.putStriped("lost")
	s.filer.Term()
	s.damage(lost[0]) // so two columns still list the key
	dead, _ := s.holder(lost[1])
	dead.Kill()
	s.awaitFailure("status", "incomplete stripes")
	s.filer.Restart()
	s.awaitFailure("status", "the data of 1 file or object is lost")
	testcluster.WaitFor(t, "the skipped key is judged", func() error {
		if out, _ := s.shell(s.m, "status"); strings.Contains(out, "incomplete stripes") {
			return errors.New(out)
		}
		return nil
	})
	s.wantStriped("first")
	s.await(http.MethodDelete, "/lost", "")

	gone := s.putStriped("gone")
	first, _ := s.holder(gone[0])
	second, _ := s.holder(gone[2])
	first.Kill()
	second.Kill()
	for _, server := range []*testcluster.Server{dead, first, second} { // nothing is given up while its server is only down
		s.must(os.RemoveAll(server.Dir))
		server.Restart()
	}
	s.awaitFailure("status", "large objects can't be read")
	s.awaitFailure("check", "LOST", "/bkt/gone: misses 2 of 3", "weed disk giveup")
	s.awaitShell(s.m, "disk.giveup -yes", "/bkt/gone", "is given up")
	s.awaitFailure("status", "The last check has found")
	s.awaitFailure("check", "LOST", "/bkt/gone", "Upload it again")
}

// One fragment of 2+1 is lost. The other two holders are away one after the other, and each is replaced without that stripe.
func TestReplacedDisksBringAStripeBackOneByOne(t *testing.T) {
	t.Parallel()
	s := startCheckedStore(t)
	kept, dropped := s.putStriped("kept"), s.putStriped("dropped")
	first, firstLog := s.holder(kept[0])
	second, secondLog := s.holder(kept[1])
	awaitRebuild := func(position int) {
		testcluster.WaitFor(t, "the column is rebuilt", func() error {
			set, err := s.client.Columns().Relocate(t.Context(), kept[0].FID.Volume)
			if err == nil && set.Columns[position].Epoch == 1 {
				return fmt.Errorf("the set is %+v", set)
			}
			return err
		})
	}
	s.remove(dropped[2])
	s.remove(kept[2])
	first.Kill()
	awaitRebuild(0)
	s.remove(dropped[1])
	second.Kill()
	first.Restart()
	awaitRebuild(1)
	s.awaitFailure("check", "LOST", "/bkt/kept", "/bkt/dropped")
	s.awaitFailure("status", "the data of 2 files and objects is lost")
	second.Restart()
	for _, c := range kept {
		testcluster.WaitFor(t, "the fragment is back", func() error {
			_, err := s.readFragment(c)
			return err
		})
	}
	s.wantStriped("kept")

	// No deletion reaches the former columns. They go when a check has shown that no object needs them.
	s.await(http.MethodDelete, "/dropped", "")
	s.awaitShell(s.m, "fs.verify", "Clean")
	for _, log := range []string{firstLog, secondLog} {
		testcluster.WaitFor(t, "the former column is deleted", func() error {
			if _, err := os.Stat(log); err == nil {
				return fmt.Errorf("%s is still there", log)
			}
			return nil
		})
	}
}
