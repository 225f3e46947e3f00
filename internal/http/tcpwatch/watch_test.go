package tcpwatch

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"
)

const idle = 30 * time.Second

func TestGone(t *testing.T) {
	for _, test := range []struct {
		name string
		s    State
		want bool
	}{
		{"a paused reader answers every probe", State{Unanswered: 0, SinceAck: 2 * time.Minute}, false},
		{"the answer to a probe is on its way", State{Unanswered: 1, SinceAck: 2 * time.Minute}, false},
		{"two probes were lost, one is on its way", State{Unanswered: 3, SinceAck: 6 * time.Minute}, false},
		{"a short outage", State{Unanswered: 6, SinceAck: idle - 1}, false},
		{"gone", State{Unanswered: lostPackets, SinceAck: idle}, true},
	} {
		if got := test.s.gone(idle); got != test.want {
			t.Errorf("%s: gone is %v", test.name, got)
		}
	}
}

// pair returns a watched connection and its client.
func pair(t *testing.T, w *Watch) (*Conn, *net.TCPConn) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	client, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	server, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	raw, err := server.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	return w.Add(server.(*net.TCPConn), raw), client.(*net.TCPConn)
}

// A write that takes long goes on as long as the client answers, and who else is waiting decides how much it must take.
func TestLook(t *testing.T) {
	alive := State{Pending: true, SinceAck: 2 * time.Minute, Unanswered: 1}
	for name, test := range map[string]struct {
		before func(*Watch, *Conn)
		state  func(look int) State
		cutAt  int // look at which the write is broken off, 0 for never
	}{
		"paused":             {state: func(int) State { return alive }},
		"gone":               {state: func(int) State { return State{Unanswered: 9, SinceAck: idle} }, cutAt: 2},
		"paused, crowded":    {before: func(w *Watch, _ *Conn) { w.Crowded() }, state: func(int) State { return alive }, cutAt: 2 + looksPerIdle},
		"paused, in a hurry": {before: func(_ *Watch, c *Conn) { c.Hurry(true) }, state: func(int) State { return alive }, cutAt: 2 + looksPerIdle},
		"slow, crowded": {before: func(w *Watch, _ *Conn) { w.Crowded() }, state: func(look int) State {
			return State{Acked: uint64(look / looksPerIdle)}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w, look, now := New(idle), 0, time.Now()
			w.now = func() time.Time { return now }
			w.read = func(syscall.RawConn) (State, bool) { return test.state(look), true }
			c, _ := pair(t, w)
			c.Begin()
			for look = 1; look <= 1000 && !c.isCut.Load(); look++ {
				if test.before != nil {
					test.before(w, c)
				}
				w.look()
				now = now.Add(idle / looksPerIdle)
			}
			if look--; test.cutAt == 0 && c.isCut.Load() || test.cutAt > 0 && look != test.cutAt {
				t.Errorf("after %d looks, broken off: %v; want %d", look, c.isCut.Load(), test.cutAt)
			}
			if _, err := c.tcp.Write([]byte("x")); c.isCut.Load() != errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("then a write returns %v", err)
			}
		})
	}
}

// A connection on which nothing is written is nobody's business, and neither is a write that has just begun.
func TestLookPassesOver(t *testing.T) {
	w := New(idle)
	w.read = func(syscall.RawConn) (State, bool) { t.Error("looked at"); return State{}, true }
	c, _ := pair(t, w)
	w.look()
	w.look()
	c.Begin()
	w.look()
	c.End()
	w.look()
	w.look()
}

// fill writes until the client has taken size bytes.
func fill(c *Conn, size int) <-chan error {
	done := make(chan error, 1)
	go func() {
		c.Begin()
		_, err := c.tcp.Write(bytes.Repeat([]byte("x"), size))
		c.End()
		done <- errors.Join(err, c.Close())
	}()
	return done
}

func until(t *testing.T, what string, ok func() bool) {
	t.Helper()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for late := time.After(30 * time.Second); !ok(); {
		select {
		case <-tick.C:
		case <-late:
			t.Fatal("waited in vain until", what)
		}
	}
}

// A client that reads nothing for many idle times gets everything, also what was in the kernel when the server was done.
func TestPausedReader(t *testing.T) {
	w := New(4 * time.Millisecond)
	go w.Run()
	defer w.Stop()
	for name, size := range map[string]int{"in the middle": 16 << 20, "at the end": 200 << 10} {
		t.Run(name, func(t *testing.T) {
			c, client := pair(t, w)
			if size < 1<<20 { // some systems would take it all at once
				if err := client.SetReadBuffer(64 << 10); err != nil {
					t.Fatal(err)
				}
			}
			done := fill(c, size)
			until(t, "the write or the end waits", func() bool { return c.began.Load() != 0 })
			from := w.looks.Load()
			until(t, "a hundred idle times have passed", func() bool { return w.looks.Load() > from+100*looksPerIdle })
			got, err := io.Copy(io.Discard, client)
			if err != nil || got != int64(size) {
				t.Errorf("%d of %d bytes, %v", got, size, err)
			}
			if err := <-done; err != nil {
				t.Error(err)
			}
		})
	}
}

// A client that needs nothing more holds nobody up.
func TestCloseAtOnce(t *testing.T) {
	w := New(idle)
	c, client := pair(t, w)
	done := fill(c, 1000)
	if got, err := io.Copy(io.Discard, client); got != 1000 || err != nil {
		t.Error(got, err)
	}
	if err := <-done; err != nil {
		t.Error(err)
	}
	if len(w.conns) != 0 {
		t.Error("the watch remembers a closed connection")
	}
}

func TestOnlySlowClientsAreCut(t *testing.T) {
	for _, client := range []struct {
		takes        uint64 // in each slowTime
		writing, cut bool
	}{{0, true, true}, {slowBytes - 1, true, true}, {slowBytes, true, false}, {0, false, false}} {
		w, now, state := New(time.Minute), time.Now(), State{}
		w.now, w.read = func() time.Time { return now }, func(syscall.RawConn) (State, bool) { return state, true }
		c := w.Add(new(net.TCPConn), nil)
		if client.writing {
			c.Begin()
		}
		cutIfSlow := c.CutIfSlow()
		for range 3 {
			cutIfSlow()
			now, state.Acked = now.Add(slowTime), state.Acked+client.takes
		}
		if c.isCut.Load() != client.cut {
			t.Errorf("%+v: cut is %v", client, !client.cut)
		}
	}
}
