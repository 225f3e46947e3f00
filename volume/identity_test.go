package volume

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/internal/disk/vfs"
	"weed/internal/test/freeport"
	"weed/internal/wire"
	"weed/replication"
	"weed/storage"
)

// at runs a server on a disk, at an address.
func at(t *testing.T, disk *vfs.Mem, master *fakeMaster, address string) *node {
	t.Helper()
	return run(t, func(c *Config) {
		c.FS, c.Masters, c.Bind, c.Pulse = disk, []string{master.addr()}, address, 20*time.Millisecond
	})
}

func TestServerKeepsItsName(t *testing.T) {
	disk, master := vfs.NewMem(), newFakeMaster(t)
	first, second := freeport.Addr(t), freeport.Addr(t)
	n := at(t, disk, master, first)
	home, last := master.await(t, 0, anyBeat)
	if home.URL != first || home.Address != "" || home.Identity == "" {
		t.Fatalf("%+v", home)
	}
	n.stop()

	n = at(t, disk, master, second)
	moved, last := master.await(t, last+1, func(b wire.Heartbeat) bool { return b.Incarnation != home.Incarnation })
	if moved.URL != first || moved.Address != second || moved.PublicURL != second || moved.Identity != home.Identity {
		t.Fatalf("%+v", moved)
	}
	n.do("GET", wire.PathIdentity, "").want(200).says(home.Identity).says(first)

	// Orders that are for somebody else at this address change nothing.
	order := `{"id":3,"replication":"000"}`
	n.do("POST", wire.PathVolumeCreate+"?server="+second, order).want(421).says("another volume server")
	n.do("POST", wire.PathVolumeCreate+"?server="+first, order).want(200)
	n.do("POST", wire.PathVolumeDelete+"?server="+second, order).want(421)
	n.do("POST", wire.PathVolumeDelete+"?server="+first, order).want(200)

	// It hears where others are, and says so.
	master.answer(func(b wire.Heartbeat) (wire.HeartbeatReply, int) {
		if b.Places == 77 {
			return wire.HeartbeatReply{}, 200
		}
		return wire.HeartbeatReply{Places: &wire.Places{Hash: 77, Addresses: map[string]string{"other:1": "there:2"}}}, 200
	})
	master.await(t, last+1, func(b wire.Heartbeat) bool { return b.Places == 77 })
	if there, here := n.node.AddressOf("other:1"), n.node.AddressOf("third:1"); there != "there:2" || here != "third:1" {
		t.Errorf("%s, %s", there, here)
	}
}

// A server whose address is another one's name begins anew under the one that the masters give it, and keeps that.
func TestServerTakesAnotherName(t *testing.T) {
	disk, master := vfs.NewMem(), newFakeMaster(t)
	address := freeport.Addr(t)
	master.answer(func(b wire.Heartbeat) (wire.HeartbeatReply, int) {
		if b.URL == address {
			return wire.HeartbeatReply{Name: "server-x:1"}, 200
		}
		return wire.HeartbeatReply{}, 200
	})
	n := at(t, disk, master, address)
	taken, last := master.await(t, 0, func(b wire.Heartbeat) bool { return b.URL != address })
	if taken.URL != "server-x:1" || taken.Address != address || taken.Sequence != 1 {
		t.Fatalf("%+v", taken)
	}
	awaitReady(t, n)
	n.create(3, "")
	n.put(fid, "content")
	n.do("GET", fid, "").want(200).is("content")
	if n.node.Store.Member(3) != nil || !n.node.Leads(3) {
		t.Error("a volume of one copy has others")
	}
	n.stop()
	n = at(t, disk, master, address)
	if again, _ := master.await(t, last+1, func(b wire.Heartbeat) bool { return !b.Leaving && b.Sequence == 1 }); again.URL != "server-x:1" {
		t.Errorf("%+v", again)
	}
	n.do("GET", fid, "").want(200).is("content")
}

// A server whose directories are a copy of those of one that runs ends, and has spoken to nobody under that one's name.
func TestCopyOfARunningServer(t *testing.T) {
	disk, master := vfs.NewMem(), newFakeMaster(t)
	master.answer(func(wire.Heartbeat) (wire.HeartbeatReply, int) { return wire.HeartbeatReply{CopyOf: "there:2"}, 200 })
	s, err := New(Config{
		Bind: "127.0.0.1:0", Masters: []string{master.addr()}, FS: disk, Dirs: []storage.Directory{{Path: "/data", MaxVolumes: 7}},
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := s.Run(ctx); err == nil || !strings.Contains(err.Error(), "weed detach") || !strings.Contains(err.Error(), "there:2") {
		t.Fatal(err)
	}
	select {
	case <-s.beat.Judged():
		t.Error("it may speak to other servers")
	default:
	}
	if b, _ := master.await(t, 0, anyBeat); b.Leaving || master.count() != 1 {
		t.Errorf("%d heartbeats, %+v", master.count(), b)
	}
}

// Before a master takes a server in, it has no connections to others; when no master answers, it has.
func TestRefusedServerSpeaksToNoOther(t *testing.T) {
	disk, master, peer := vfs.NewMem(), newFakeMaster(t), newFakeMaster(t)
	master.answer(func(wire.Heartbeat) (wire.HeartbeatReply, int) { return wire.HeartbeatReply{}, http.StatusConflict })
	address := freeport.Addr(t)
	n := at(t, disk, master, address)
	master.await(t, 2, anyBeat)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := n.dial(ended, peer.addr()); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	reach := func() {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		conn, err := n.dial(ctx, peer.addr())
		if err != nil {
			t.Fatal(err)
		}
		_ = conn.Close()
	}
	master.answer(func(wire.Heartbeat) (wire.HeartbeatReply, int) { return wire.HeartbeatReply{}, 200 })
	reach()
	n.stop()
	master.answer(func(wire.Heartbeat) (wire.HeartbeatReply, int) {
		return wire.HeartbeatReply{}, http.StatusServiceUnavailable
	})
	n = at(t, disk, master, address)
	reach()

	// At a new address the server may be a copy, and its peers those of the original.
	n.stop()
	n = at(t, disk, master, freeport.Addr(t))
	master.await(t, master.count()+2, anyBeat)
	select {
	case <-n.beat.Judged():
		t.Error("a server with a new address may connect to its peers without a master")
	default:
	}
	if found := n.node.AddressOf("peer:1"); found == "peer:1" {
		t.Error("a server with a new address forwards requests to its peers without a master")
	}
	master.answer(func(wire.Heartbeat) (wire.HeartbeatReply, int) { return wire.HeartbeatReply{}, 200 })
	reach()
}

func awaitReady(t *testing.T, n *node) {
	t.Helper()
	look := time.NewTicker(5 * time.Millisecond)
	defer look.Stop()
	for end := time.Now().Add(patience); ; <-look.C {
		if a, err := n.try("GET", "/readyz", nil); err == nil && a.StatusCode == http.StatusOK {
			return
		}
		if time.Now().After(end) {
			t.Fatal("the server is not ready")
		}
	}
}

// The fake master knows fewer kinds of commands. It would ignore the machine, and put all copies there.
func TestMachineAndAnOlderMaster(t *testing.T) {
	n := run(t, func(c *Config) { c.Machine = "a" })
	look := time.NewTicker(5 * time.Millisecond)
	defer look.Stop()
	for end := time.Now().Add(patience); !strings.Contains(n.do("GET", "/readyz", "").body, "knows no machines: upgrade all masters"); <-look.C {
		if time.Now().After(end) {
			t.Fatal("the server does not say that its master is too old")
		}
	}
	if n.master.count() > 0 {
		t.Error("the server has reported to that master")
	}
}

// A master of an older version would send everybody to where the server is no more.
func TestMovedServerAndAnOlderMaster(t *testing.T) {
	disk, master := vfs.NewMem(), newFakeMaster(t)
	first := freeport.Addr(t)
	master.older = true
	n := at(t, disk, master, first)
	master.await(t, 0, anyBeat)
	n.stop()
	before := master.count()
	n = at(t, disk, master, freeport.Addr(t))
	look := time.NewTicker(5 * time.Millisecond)
	defer look.Stop()
	for end := time.Now().Add(patience); ; <-look.C {
		a := n.do("GET", "/readyz", "")
		if a.StatusCode == 503 && strings.Contains(a.body, "upgrade the masters") && strings.Contains(a.body, first) {
			break
		}
		if time.Now().After(end) {
			t.Fatal(a.body)
		}
	}
	master.mu.Lock()
	// The count of heartbeats would not do: the last one from the first address may arrive late.
	if slices.ContainsFunc(master.beats, func(b wire.Heartbeat) bool { return b.Address != "" || b.URL != first }) {
		t.Error("it was told")
	}
	master.older = false
	master.mu.Unlock()
	master.await(t, before, func(b wire.Heartbeat) bool { return b.URL == first && b.Address != "" })
}

// Two servers find each other by their names, wherever they are.
func TestReplicationFollowsAServer(t *testing.T) {
	s, err := New(Config{Bind: "127.0.0.1:0", Masters: []string{"127.0.0.1:1"}, Dirs: []storage.Directory{{Path: "/d"}}, FS: vfs.NewMem()})
	if err != nil {
		t.Fatal(err)
	}
	defer s.node.Client.Close()
	defer s.reporting.Close()
	defer s.proxying.Close()
	other := newFakeMaster(t)
	s.node.Places.Store(&wire.Places{Addresses: map[string]string{"name:1": other.addr()}})
	conn, err := s.node.Dial(t.Context(), string(replication.Server("name:1")))
	if err != nil || conn.RemoteAddr().String() != other.addr() {
		t.Fatal(err)
	}
	_ = conn.Close()
}
