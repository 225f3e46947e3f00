//go:build integration

package testcluster_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"weed/internal/test/releases"
	"weed/internal/test/testcluster"
	"weed/internal/test/testproc"
	"weed/internal/wire"
)

// codedVolume is how the volume servers that run hold one volume.
type codedVolume struct {
	copies map[*testcluster.Server]wire.VolumeInfo
	shards map[*testcluster.Server][]wire.Shard
}

func lookAtVolume(servers []*testcluster.Server, volume string) (codedVolume, error) {
	at := codedVolume{map[*testcluster.Server]wire.VolumeInfo{}, map[*testcluster.Server][]wire.Shard{}}
	for _, v := range servers {
		var status struct{ Volumes []wire.VolumeInfo }
		var list wire.Shards
		if err := errors.Join(json.Unmarshal(testcluster.Do(http.MethodGet, v.URL("/status"), "").Body, &status),
			json.Unmarshal(testcluster.Do(http.MethodGet, v.URL(wire.PathShards), "").Body, &list)); err != nil {
			return at, fmt.Errorf("%s: %w", v.Addr, err)
		}
		for _, info := range status.Volumes {
			if strconv.Itoa(int(info.ID)) == volume && info.InSync { // an orphan replica stays, as it does of any volume
				at.copies[v] = info
			}
		}
		for _, s := range list.Shards {
			if strconv.Itoa(int(s.ID)) == volume {
				at.shards[v] = append(at.shards[v], s)
			}
		}
	}
	return at, nil
}

// whole returns an error unless there are the coded copies and the shards of a scheme, one shard to a server, and nothing else.
func (at codedVolume) whole(data, parity int) error {
	var code uint64
	holders := make([]string, data+parity)
	for v, shards := range at.shards {
		s := shards[0]
		if len(shards) > 1 || s.Damaged || s.Data != data || s.Parity != parity || code != 0 && s.Code != code || holders[s.Number] != "" {
			return fmt.Errorf("%s has the shards %+v", v.Addr, shards)
		}
		var who wire.ServerIdentity // after a replacement, its name is not its address
		if err := json.Unmarshal(testcluster.Do(http.MethodGet, v.URL(wire.PathIdentity), "").Body, &who); err != nil {
			return fmt.Errorf("%s: %w", v.Addr, err)
		}
		code, holders[s.Number] = s.Code, who.Name
	}
	if len(at.copies) != parity+1 || slices.Contains(holders, "") {
		return fmt.Errorf("%d copies, and shards on %q", len(at.copies), holders)
	}
	for v, info := range at.copies {
		if info.Code != code || info.Holders != wire.HashHolders(holders) {
			return fmt.Errorf("the copy on %s is %+v", v.Addr, info)
		}
	}
	return nil
}

// holder returns the server that has a shard.
func (at codedVolume) holder(number int) *testcluster.Server {
	for v, shards := range at.shards {
		if shards[0].Number == number {
			return v
		}
	}
	return nil
}

func waitCoded(t *testing.T, servers []*testcluster.Server, volume string, data, parity int) (at codedVolume) {
	t.Helper()
	testcluster.WaitFor(t, fmt.Sprintf("volume %s is whole as %d+%d", volume, data, parity), func() (err error) {
		if at, err = lookAtVolume(servers, volume); err != nil {
			return err
		}
		return at.whole(data, parity)
	})
	return at
}

// replaceDisk kills a volume server, and empties its directory.
func replaceDisk(t *testing.T, v *testcluster.Server) {
	t.Helper()
	v.Kill()
	if err := os.RemoveAll(v.Dir); err != nil {
		t.Fatal(err)
	}
}

// codedFiles are files of a filer that lie in one volume.
type codedFiles struct {
	t       *testing.T
	filer   *testcluster.Server
	volume  string
	content map[string]string // "" for a file that was deleted
}

func storeCodedFiles(t *testing.T, c *testcluster.Cluster, replication string) *codedFiles {
	t.Helper()
	f := &codedFiles{t: t, volume: newBlobs(t, c, "cold", replication).volume, content: map[string]string{}}
	f.filer = c.StartFiler("-collection=cold", "-defaultReplicaPlacement="+replication)
	for i := range 24 {
		data := make([]byte, 5000<<(i%8))
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(data)
		name := fmt.Sprintf("/d/%02d.bin", i)
		f.content[name] = string(data)
		testcluster.WaitFor(t, "a file is stored", func() error {
			return testcluster.Do(http.MethodPut, f.filer.URL(name), f.content[name]).Want(http.StatusCreated)
		})
	}
	return f
}

// wantAll reads each file. A read may fail while the volume's group changes, but may never give anything else.
func (f *codedFiles) wantAll() {
	f.t.Helper()
	for name, want := range f.content {
		testcluster.WaitFor(f.t, name+" is read", func() error {
			a := testcluster.Do(http.MethodGet, f.filer.URL(name), "")
			if a.Status != http.StatusOK && a.Status != http.StatusNotFound {
				return a.Err()
			}
			if (a.Status == http.StatusNotFound) != (want == "") || want != "" && string(a.Body) != want {
				f.t.Fatalf("%s: status %d with %d bytes, want %d bytes", name, a.Status, len(a.Body), len(want))
			}
			return nil
		})
	}
}

func bytesOfVolume(t *testing.T, servers []*testcluster.Server) (sum int64) {
	t.Helper()
	for _, v := range servers {
		for _, name := range files(t, v.Dir, "[^.]*") {
			if info, err := os.Stat(filepath.Join(v.Dir, name)); err == nil {
				sum += info.Size()
			}
		}
	}
	return sum
}

// TestErasureOnThreeMachines follows one volume through what happens to it without a command.
func TestErasureOnThreeMachines(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	master := c.StartMaster("-repairDelay=2s")
	for range 3 {
		c.StartVolume("-scrubMBps=1000")
	}
	f := storeCodedFiles(t, c, "001")
	copies := bytesOfVolume(t, c.Volumes)
	master.Term()
	master.Restart("-erasure=auto", "-erasure.after=1s")
	at := waitCoded(t, c.Volumes, f.volume, 2, 1)
	if coded := bytesOfVolume(t, c.Volumes); coded > copies*83/100 {
		t.Errorf("%d bytes, and %d as two copies", coded, copies)
	}
	f.wantAll()

	t.Log("a scrub finds a flipped bit in the parity, which no read meets")
	parity := at.holder(2)
	name := filepath.Join(parity.Dir, files(t, parity.Dir, "*.shard")[0])
	intact := read(t, name)
	flipped := slices.Clone(intact)
	flipped[len(flipped)/2] ^= 8
	if err := os.WriteFile(name, flipped, 0o600); err != nil {
		t.Fatal(err)
	}
	for v := range at.copies {
		testcluster.Do(http.MethodPost, v.URL(wire.PathVolumeScrub), "")
	}
	testcluster.WaitFor(t, "the parity is rebuilt", func() error {
		if !slices.Equal(read(t, name), intact) {
			return errors.New("it differs")
		}
		return nil
	})

	t.Log("a machine with a copy and a data shard is lost, and comes back empty")
	lost := waitCoded(t, c.Volumes, f.volume, 2, 1).holder(0)
	replaceDisk(t, lost)
	f.wantAll()
	lost.Restart()
	at = waitCoded(t, c.Volumes, f.volume, 2, 1)
	dropped := 0
	for _, v := range c.Volumes { // the new copy may be on any server
		dropped += strings.Count(v.Log(), "a copy reads from shards volume="+f.volume+" ") // a slow put may have gone to another volume
	}
	if dropped != 2 {
		t.Errorf("%d plain copies were replaced by shards, want the first 2: a new copy must not fetch the whole log", dropped)
	}

	t.Log("the masters lose their records")
	replaceDisk(t, master)
	master.Restart()
	replaceDisk(t, at.holder(2))
	at.holder(2).Restart()
	waitCoded(t, c.Volumes, f.volume, 2, 1)
	f.wantAll()

	t.Log("a backup of the volume is a plain one")
	dir := t.TempDir()
	backup := testcluster.Start(t, "backup", "-server="+master.Addr, "-volumeId="+f.volume, "-collection=cold", "-dir="+dir)
	if code := backup.Wait(); code != 0 || !strings.Contains(string(read(t, filepath.Join(dir, "cold_"+f.volume+".dat"))), f.content["/d/07.bin"]) {
		t.Errorf("exit code %d: %s", code, backup.Log())
	}

	t.Log("a vacuum gives back the space of deleted files")
	for name := range f.content {
		if name > "/d/03.bin" {
			f.content[name] = ""
			if a := testcluster.Do(http.MethodDelete, f.filer.URL(name), ""); a.Status/100 != 2 {
				t.Fatal(a.Err())
			}
		}
	}
	testcluster.WaitFor(t, "the space is back", func() error {
		if left := bytesOfVolume(t, c.Volumes); left > copies/3 {
			return fmt.Errorf("%d of %d bytes are left", left, copies)
		}
		return nil
	})
	testcluster.WaitFor(t, "the nearly empty volume is two copies again", func() error {
		at, err := lookAtVolume(c.Volumes, f.volume)
		if err == nil && (len(at.shards) > 0 || len(at.copies) != 2) {
			err = fmt.Errorf("%d copies, and shards on %d servers", len(at.copies), len(at.shards))
		}
		return err
	})
	f.wantAll()
}

// TestErasureBeyondTheScheme loses two of three machines, and follows the manual.
func TestErasureBeyondTheScheme(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	c.StartMaster("-garbageThreshold=1")
	for range 3 {
		c.StartVolume("-scrubMBps=1000")
	}
	f := storeCodedFiles(t, c, "001")
	inShell(t, c, "erasure.set -volume="+f.volume+" auto", "is auto now")
	at := waitCoded(t, c.Volumes, f.volume, 2, 1)
	replaceDisk(t, at.holder(1))
	replaceDisk(t, at.holder(2))
	at.holder(1).Restart()
	at.holder(2).Restart()
	inShell(t, c, "volume.replicate", "All volumes have all their copies")

	// The files were written in the order of their names, so the first data shard has the first half of the bytes.
	testcluster.WaitFor(t, "a file of the remaining shard is read", func() error {
		return testcluster.Do(http.MethodGet, f.filer.URL("/d/00.bin"), "").Want(http.StatusOK)
	})
	listed := string(testcluster.Do(http.MethodPost, f.filer.URL("/.weed/verify"), "").Body)
	lost := 0
	for name, want := range f.content {
		if strings.Contains(listed, `"path":"`+name+`"`) {
			f.content[name], lost = "", lost+1
		} else if a := testcluster.Do(http.MethodGet, f.filer.URL(name), ""); string(a.Body) != want {
			t.Errorf("%s is not listed as lost: %v", name, a.Err())
		}
	}
	if lost < 8 || lost > 16 || f.content["/d/23.bin"] != "" || !strings.Contains(listed, "too few shards") {
		t.Fatalf("%d of 24 files are listed:\n%s", lost, listed)
	}
	if a := testcluster.Do(http.MethodGet, f.filer.URL("/d/23.bin"), ""); a.Status != http.StatusServiceUnavailable {
		t.Errorf("a lost file: %v", a.Err())
	}

	inShell(t, c, "erasure.giveup -yes -volume="+f.volume, fmt.Sprintf("%d lost blobs of volume", lost))
	at = waitCoded(t, c.Volumes, f.volume, 2, 1)
	maps.DeleteFunc(f.content, func(_, content string) bool { return content == "" })
	f.wantAll()

	t.Log("without any copy of its index, all files of the volume are listed")
	for v := range at.copies {
		v.Term()
	}
	listed = string(testcluster.Do(http.MethodPost, f.filer.URL("/.weed/verify"), "").Body)
	if n := strings.Count(listed, "no server that is up has volume"); n != 24 {
		t.Errorf("%d of 24 files are listed:\n%s", n, listed)
	}
}

// A small volume has all its blobs in one data shard. If that shard survives, giving up deletes nothing, and leaves no garbage.
func TestErasureBeyondTheSchemeWithoutALostBlob(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	c.StartMaster()
	for range 3 {
		c.StartVolume()
	}
	f := &codedFiles{t: t, volume: newBlobs(t, c, "cold", "001").volume, filer: c.StartFiler("-collection=cold", "-defaultReplicaPlacement=001")}
	data := make([]byte, 30_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	f.content = map[string]string{"/small.bin": string(data)}
	testcluster.WaitFor(t, "a file is stored", func() error {
		return testcluster.Do(http.MethodPut, f.filer.URL("/small.bin"), string(data)).Want(http.StatusCreated)
	})
	inShell(t, c, "erasure.set -volume="+f.volume+" auto", "is auto now")
	at := waitCoded(t, c.Volumes, f.volume, 2, 1)
	empty := at.holder(0)
	if other := at.holder(1); at.shards[other][0].Bytes < at.shards[empty][0].Bytes {
		empty = other
	}
	replaceDisk(t, empty)
	replaceDisk(t, at.holder(2))
	testcluster.WaitFor(t, "the masters know of both losses", func() error { // or they would rebuild the empty shard from nothing
		if out := shellOf(t, c.Masters[0], "erasure.status"); !strings.Contains(out, " 1/3 ") {
			return errors.New(out)
		}
		return nil
	})
	empty.Restart()
	at.holder(2).Restart()
	inShell(t, c, "volume.replicate", "All volumes have all their copies")
	inShell(t, c, "erasure.giveup -yes -volume="+f.volume, "0 lost blobs of volume")
	waitCoded(t, c.Volumes, f.volume, 2, 1)
	f.wantAll()
}

func TestEncodingBesideTheLastRelease(t *testing.T) { encodeBeside(t, releases.Last) }

// encodeBeside has the master of a release encode a volume whose servers are partly of that release. Then the master is upgraded. It
// rebuilds shards and decodes the volume, and encodes it again. Beside 0.5.0 or an older release, that encoding is postponed.
func encodeBeside(t *testing.T, release string) {
	t.Parallel()
	program := releases.Program(t, release)
	c, place, upgraded := testcluster.New(t), testcluster.FreePlace(t), filepath.Join(t.TempDir(), "upgraded")
	place.Wrap = []string{"sh", "-c", `mark=$1; shift; [ -e "$mark" ] && exec "$@"; shift; exec "$0" "$@"`, program, upgraded}
	master := c.StartMasterAt(place)
	for range 2 {
		old := &testcluster.Server{Addr: testcluster.FreeAddr(t), Dir: t.TempDir()}
		p, err := testproc.Start(exec.CommandContext(t.Context(), program, "volume", "-ip=127.0.0.1", "-port="+portIn(old.Addr), "-dir="+old.Dir,
			"-mserver="+master.Addr, "-pulseSeconds=1"))
		if err != nil {
			t.Fatal(err)
		}
		defer p.Kill()
		testcluster.WaitFor(t, "the old server is registered", func() error {
			return testcluster.Do(http.MethodGet, old.URL("/readyz"), "").Want(http.StatusOK)
		})
		c.StartVolume()
		c.Volumes = append(c.Volumes, old)
	}
	f := storeCodedFiles(t, c, "002") // so the members are of both releases
	inShell(t, c, "erasure.set -volume="+f.volume+" auto", "is auto now")
	for v, info := range waitCoded(t, c.Volumes, f.volume, 2, 2).copies {
		t.Logf("%s has revision %d", v.Addr, info.CompactRevision) // 0 after a new primary, 1 after a primary of 0.4.0
	}
	f.wantAll()
	master.Term()
	if err := os.WriteFile(upgraded, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	master.Restart()
	for _, v := range c.Volumes[:2] { // one of each release
		shards, _ := filepath.Glob(filepath.Join(v.Dir, "*.shard"))
		if err := os.Remove(shards[0]); err != nil {
			t.Fatal(err)
		}
		testcluster.WaitFor(t, "the shard is rebuilt", func() error { _, err := os.Stat(shards[0]); return err })
	}
	inShell(t, c, "erasure.set -volume="+f.volume+" copies", "is copies now")
	testcluster.WaitFor(t, "the shards are gone", func() error {
		at, err := lookAtVolume(c.Volumes, f.volume)
		if err == nil && len(at.shards) > 0 {
			return fmt.Errorf("%d are left", len(at.shards))
		}
		return err
	})
	f.wantAll()
	inShell(t, c, "erasure.set -volume="+f.volume+" auto", "is auto now")
	if release != "0.4.0" && release != "0.5.0" {
		waitCoded(t, c.Volumes, f.volume, 2, 2)
		f.wantAll()
		return
	}
	testcluster.WaitFor(t, "the encoding waits for the upgrade", func() error {
		if status := testcluster.Do(http.MethodGet, master.URL("/vol/erasure"), ""); !strings.Contains(string(status.Body), "runs 0.5.0 or older") {
			return status.Err()
		}
		return nil
	})
}
