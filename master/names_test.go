package master

import (
	"os"
	"path/filepath"
	"testing"

	"weed/internal/wire"
	"weed/master/state"
)

// replaceDisk restarts a server on a new, empty directory, under the name that the leader gives it.
func (v *volumeServer) replaceDisk(identity string) {
	v.f.Helper()
	v.locked(func() {
		v.hb.URL, v.hb.Address, v.hb.Identity, v.hb.Fellows = v.url, "", identity, 0
		v.hb.Incarnation++
		v.volumes, v.configs = map[uint32]wire.VolumeInfo{}, map[uint32]wire.VolumeConfig{}
	})
	name := v.beat(true).Name
	v.f.expect("a new directory to get a new name", name != "")
	v.locked(func() { v.hb.URL, v.hb.Address = name, v.url })
	v.beat(true)
}

func TestReplacedServerCountsAsEmpty(t *testing.T) {
	f := start(t, nil)
	v := f.identified("old")
	v.beat(true)
	f.get("/vol/grow?count=1").want(t, 200, "")
	v.replaceDisk("new")
	for range 2 {
		f.wantReason(1, v.url+" has no files of it")
		f.expect("no server to be missed", len(f.downs()) == 0 && !f.m.leadership.Latest().Term.Tree.AnyAbsent())
		f.stop()
		f.run()
		v.beat(true)
	}
	f.post("/vol/forget?volumeId=1").want(t, 200, "")
	f.pulses(4, v)
	f.expect("the new server to keep its address", f.m.node.AddressOf(state.ServerID(v.hb.URL)) == v.url)
	f.expect("later masters not to await the replaced server", len(v.beat(false).Fellows.Servers) == 0)
	v.replaceDisk("third")
	f.pulses(4, v)
	f.expect("replaced servers not to pile up", f.m.node.Machine.View().ServerCount() == 2)
}

// A server without a record reports from elsewhere, and its name is the address of another server.
func TestReturningServerLeavesItsFormerAddressAlone(t *testing.T) {
	f := start(t, nil)
	there, back := f.identified("there"), f.identified("back")
	there.locked(func() { there.hb.URL, there.hb.Address = "127.0.0.1:1", there.url })
	there.beat(true)
	back.locked(func() { back.hb.URL, back.hb.Address = there.url, back.url })
	back.beat(true)
	f.expect("the other server to keep its address", f.m.node.AddressOf("127.0.0.1:1") == there.url)
}

func TestLostServerMayReturn(t *testing.T) {
	f := start(t, nil)
	v := f.identified("one")
	v.beat(true)
	fid := f.assign("").FID
	v.leave()
	f.post("/server/giveup?server="+v.url).want(t, 200, v.url)
	v.comeBack()
	f.wantAt(fid, v)
	v.leave()
	f.post("/vol/forget?volumeId=1").want(t, 409, "server.giveup "+v.url)
}

// Two directories have one name from 0.7.0. The one with the recorded copies keeps it, wherever it is and whichever reports first.
func TestCopiesDecideWithoutAnOwner(t *testing.T) {
	for _, ownerMoves := range []bool{false, true} {
		for _, ownerFirst := range []bool{false, true} {
			f := start(t, nil)
			owner := f.identified("owner")
			owner.beat(true)
			f.assign("")
			other := owner.elsewhere()
			if ownerMoves {
				owner, other = other, owner
			}
			other.locked(func() { other.hb.Identity, other.hb.Fellows, other.volumes = "other", 1, nil })
			f.stop()
			if err := os.Remove(filepath.Join(f.cfg.MetaDir, "owners.json")); err != nil {
				t.Fatal(err)
			}
			f.run()
			if !ownerFirst {
				other.try()
			}
			f.expect("the owner to keep its name", owner.beat(true).Name == "")
			other.try().want(t, 200, `"name":"server-other:`)
		}
	}
}

func TestMastersShareAndKeepOwners(t *testing.T) {
	t.Parallel()
	masters := trio(t)
	v := masters[0].identified("one")
	v.beat(true)
	masters[0].replicated(masters...)
	follower := masters[2]
	follower.pass(follower.cfg.Pulse)
	follower.stop()
	follower.run()
	masters[0].replicated(masters...)
	follower.expect("a follower to know the owner", follower.m.node.Owners.Of(state.ServerID(v.url)) == "one")
}
