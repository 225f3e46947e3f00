package report

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weed/internal/wire"
)

// leader takes heartbeats as a master does, or as one of the first release.
type leader struct {
	older    bool
	heard    bool
	sequence uint64
	copies   map[uint32]wire.VolumeInfo
}

func (l *leader) take(hb *wire.Heartbeat) *wire.HeartbeatReply {
	reply := &wire.HeartbeatReply{Leader: "a", Packed: !l.older}
	follows := l.heard && (hb.Sequence == l.sequence+1 || !l.older && hb.Since != 0 && hb.Since <= l.sequence)
	switch {
	case l.heard && hb.Sequence <= l.sequence:
		return reply
	case !hb.Full && !follows:
		reply.Resend = true
		return reply
	case hb.Full:
		l.copies = map[uint32]wire.VolumeInfo{}
	}
	l.heard, l.sequence = true, hb.Sequence
	volumes := hb.Volumes
	if hb.Packed != nil {
		volumes, _ = wire.UnpackVolumes(hb.Packed)
	}
	for _, v := range volumes {
		l.copies[v.ID] = v
	}
	for _, id := range hb.Gone {
		delete(l.copies, id)
	}
	return reply
}

// Whatever is lost, requests or answers, and however often leaders change: a leader that has taken a report knows what there was.
func TestLeadersKnowWhatThereIs(t *testing.T) {
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 1))
		r := New([]string{"a", "b"}, time.Second)
		l := &leader{older: seed%3 == 0}
		here := map[uint32]wire.VolumeInfo{}
		taken := 0
		for range 200 {
			for range rng.IntN(3) {
				id := rng.Uint32N(8) + 1
				if rng.IntN(2) == 0 {
					delete(here, id)
				} else {
					here[id] = wire.VolumeInfo{ID: id, SizeBytes: rng.Uint64N(5)}
				}
			}
			var now []wire.VolumeInfo
			for _, id := range slices.Sorted(maps.Keys(here)) {
				now = append(now, here[id])
			}
			hb := &wire.Heartbeat{}
			master := r.Master()
			r.Compose(hb, now)
			if packed := r.Path() == wire.PathHeartbeatPacked; packed != (hb.Packed != nil) && len(now) > 0 || packed && l.older {
				t.Fatalf("seed %d: %+v goes to %s", seed, hb, r.Path())
			}
			chance := rng.IntN(10)
			switch {
			case chance == 0: // the request is lost
				r.Missed(true)
				continue
			case master == "b":
				r.Answered(&wire.HeartbeatReply{Leader: "a"})
				continue
			case chance == 1:
				l = &leader{older: l.older} // a new term
			}
			reply := l.take(hb)
			if chance == 2 { // the answer is lost
				r.Missed(false)
				continue
			}
			if r.Answered(reply) {
				taken++
				if !maps.Equal(l.copies, here) {
					t.Fatalf("seed %d: there is %v, the leader knows %v", seed, here, l.copies)
				}
			}
		}
		if taken < 50 {
			t.Errorf("seed %d: only %d heartbeats of 200 were taken in", seed, taken)
		}
	}
}

// Without a leader a server tells nothing of its volumes, and asks ever more rarely.
func TestMastersWithoutALeaderGetLittleToRead(t *testing.T) {
	r := New([]string{"a", "b", "c"}, 5*time.Second)
	copies := make([]wire.VolumeInfo, 1000)
	var waits []time.Duration
	for range 3 * 10 {
		hb := &wire.Heartbeat{}
		r.Compose(hb, copies)
		if hb.Full || len(hb.Volumes)+len(hb.Packed) > 0 {
			t.Fatalf("it tells of %d volumes", len(hb.Volumes))
		}
		if r.Missed(false) {
			waits = append(waits, r.Wait())
		} else if r.Wait() != 0 {
			t.Fatal("the next master has to wait")
		}
	}
	if len(waits) != 10 || waits[0] > RetryDelay || waits[0] < RetryDelay/2 {
		t.Errorf("it waits %v", waits)
	}
	for _, wait := range waits[5:] {
		if wait < 2*time.Second || wait > 5*time.Second {
			t.Errorf("it waits %v", waits)
		}
	}
}

// A leader that was too slow for a full report gets more time for the next one, though it answers short ones at once.
func TestSlowLeadersGetTime(t *testing.T) {
	r := New([]string{"a"}, 2*time.Second)
	for _, want := range []time.Duration{2 * time.Second, 4 * time.Second, 8 * time.Second, MaxTimeout} {
		r.Compose(&wire.Heartbeat{}, nil)
		r.Answered(&wire.HeartbeatReply{Leader: "a", Resend: true})
		if r.Timeout() != want {
			t.Errorf("a full report gets %v, want %v", r.Timeout(), want)
		}
		r.Compose(&wire.Heartbeat{}, nil)
		r.Missed(true)
	}
	r.Compose(&wire.Heartbeat{}, nil)
	r.Answered(&wire.HeartbeatReply{Leader: "a", Resend: true})
	r.Compose(&wire.Heartbeat{}, nil)
	if !r.Answered(&wire.HeartbeatReply{Leader: "a"}) || r.Timeout() != 2*time.Second {
		t.Errorf("when all is well a heartbeat gets %v", r.Timeout())
	}
}

// A leader that has enough to do hears that the server is there, and nothing more until its turn has come.
func TestServersWaitForTheirTurn(t *testing.T) {
	r := New([]string{"a"}, time.Second)
	for range 5 {
		hb := &wire.Heartbeat{}
		if r.Compose(hb, []wire.VolumeInfo{{ID: 1}}); hb.Full || len(hb.Volumes) > 0 || hb.Held != 1 {
			t.Fatalf("%+v", hb)
		}
		r.Answered(&wire.HeartbeatReply{Leader: "a", Resend: true, Later: true})
		if r.Wait() != 250*time.Millisecond {
			t.Errorf("it waits %v", r.Wait())
		}
	}
	r.Answered(&wire.HeartbeatReply{Leader: "a", Resend: true})
	if hb := (&wire.Heartbeat{}); r.Wait() != 0 {
		t.Errorf("it waits %v", r.Wait())
	} else if r.Compose(hb, []wire.VolumeInfo{{ID: 1}}); !hb.Full || len(hb.Volumes) != 1 {
		t.Errorf("%+v", hb)
	}
}

func TestOnlyLargeClustersBackOff(t *testing.T) {
	for fellows, backsOff := range map[int]bool{1: false, wire.FellowCount: true} {
		r := New([]string{"m:1"}, 5*time.Second)
		r.Among(fellows)
		for range 10 {
			r.Missed(false)
		}
		if r.Wait() > RetryDelay != backsOff {
			t.Errorf("among %d servers it waits %v", fellows, r.Wait())
		}
	}
}

func TestLargeClustersStayOnceWithAMasterWithoutLeader(t *testing.T) {
	r := New([]string{"m:1", "m:2"}, 4*time.Second)
	if r.Among(1); r.Stays() {
		t.Error("a server of a small cluster waits")
	}
	if r.Among(wire.FellowCount); !r.Stays() || r.Wait() < 2*time.Second || !r.Lost() || r.Master() != "m:1" {
		t.Errorf("it waits %v, and turns to %s", r.Wait(), r.Master())
	}
	if r.Stays() {
		t.Error("it stays with a master that may be cut off")
	}
	if r.Missed(false); r.Master() != "m:2" || !r.Stays() {
		t.Errorf("it does not wait with the next master, %s", r.Master())
	}
}
