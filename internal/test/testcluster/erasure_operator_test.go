//go:build integration

package testcluster_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"weed/client"
	"weed/internal/test/testcluster"
)

// erasureOperator uses the masters' routes for one volume.
type erasureOperator struct {
	*testing.T
	c      *testcluster.Cluster
	client *client.Client
	id     uint32
	blobs  map[string]string // by file id
	filer  string            // the address that the shell gets, if any
}

// post sends a command to the master, and wants a status and a part of the response.
func (o *erasureOperator) post(path string, status int, part string) {
	o.Helper()
	path = strings.ReplaceAll(path, "ID", fmt.Sprint(o.id))
	if a := testcluster.Do(http.MethodPost, o.c.Masters[0].URL(path), ""); a.Status != status || !strings.Contains(string(a.Body), part) {
		o.Fatalf("%s: %v, want %d with %q", path, a.Err(), status, part)
	}
}

// await waits until the volume is at rest in a state, with nothing else on the disks. Then it reads all blobs.
func (o *erasureOperator) await(state, scheme string, members int) (v client.ErasureVolume) {
	o.Helper()
	testcluster.WaitFor(o, fmt.Sprintf("the volume is %s %s with %d members", state, scheme, members), func() error {
		status, err := o.client.Erasure(o.Context(), o.id)
		if err != nil {
			return err
		}
		v = status.Volumes[0]
		shards := 0
		for _, server := range o.c.Volumes {
			found, _ := filepath.Glob(filepath.Join(server.Dir, "*.shard"))
			shards += len(found)
		}
		if v.State != state || v.Scheme != scheme || len(v.Members) != members || v.Margin != members-1 || v.Doing != "" || shards != len(v.Shards) {
			return fmt.Errorf("%+v, and %d shard files", v, shards)
		}
		return nil
	})
	for fid, want := range o.blobs {
		testcluster.WaitFor(o, fid+" is read", func() error {
			a := testcluster.Do(http.MethodGet, "http://"+v.Members[0]+"/"+fid, "")
			if a.Status == http.StatusOK && string(a.Body) != want {
				o.Fatalf("%s has other bytes", fid)
			}
			return a.Want(http.StatusOK)
		})
	}
	return v
}

// assignedVolume returns the volume in which the master places a new blob.
func (o *erasureOperator) assignedVolume() string {
	o.Helper()
	id, _, _ := strings.Cut(testcluster.Do(http.MethodGet, o.c.Masters[0].URL("/dir/assign?collection=cold"), "").Field(o, "fid"), ",")
	return id
}

func newErasureOperator(t *testing.T, servers int, flags ...string) *erasureOperator {
	return startErasureOperator(t, servers, flags, nil)
}

func startErasureOperator(t *testing.T, servers int, masterFlags, volumeFlags []string) *erasureOperator {
	c := testcluster.New(t)
	master := c.StartMaster(masterFlags...)
	for range servers {
		c.StartVolume(volumeFlags...)
	}
	cl, err := client.New(client.Config{Masters: []string{master.Addr}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cl.Close() })
	o := &erasureOperator{T: t, c: c, client: cl, blobs: map[string]string{}}
	testcluster.WaitFor(t, "all servers have reported", func() error {
		if a := testcluster.Do(http.MethodGet, master.URL("/dir/status"), ""); strings.Count(string(a.Body), `"PublicUrl"`) < servers {
			return a.Err()
		}
		return nil
	})
	o.post("/vol/grow?collection=cold&count=1", http.StatusOK, "")
	id, _ := strconv.Atoi(o.assignedVolume())
	o.id = uint32(id)
	o.post("/vol/erasure/set?volumeId=ID&policy=auto", http.StatusConflict, "has no blobs")
	for i := range 12 {
		a := testcluster.Do(http.MethodGet, master.URL("/dir/assign?collection=cold"), "")
		fid, data := a.Field(t, "fid"), strings.Repeat(fmt.Sprint("blob ", i), 3000)
		if err := testcluster.Do(http.MethodPut, "http://"+a.Field(t, "url")+"/"+fid, data, "Content-Type: image/png").Want(http.StatusCreated); err != nil {
			t.Fatal(err)
		}
		o.blobs[fid] = data
	}
	return o
}

// TestErasureByAnOperator takes a volume with one copy through all commands, and back.
func TestErasureByAnOperator(t *testing.T) {
	t.Parallel()
	o := newErasureOperator(t, 4)
	o.post("/vol/erasure/set?volumeId=ID&policy=4+2", http.StatusConflict, "4+2 needs 6 volume servers")
	o.post("/vol/erasure/set?collection=cold&policy=4+2", http.StatusConflict, "4+2 needs 6 volume servers")
	o.post("/vol/erasure/set?collection=new&policy=4+2", http.StatusConflict, "4+2 needs 6 volume servers")
	o.post("/vol/erasure/set?volumeId=ID&policy=1+1", http.StatusBadRequest, "at least 2 data shards")
	o.post("/vol/erasure/set?policy=auto", http.StatusBadRequest, "volumeId or collection")
	o.post("/vol/erasure/set?volumeId=999&policy=auto", http.StatusNotFound, "")
	o.await(client.ErasureCopies, "", 1)

	t.Log("auto takes all four servers, and the index gets a second copy")
	inShell(t, o.c, fmt.Sprintf("erasure.set -volume=%d auto", o.id), "is auto now")
	v := o.await(client.ErasureCoded, "3+1", 2)
	if o.assignedVolume() == fmt.Sprint(o.id) {
		t.Error("a coded volume is assigned")
	}
	o.post("/vol/copies?volumeId=ID&replication=002", http.StatusConflict, "erasure-coded")
	o.post("/vol/copies?volumeId=ID&replication=000", http.StatusOK, `"unchanged":1`)

	t.Log("the collection's scheme replaces that code")
	o.post("/vol/erasure/set?volumeId=ID&policy=inherit", http.StatusOK, "")
	inShell(t, o.c, "erasure.set -collection=cold 2+1; erasure.status", "Policy of collection cold: 2+1")
	v = o.await(client.ErasureCoded, "2+1", 2)

	t.Log("a shard is moved to the free server, and a drain moves it back")
	holds := func(s *testcluster.Server) bool {
		return slices.ContainsFunc(v.Shards, func(shard client.ErasureShard) bool { return shard.Server == s.Addr })
	}
	free := slices.DeleteFunc(slices.Clone(o.c.Volumes), holds)[0]
	o.post("/vol/erasure/move?volumeId=ID&shard=0&to="+v.Shards[1].Server, http.StatusConflict, "no other shard")
	inShell(t, o.c, fmt.Sprintf("erasure.move -volume=%d -shard=2 -to=%s; erasure.status %[1]d", o.id, free.Addr), "2  parity  "+free.Addr)
	if v = o.await(client.ErasureCoded, "2+1", 2); v.Shards[2].Server != free.Addr {
		t.Fatalf("%+v", v)
	}
	testcluster.WaitFor(t, "the server is drained", func() error {
		if d, err := o.client.DrainServer(t.Context(), free.Addr, false); err != nil || d.Left > 0 {
			return fmt.Errorf("%+v, %w", d, err)
		}
		return nil
	})
	if left := files(t, free.Dir, "*.shard"); len(left) > 0 {
		t.Fatalf("the drain is over, but %s is left", left)
	}
	v = o.await(client.ErasureCoded, "2+1", 2)

	t.Log("a vacuum is followed by the same scheme, although the policy is off")
	o.post("/vol/erasure/set?collection=cold&policy=off", http.StatusOK, "")
	for fid := range o.blobs {
		o.post("/delete?fid="+fid, http.StatusAccepted, "")
		delete(o.blobs, fid)
		break
	}
	o.post("/vol/vacuum?garbageThreshold=0.01", http.StatusOK, "")
	testcluster.WaitFor(t, "the volume is smaller", func() error {
		if after := o.await(client.ErasureCoded, "2+1", 2); after.Size >= v.Size {
			return fmt.Errorf("%+v", after)
		}
		return nil
	})

	t.Log("the way back restores the replication, and the volume takes blobs again")
	o.post("/vol/erasure/set?volumeId=ID&policy=copies", http.StatusOK, `"decoding"`)
	if v = o.await(client.ErasureCopies, "", 1); v.Replication != "000" {
		t.Errorf("%+v", v)
	}
	testcluster.WaitFor(t, "the volume is writable", func() error {
		a := testcluster.Do(http.MethodGet, o.c.Masters[0].URL("/dir/status"), "")
		if !strings.Contains(string(a.Body), fmt.Sprintf(`"replication":"000","ttl":"","writables":[%d`, o.id)) {
			return a.Err()
		}
		return nil
	})

	t.Log("a missing shard is reported, and the shards go with their collection")
	o.post("/vol/erasure/set?volumeId=ID&policy=2+1", http.StatusOK, "")
	v = o.await(client.ErasureCoded, "2+1", 2)
	// A member would return with an orphan replica, which keeps its shard until an operator removes it.
	down := o.c.Volumes[slices.IndexFunc(o.c.Volumes, func(s *testcluster.Server) bool {
		isHolder := slices.ContainsFunc(v.Shards, func(shard client.ErasureShard) bool { return shard.Server == s.Addr })
		return isHolder && len(files(t, s.Dir, fmt.Sprintf("cold_%d.dat", o.id))) == 0
	})]
	down.Term()
	testcluster.WaitFor(t, "the volume is degraded", func() error {
		if a := testcluster.Do(http.MethodGet, o.c.Masters[0].URL("/vol/status"), ""); !strings.Contains(string(a.Body), "it has 2 of its 3 shards") {
			return a.Err()
		}
		return nil
	})
	inShell(t, o.c, "erasure.status", "it has 2 of its 3 shards (missing or damaged on "+down.Addr)
	testcluster.Do(http.MethodPost, o.c.Masters[0].URL("/col/delete?collection=cold"), "")
	down.Restart()
	testcluster.WaitFor(t, "all shards are deleted", func() error {
		for _, server := range o.c.Volumes {
			if left := files(t, server.Dir, "*.shard"); len(left) > 0 {
				return fmt.Errorf("%s has %s", server.Addr, left)
			}
		}
		return nil
	})
}

// After a recovery, volume servers refuse commands without the cluster's id. That includes the commands of a primary that seeds a copy.
func TestErasureAfterARecovery(t *testing.T) {
	t.Parallel()
	o := newErasureOperator(t, 3)
	master := o.c.Masters[0]
	master.Kill()
	recoverMaster(t, master)
	master.Restart()
	testcluster.WaitFor(t, "the policy is accepted", func() error {
		return testcluster.Do(http.MethodPost, master.URL(fmt.Sprintf("/vol/erasure/set?volumeId=%d&policy=auto", o.id)), "").Want(http.StatusOK)
	})
	o.await(client.ErasureCoded, "2+1", 2)
}

// A volume is encoded while one of four servers is away for longer than the repair delay. Later it loses nearly all its blobs.
func TestErasureFollowsTheCluster(t *testing.T) {
	t.Parallel()
	o := newErasureOperator(t, 3, "-repairDelay=1s")
	away := o.c.StartVolume()
	testcluster.WaitFor(t, "the fourth server has reported", func() error { return testcluster.Do(http.MethodGet, away.URL("/readyz"), "").Want(http.StatusOK) })
	away.Term()
	o.post("/vol/erasure/set?collection=cold&policy=auto", http.StatusOK, "")
	o.post("/vol/erasure/set?volumeId=ID&policy=auto", http.StatusOK, "")
	o.await(client.ErasureCoded, "2+1", 2)
	o.post("/vol/erasure/set?volumeId=ID&policy=inherit", http.StatusOK, "")
	away.Restart()
	v := o.await(client.ErasureCoded, "3+1", 2)

	for fid := range o.blobs {
		if len(o.blobs) > 2 {
			testcluster.WaitFor(t, "a delete", func() error {
				return testcluster.Do(http.MethodDelete, "http://"+v.Members[0]+"/"+fid, "").Want(http.StatusAccepted)
			})
			delete(o.blobs, fid)
		}
	}
	o.await(client.ErasureCopies, "", 1)
	if id := o.assignedVolume(); id != fmt.Sprint(o.id) {
		t.Errorf("new blobs go to volume %s, not to the nearly empty volume %d", id, o.id)
	}
}

// All servers with the index of a coded volume have lost their disks. Its last shard is of no use.
func TestLostCodedVolumeIsForgotten(t *testing.T) {
	t.Parallel()
	o := newErasureOperator(t, 3)
	o.post("/vol/erasure/set?volumeId=ID&policy=auto", http.StatusOK, "")
	v := o.await(client.ErasureCoded, "2+1", 2)
	o.post("/vol/forget?volumeId=ID", http.StatusConflict, "has a copy")
	members := slices.DeleteFunc(slices.Clone(o.c.Volumes), func(s *testcluster.Server) bool { return !slices.Contains(v.Members, s.Addr) })
	for _, s := range members {
		replaceDisk(t, s)
	}
	for _, s := range members {
		s.Restart()
	}
	testcluster.WaitFor(t, "the volume is given up", func() error {
		return testcluster.Do(http.MethodPost, o.c.Masters[0].URL(fmt.Sprint("/vol/forget?volumeId=", o.id)), "").Want(http.StatusOK)
	})
	testcluster.WaitFor(t, "its shards are deleted", func() error {
		for _, s := range o.c.Volumes {
			if left := files(t, s.Dir, "*.shard"); len(left) > 0 {
				return fmt.Errorf("%v are left", left)
			}
		}
		return nil
	})
}

// A volume whose shards are on all servers gets a narrower scheme when one server is drained, unless its scheme is fixed.
func TestDrainNarrowsAScheme(t *testing.T) {
	t.Parallel()
	o := newErasureOperator(t, 4)
	o.post("/vol/erasure/set?volumeId=ID&policy=3+1", http.StatusOK, "")
	leaving := o.await(client.ErasureCoded, "3+1", 2).Shards[3].Server
	o.post("/server/drain?server="+leaving, http.StatusConflict, "needs a volume server of its own")

	o.post("/vol/erasure/set?volumeId=ID&policy=auto", http.StatusOK, "")
	testcluster.WaitFor(t, "the server is drained", func() error {
		if d, err := o.client.DrainServer(t.Context(), leaving, false); err != nil || d.Left > 0 {
			return fmt.Errorf("%+v, %w", d, err)
		}
		return nil
	})
	o.await(client.ErasureCoded, "2+1", 2)
}
