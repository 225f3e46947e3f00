package master

import (
	"encoding/json"
	"maps"
	"net"
	"strings"
	"testing"
	"time"

	"weed/internal/wire"
	"weed/master/internal/term"
	"weed/master/state"
)

// identified is a server whose directories have an identity, and that is at the address which is its name.
func (f *fixture) identified(id string) *volumeServer {
	f.Helper()
	v := f.volumeServer("dc1", "r1", 7)
	v.hb.Identity = id
	return v
}

// elsewhere is the next process of a server, at another address. The one before goes on until it is stopped.
func (v *volumeServer) elsewhere() *volumeServer {
	v.f.Helper()
	next := v.f.volumeServer("dc1", "r1", 7)
	next.at(v)
	return next
}

// at makes a process the next one of a server.
func (v *volumeServer) at(before *volumeServer) {
	before.locked(func() {
		v.hb.URL, v.hb.Identity, v.hb.Address = before.hb.URL, before.hb.Identity, v.url
		v.volumes, v.configs = maps.Clone(before.volumes), maps.Clone(before.configs)
	})
}

// try sends a heartbeat with everything that may be refused.
func (v *volumeServer) try() reply {
	v.f.Helper()
	v.mu.Lock()
	v.hb.Sequence++
	hb := v.hb
	hb.Full = true
	for _, info := range v.volumes {
		hb.Volumes = append(hb.Volumes, info)
	}
	v.mu.Unlock()
	b, err := json.Marshal(hb)
	if err != nil {
		v.f.Fatal(err)
	}
	return v.f.do("POST", wire.PathHeartbeat, "application/json", string(b))
}

// wantAt checks where a volume is, on all the ways that lead there.
func (f *fixture) wantAt(fid string, v *volumeServer) {
	f.Helper()
	volume, _, _ := strings.Cut(fid, ",")
	f.get("/dir/lookup?volumeId="+volume).want(f, 200, `"url":"`+v.url+`"`)
	if to := f.get("/" + fid).header.Get("Location"); to != "http://"+v.url+"/"+fid {
		f.Fatalf("redirected to %s, the volume is at %s", to, v.url)
	}
	status := f.get("/vol/status").want(f, 200, `"Members":["`+v.url+`"]`)
	if !strings.Contains(status.body, `"`+v.url+`":[{`) || !strings.Contains(status.body, `"State":"writable"`) {
		f.Fatal(status.body)
	}
	if a := f.assign(""); a.URL != v.url || a.PublicURL != v.url {
		f.Fatalf("assigned to %+v, want %s", a, v.url)
	}
	f.assign("?dataNode=" + v.url)
}

func TestServerMoves(t *testing.T) {
	f := start(t, nil)
	first := f.identified("one")
	first.beat(true)
	fid := f.assign("").FID
	f.wantAt(fid, first)
	volumes := first.made()

	first.http.Close() // killed: nobody listens any more
	second := first.elsewhere()
	reply := second.beat(true)
	f.wantAt(fid, second)
	if reply.Places == nil || reply.Places.Addresses[first.url] != second.url {
		t.Fatalf("the others are not told: %+v", reply.Places)
	}
	second.hb.Places = reply.Places.Hash
	if again := second.beat(false); again.Places != nil {
		t.Fatalf("they are told again: %+v", again.Places)
	}
	// Operators name it by its address.
	f.post("/server/drain?server="+second.url).want(t, 409, "on "+second.url)
	f.post("/server/drain?server=127.0.0.1:1").want(t, 404, "127.0.0.1:1")

	// Another leader knows it from the records, before it has reported.
	f.stop()
	f.run()
	f.get("/dir/lookup?volumeId=1").want(t, 200, second.url)
	second.beat(true)
	f.wantAt(fid, second)

	second.http.Close()
	third := second.elsewhere()
	third.beat(true)
	f.wantAt(fid, third)
	if made := second.made() + third.made(); made != 0 {
		t.Errorf("%d volumes were made beside the %d", made, volumes)
	}
}

// A process that was told another address for itself answers at both.
func TestServerWithAnotherNameForItsHost(t *testing.T) {
	f := start(t, nil)
	first := f.identified("one")
	first.beat(true)
	fid := f.assign("").FID
	second := first.elsewhere()
	first.locked(func() { first.hb.Incarnation = second.hb.Incarnation })
	second.beat(true)
	f.wantAt(fid, second)
}

func TestCopiedDirectory(t *testing.T) {
	f := start(t, nil)
	original := f.identified("one")
	original.beat(true)
	fid := f.assign("").FID
	duplicate := original.elsewhere()
	for range 3 {
		duplicate.try().want(t, 200, `"copyOf":"`+original.url+`"`)
		f.wantAt(fid, original)
		original.beat(false)
	}
	// Without the file it is a server of its own, which has copies that nobody needs.
	duplicate.locked(func() { duplicate.hb.URL, duplicate.hb.Address, duplicate.hb.Identity = duplicate.url, "", "two" })
	duplicate.try().want(t, 200, "")
	f.get("/dir/lookup?volumeId=1").want(t, 200, `"locations":[{"url":"`+original.url)
}

// mute is an address where somebody listens and says nothing, as a host that is off would.
func (f *fixture) mute() string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() { _ = ln.Close() })
	f.Cleanup(f.clock.Silence(ln.Addr().String()))
	return ln.Addr().String()
}

func TestMovedFromAHostThatIsOff(t *testing.T) {
	f := start(t, func(c *Config) { c.Pulse = time.Second })
	first := f.identified("one")
	first.locked(func() { first.hb.URL = f.mute() })
	first.hb.PublicURL = first.hb.URL
	first.try().want(t, 200, "")
	second := first.elsewhere()
	second.try().want(t, 409, "is accepted when that address has been silent for 3s")
	f.get("/dir/status").want(t, 200, first.hb.URL)
	f.pass(term.SilentPulses * f.cfg.Pulse)
	f.expect("the former address to expire", !strings.Contains(f.get("/dir/status").body, first.hb.URL))
	second.try().want(t, 200, "")
	f.get("/dir/status").want(t, 200, second.url)
}

func TestServersSwapAddresses(t *testing.T) {
	f := start(t, nil)
	a, b := f.identified("a"), f.identified("b")
	a.beat(true)
	fid := f.assign("").FID
	b.beat(true)
	// Each goes on where the other was: the processes stay, and change what they hold and are.
	names := [2]wire.Heartbeat{a.hb, b.hb}
	held, configs := a.copies(), a.configs
	a.locked(func() {
		a.hb.URL, a.hb.Identity, a.hb.Address = names[1].URL, "b", a.url
		a.hb.Incarnation++
		a.volumes, a.configs = map[uint32]wire.VolumeInfo{}, map[uint32]wire.VolumeConfig{}
	})
	b.locked(func() {
		b.hb.URL, b.hb.Identity, b.hb.Address = names[0].URL, "a", b.url
		b.hb.Incarnation++
		b.volumes, b.configs = held, configs
	})
	b.try().want(t, 200, "")
	f.get("/dir/lookup?volumeId=1").want(t, 200, `"url":"`+b.url+`"`)
	if at := f.m.node.Machine.Places().AddressOf(state.ServerID(names[1].URL)); at != state.Nowhere {
		t.Errorf("the other server is said to be at %s too", at)
	}
	a.try().want(t, 200, "")
	b.beat(true)
	f.wantAt(fid, b)
}

// A new machine gets the address that is the name of a server which lives elsewhere now.
func TestNameOfAnotherServer(t *testing.T) {
	f := start(t, nil)
	old := f.identified("oldserver")
	old.beat(true)
	fid := f.assign("").FID
	fresh := f.volumeServer("dc1", "r1", 7) // stands for the new machine at the old one's address
	moved := old.elsewhere()
	old.locked(func() { // which has begun already
		old.hb.Identity, old.hb.Incarnation = "NEWSERVER1234567", fresh.hb.Incarnation
		old.volumes, old.configs = map[uint32]wire.VolumeInfo{}, map[uint32]wire.VolumeConfig{}
	})
	old.try().want(t, 200, "")
	moved.beat(true)
	f.wantAt(fid, moved)
	var answer wire.HeartbeatReply
	old.try().want(t, 200, `"name"`).into(t, &answer)
	if !strings.HasPrefix(answer.Name, "server-newserver123:") {
		t.Fatalf("%+v", answer)
	}
	old.locked(func() { old.hb.URL, old.hb.Address = answer.Name, old.url })
	old.beat(true)
	f.get("/dir/status").want(t, 200, old.url).want(t, 200, moved.url)
	f.get("/dir/lookup?volumeId=1").want(t, 200, `"locations":[{"url":"`+moved.url)

	// One of an older version can't take another name.
	old.locked(func() { old.hb.URL, old.hb.Address, old.hb.Identity = old.url, "", "" })
	old.try().want(t, 409, "upgrade this server")
}

func TestAddressOfALivingServer(t *testing.T) {
	f := start(t, nil)
	a, b := f.identified("a"), f.identified("b")
	a.beat(true)
	b.beat(true)
	again := b.elsewhere()
	again.locked(func() { again.hb.Address = a.url }) // a wrong -ip or -port
	again.try().want(t, 409, "another volume server reports as "+a.url)
	a.beat(false)
	b.beat(false)
	f.get("/dir/status").want(t, 200, a.url).want(t, 200, b.url)
}

// Until every master has said that it knows the command, no server can move.
func TestMovesWaitForAllMasters(t *testing.T) {
	t.Parallel()
	masters := trio(t)
	leader, away := masters[0], masters[2]
	first := leader.identified("one")
	first.beat(true)
	away.stop()
	first.http.Close()
	second := first.elsewhere()
	second.try().want(t, 409, "upgrade the masters "+away.cfg.Address+",")
	leader.get("/dir/status").want(t, 200, first.url)
	away.run()
	leaderFirst(masters)
	second.try().want(t, 200, "")
	leader.replicated(masters...)
	for _, f := range masters {
		f.expect("all masters to know", f.m.node.AddressOf(state.ServerID(first.url)) == second.url)
	}
	third := second.elsewhere()
	second.http.Close()
	away.stop() // it knew
	third.beat(true)
}

func TestWhatMastersKnow(t *testing.T) {
	f := start(t, nil)
	if known := f.m.node.AskCommands(f.cfg.Address); known != state.Kinds() {
		t.Errorf("a master of this version knows %d commands, not %d", known, state.Kinds())
	}
	if known := f.m.node.AskCommands(f.volumeServer("", "", 1).url); known != 0 { // whoever does not know the question
		t.Errorf("%d", known)
	}
}

// Two servers were first started with one address, which no other host can reach. The one that gets another address later
// takes nothing from the one that holds the volumes.
func TestTwoServersThatBeganAsOne(t *testing.T) {
	f := start(t, nil)
	a := f.identified("a")
	a.beat(true)
	f.assign("")
	b := f.identified("SECONDSERVER")
	b.locked(func() { b.hb.URL, b.hb.Address = a.url, b.url })
	a.http.Close()
	b.try().want(t, 200, `"name":"server-secondserver:`)
	a.try().want(t, 200, "")
	f.get("/dir/lookup?volumeId=1").want(t, 200, a.url)
	// If it is the one that holds them, it keeps the name.
	b.locked(func() { b.volumes = a.copies() })
	b.try().want(t, 200, "")
	f.get("/dir/lookup?volumeId=1").want(t, 200, b.url)
	a.try().want(t, 200, `"name":"server-a:`)
}

// A server whose address another one has got is nowhere, also for the next leader, until it reports.
func TestServerThatIsNowhere(t *testing.T) {
	f := start(t, nil)
	a, b := f.identified("a"), f.identified("b")
	a.beat(true)
	fid := f.assign("").FID
	b.beat(true)
	a.locked(func() { a.hb.Identity, a.hb.URL, a.hb.Address = "b", b.url, a.url })
	a.hb.Incarnation++
	b.http.Close()
	held := a.copies()
	a.locked(func() { a.volumes = map[uint32]wire.VolumeInfo{} })
	a.try().want(t, 200, "")
	for range 2 {
		f.get("/dir/lookup?volumeId=1").want(t, 503, "do not respond")
		f.get("/"+fid).want(t, 503, "do not respond")
		f.wantReason(1, "once "+a.url, "start it again")
		f.get("/dir/assign?count=1&dataNode="+a.url).want(t, 200, a.url)
		f.stop()
		f.run()
		a.try().want(t, 200, "")
	}
	back := f.identified("a")
	back.locked(func() { back.hb.URL, back.hb.Address, back.volumes = a.url, back.url, held })
	back.beat(true)
	f.get("/dir/lookup?volumeId=1").want(t, 200, back.url)
	f.wantReason(1)

	back.locked(func() { back.hb.Address = "nonsense" })
	back.try().want(t, 400, "nonsense")
}
