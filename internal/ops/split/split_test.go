package split

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/test/freeport"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// open opens directories as a server at an address does.
func open(fsys vfs.FS, address string, disk bool, dirs ...string) (*storage.Store, storage.Identity, error) {
	var all []storage.Directory
	for _, dir := range dirs {
		all = append(all, storage.Directory{Path: dir, MaxVolumes: 5})
	}
	store, err := storage.OpenStore(fsys, all, storage.Config{Disk: disk})
	if err != nil {
		return nil, storage.Identity{}, err
	}
	own, err := store.Identify(address)
	if err != nil {
		return nil, own, errors.Join(err, store.Close())
	}
	return store, own, nil
}

// interrupted returns a disk with the server s:1 in /a, /b and /c. Volume 1 is in all of them, and is newest in /b.
func interrupted(t *testing.T) (*vfs.Mem, storage.Identity) {
	t.Helper()
	disk := vfs.NewMem()
	store, own, err := open(disk, "s:1", false, "/a", "/b", "/c")
	check(t, errors.Join(err, store.Close()))
	for dir, blobs := range map[string]int{"/a": 1, "/b": 3, "/c": 2} {
		store, _, err := open(disk, "s:1", false, dir)
		check(t, err)
		created, err := store.Create(1, "", blob.Placement{}, blob.TTL{})
		check(t, err)
		v := replica.Serve(created)
		for key := range blobs {
			err := v.Put(&storage.Needle{Key: blob.Key(key + 1), Data: []byte("blob")})
			check(t, err)
		}
		check(t, errors.Join(v.Close(), store.Close()))
	}
	return disk, own
}

func TestSplitSurvivesACrashAtAnyPoint(t *testing.T) {
	dirs := []string{"/b", "/a", "/c", "/new"}
	for step, done := 1, false; !done; step++ {
		disk, before := interrupted(t)
		operations := disk.OpCount()
		disk.FailFrom(operations+step, syscall.EIO)
		done = split(disk, dirs, "/a") == nil
		if step == 1 && done {
			t.Fatal("the fault has no effect")
		}
		disk = disk.Crash(vfs.LoseSome, rand.New(rand.NewPCG(uint64(step), 0)))
		if !done {
			check(t, split(disk, dirs, "/a"))
		}
		ids := map[string]bool{}
		for dir, want := range map[string]storage.Identity{"/a": before, "/b": {Name: "d:2", Former: "s:1"}, "/c": {Name: "d:2", Former: "s:1"}, "/new": {Name: "d:2"}} {
			store, own, err := open(disk, "d:2", true, dir)
			check(t, err)
			volumes := store.Volumes()
			if ids[own.ID] || own.Name != want.Name || own.Former != want.Former || (own.ID == before.ID) != (dir == "/a") {
				t.Fatalf("step %d: %s has the identity %+v", step, dir, own)
			}
			if (len(volumes) == 1) != (dir == "/b") || dir == "/b" && volumes[0].Live != 3 {
				t.Fatalf("step %d: %s has %+v", step, dir, volumes)
			}
			ids[own.ID] = true
			check(t, store.Close())
		}
	}
}

func TestWhoOpensADisk(t *testing.T) {
	root := t.TempDir()
	a, b, late := filepath.Join(root, "a"), filepath.Join(root, "b"), filepath.Join(root, "late")
	store, _, err := open(vfs.OS, "s:1", false, a, b, late)
	check(t, err)
	if err := Split([]string{a, b}, a); !errors.Is(err, storage.ErrInUse) {
		t.Errorf("the directories of a running server: %v", err)
	}
	check(t, errors.Join(store.Close(), Split([]string{a, b}, a)))
	if _, _, err := open(vfs.OS, "s:1", false, a); err == nil || !strings.Contains(err.Error(), "start it with -disks") {
		t.Errorf("a disk with -dir: %v", err)
	}
	if _, _, err := open(vfs.OS, "s:1", true, late); err == nil || !strings.Contains(err.Error(), "was not converted") {
		t.Errorf("a directory of -dir as a disk: %v", err)
	}
	// 0.1.0 opens the lock like this, and later releases refuse a version above 2.
	identity, _ := os.ReadFile(filepath.Join(a, ".weed.id"))
	if _, err := vfs.OS.Lock(filepath.Join(a, storage.LockName)); err == nil || !strings.HasPrefix(string(identity), `{"version":3,`) {
		t.Errorf("earlier releases open a disk with the identity %s", identity)
	}

	store, own, err := open(vfs.OS, "s:1", true, b)
	check(t, err)
	defer store.Close()
	if own.Name == "s:1" || !strings.HasSuffix(own.Name, ":1") {
		t.Errorf("a disk at the former server's address has the name %s", own.Name)
	}
	if _, _, err := open(vfs.OS, "s:1", true, b); !errors.Is(err, vfs.ErrLocked) {
		t.Errorf("a disk is opened twice: %v", err)
	}
	check(t, Split([]string{a, b, late}, a))
	if own, is, _ := storage.IdentityOf(vfs.OS, late); !is || own.Former != "" || own.Name != "" {
		t.Errorf("a directory that has missed the split has the identity %+v", own)
	}
}

// answering is a server that has a response for some paths.
func answering(t *testing.T, responses map[string]any) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response, ok := responses[r.URL.Path]
		if !ok {
			w.WriteHeader(http.StatusNotFound)
		}
		_ = json.NewEncoder(w).Encode(response)
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

func TestCheckClusterNamesEarlierReleases(t *testing.T) {
	stopped := freeport.Addr(t)
	first := answering(t, nil)
	oldMaster := answering(t, map[string]any{wire.PathCommands: wire.KnownCommands{Kinds: 19}})
	oldVolume := answering(t, map[string]any{wire.PathIdentity: wire.ServerIdentity{SetsPlacement: true}})
	newVolume := answering(t, map[string]any{wire.PathIdentity: wire.ServerIdentity{KnowsDisks: true}})
	for _, c := range []struct {
		peers   []string
		servers []wire.ServerOverview
		want    []string
	}{
		{[]string{stopped}, []wire.ServerOverview{{Role: wire.RoleVolume, Address: newVolume}, {Role: wire.RoleVolume, Address: stopped},
			{Role: wire.RoleFiler, Address: first, KnowsDisks: true}, {Role: wire.RoleGateway, Address: stopped}}, nil},
		{[]string{first, oldMaster}, nil, []string{"the master " + first, "the master " + oldMaster}},
		{nil, []wire.ServerOverview{{Role: wire.RoleVolume, Address: first}, {Role: wire.RoleVolume, Address: oldVolume}, {Role: wire.RoleGateway, Address: first}},
			[]string{"the volume server " + first, "the volume server " + oldVolume, "the S3 gateway " + first}},
	} {
		leader := answering(t, map[string]any{"/cluster/status": client.ClusterStatus{Peers: c.peers}, wire.PathOverview: wire.Overview{Servers: c.servers}})
		masters, err := client.New(client.Config{Masters: []string{leader}})
		check(t, err)
		err = CheckCluster(context.Background(), masters)
		check(t, masters.Close())
		if (err == nil) != (c.want == nil) {
			t.Fatalf("got %v, want %q", err, c.want)
		}
		for _, name := range c.want {
			if !strings.Contains(err.Error(), name) {
				t.Errorf("%q does not name %s", err, name)
			}
		}
	}
}
