package group

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"weed/internal/meta/format"
	"weed/internal/meta/forward"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/meta/kv/raw"
	"weed/internal/meta/kvstore"
)

// firstFormat returns the format that the first successful request of a client finds.
func firstFormat(t *testing.T, m *testMember) (n format.Number) {
	t.Helper()
	c := m.client()
	await(t, "the store serves", func() (err error) {
		n, _, err = format.Read(t.Context(), c)
		return err
	})
	return n
}

// probedConn lets a test answer the census in the place of a member.
type probedConn struct {
	net.Conn
	answer func() (io.Reader, error)
	status io.Reader
	used   bool
}

func (c *probedConn) Write(p []byte) (n int, err error) {
	if first := !c.used; first && len(p) == 1 && p[0] == forward.Protocol {
		if c.status, err = c.answer(); err != nil {
			return 0, err
		}
	}
	c.used = true
	return c.Conn.Write(p)
}

func (c *probedConn) Read(p []byte) (int, error) {
	if c.status != nil {
		return c.status.Read(p)
	}
	return c.Conn.Read(p)
}

// startProbed starts members whose census gets the result of answer: a status, an error, or with neither the real status.
func startProbed(t *testing.T, answer func() (io.Reader, error)) []*testMember {
	members := newMembers(t, 3)
	for _, m := range members {
		m.cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := m.dial(ctx, address)
			if err != nil {
				return nil, err
			}
			return &probedConn{Conn: conn, answer: answer}, nil
		}
		m.start()
	}
	return members
}

func TestNewGroupServesOnlyInTheLatestFormat(t *testing.T) {
	var refusals atomic.Int32
	var answers atomic.Bool
	members := startProbed(t, func() (io.Reader, error) {
		if answers.Load() {
			return nil, nil
		}
		refusals.Add(1)
		return nil, errors.New("down")
	})
	await(t, "the leader has asked in vain", func() error { return is(refusals.Load() > 4) })
	for _, m := range members {
		if status, _ := (serving{m.running.Load()}).Status(); status.Leads {
			t.Errorf("%s serves before all peers have responded", m.cfg.Address)
		}
	}
	// The first start ends half way.
	for _, m := range members {
		if err := m.stop(); err != nil {
			t.Fatal(err)
		}
	}
	answers.Store(true)
	for _, m := range members {
		m.start()
	}
	if got := firstFormat(t, members[0]); got != format.Latest {
		t.Errorf("format %d", got)
	}
}

func TestSlowPeerIsNoOlderPeer(t *testing.T) {
	var probes atomic.Int32
	members := startProbed(t, func() (io.Reader, error) {
		if probes.Add(1) == 3 { // the first round has reached both peers
			return nil, errors.New("late")
		}
		return nil, nil
	})
	if got := firstFormat(t, members[0]); got != format.Latest {
		t.Errorf("format %d", got)
	}
}

func TestNewGroupWithAnOlderMemberKeepsTheFirstFormat(t *testing.T) {
	// Release 0.3.0 sets the bytes of its abilities to zero.
	members := startProbed(t, func() (io.Reader, error) { return strings.NewReader(string(make([]byte, 64))), nil })
	if got := firstFormat(t, members[0]); got != format.First {
		t.Errorf("format %d", got)
	}
	await(t, "the log says why", func() error {
		return is(strings.Contains(members[0].logged()+members[1].logged()+members[2].logged(), "runs an older release"))
	})
}

// Each machine has run alone before, as the package does after its installation.
func TestGroupIsNewIfItsMembersSetTheirStoresAside(t *testing.T) {
	members := newMembers(t, 3)
	for _, m := range members {
		engine, err := boltkv.Open(m.cfg.Dir, nil)
		if err != nil {
			t.Fatal(err)
		}
		alone := kvstore.New(engine, m.cfg.Options)
		if _, err = alone.SetSetting(t.Context(), raw.SettingID, 0, []byte("id")); errors.Join(err, alone.Close()) != nil {
			t.Fatal(err)
		}
		m.start()
	}
	if got := firstFormat(t, members[0]); got != format.Latest {
		t.Errorf("format %d", got)
	}
}

func TestWipedMemberRaisesNothing(t *testing.T) {
	members := startMembers(t, 3)
	awaitWhole(t, members)
	leader, _ := leaderOf(t, members)
	ageStore(t, leader.client())
	if err := errors.Join(leader.stop(), os.RemoveAll(leader.cfg.Dir)); err != nil {
		t.Fatal(err)
	}
	leader.start()
	awaitWhole(t, members)
	if got := firstFormat(t, leader); got != format.First {
		t.Errorf("format %d", got)
	}
	await(t, "all files are open to older releases", func() error {
		for _, m := range members {
			if m.replica().machine.files.Load().Raised() {
				return errors.New(m.cfg.Address)
			}
		}
		return nil
	})
}
