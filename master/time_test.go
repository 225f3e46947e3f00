package master

import (
	"reflect"
	"time"

	"weed/master/internal/async/asynctest"
)

// The controllers of a fixture run only when the test lets them. A request returns when the rounds and jobs that it has triggered have
// ended. Ticks come from pass and pulses, and while a request waits for a deadline. So a test acts, and then asserts.

// report lets servers send heartbeats until they have nothing new to report or to learn. Real servers also report changes at once.
// No time passes.
func (f *fixture) report(servers ...*volumeServer) {
	f.Helper()
	const endless = 1000
	for range endless {
		before := f.m.node.Machine.Revision()
		for _, v := range servers {
			v.beat(false)
		}
		news := f.m.node.Machine.Revision() != before
		for _, v := range servers {
			v.locked(func() { news = news || !reflect.DeepEqual(v.volumes, v.told) })
		}
		if !news {
			return
		}
	}
	f.Fatal("the master never stops changing volumes")
}

// pass lets time pass. The servers report after each heartbeat interval, and all other servers are silent.
func (f *fixture) pass(d time.Duration, servers ...*volumeServer) {
	f.Helper()
	for ; d > 0; d -= f.cfg.Pulse {
		f.clock.Advance(min(d, f.cfg.Pulse))
		f.report(servers...)
	}
}

// pulses lets n heartbeat intervals pass, so each controller runs n regular rounds. Rounds of the same tick run in any order: a
// controller that needs the result of another controller may take one more interval.
func (f *fixture) pulses(n int, servers ...*volumeServer) {
	f.Helper()
	f.pass(time.Duration(n)*f.cfg.Pulse, servers...)
}

// warmUp lets the time pass in which a new leader waits for reports, and decides little.
func (f *fixture) warmUp(servers ...*volumeServer) {
	f.Helper()
	f.pass(f.m.leadership.Latest().Term.WarmUpEnd.Sub(f.clock.Now()), servers...)
}

// waiting sends a request that must wait for a heartbeat or for a later time. response returns its response, which must have come by then.
func (f *fixture) waiting(method, path string) (response func() reply) {
	f.Helper()
	req, responded := f.request(method, path, "", ""), make(chan reply, 1)
	f.clock.Go(func() { responded <- f.roundTrip(req) })
	f.clock.Settle()
	if len(responded) > 0 {
		f.Fatalf("%s has not waited: %+v", path, <-responded)
	}
	return func() reply {
		f.Helper()
		f.expect("a response to "+path, len(responded) > 0)
		return <-responded
	}
}

func (f *fixture) expect(what string, holds bool) {
	f.Helper()
	if !holds {
		f.Fatal("expected", what)
	}
}

// poll waits in real time for something outside the clock: Raft, or bytes on a socket. The controllers get no ticks meanwhile.
func (f *fixture) poll(what string, done func() bool) {
	f.Helper()
	look := time.NewTicker(5 * time.Millisecond)
	defer look.Stop()
	for end := time.Now().Add(asynctest.HangTimeout); !done(); <-look.C {
		if time.Now().After(end) {
			f.Fatal("waited in vain for", what)
		}
	}
}
