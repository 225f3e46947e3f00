package raftstore

import (
	"net"
	"sync"
	"testing"
	"time"
)

// holder holds back the replies that one server gets on Raft's connections.
type holder struct {
	mu   sync.Mutex
	of   string         // the server; "" for none
	held map[string]int // replies, by the server that sent them
	pass chan struct{}  // closed to let through what is held
}

type heldConn struct {
	net.Conn
	from, to string
	holder   *holder
	isRaft   bool
}

func (c *heldConn) Write(b []byte) (int, error) {
	if len(b) > 2 && b[0] == DialByte && b[1] == channelRaft {
		c.isRaft = true
	}
	return c.Conn.Write(b)
}

func (c *heldConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	h := c.holder
	h.mu.Lock()
	pass := h.pass
	hold := c.isRaft && h.of == c.from && err == nil
	if hold {
		h.held[c.to]++
	}
	h.mu.Unlock()
	if hold {
		<-pass
	}
	return n, err
}

// letThrough delivers what is held, and holds what the server gets afterwards if that is of.
func (h *holder) letThrough(of string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.of = of
	close(h.pass)
	h.held, h.pass = map[string]int{}, make(chan struct{})
}

func (h *holder) holds(from string) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.held[from]
}

// TestLeaseOfLateReplies: replies to requests that were sent before a leader asks whether it leads confirm it, but its lease
// began with the requests.
func TestLeaseOfLateReplies(t *testing.T) {
	t.Parallel()
	h := &holder{held: map[string]int{}, pass: make(chan struct{})}
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		for _, n := range ns {
			n.adapt = func(c *Config) {
				c.Timeouts.Heartbeat = 2 * time.Second
				dial := c.Dial
				c.Dial = func(to string, timeout time.Duration) (net.Conn, error) {
					conn, err := dial(to, timeout)
					return &heldConn{Conn: conn, from: n.id, to: to, holder: h}, err
				}
			}
		}
		ns.start()
		defer h.letThrough("")
		const tries = 5 // the question may come to Raft after the replies were let through
		for range tries {
			leader := ns.leader(t)
			h.letThrough(leader.id)
			held := time.Now()
			await(t, "all requests of the leader wait for replies", func() bool {
				for _, n := range ns.without(leader) {
					if h.holds(n.id) < 2 && time.Since(held) < time.Second { // heartbeats, and the log
						return false
					}
				}
				return true
			})
			asked := time.Now()
			type answer struct {
				since time.Time
				err   error
			}
			answers := make(chan answer, 1)
			go func() {
				since, err := leader.VerifyLeader(t.Context())
				answers <- answer{since, err}
			}()
			await(t, "the question has come to Raft", func() bool { return time.Since(asked) > 50*time.Millisecond })
			h.letThrough(leader.id)
			await(t, "an answer", func() bool {
				if len(answers) == 0 && time.Since(asked) > 200*time.Millisecond {
					h.letThrough("")
				}
				return len(answers) > 0
			})
			h.letThrough("")
			if a := <-answers; a.err == nil && a.since.Before(asked) {
				return
			}
		}
		t.Error("the lease was counted from when the leader asked")
	})
}

func TestConfirmedByMajority(t *testing.T) {
	t.Parallel()
	began := time.Now()
	at := func(seconds int) time.Time { return began.Add(time.Duration(seconds) * time.Second) }
	var c confirmed
	voters := []string{"a", "b", "c", "d", "e"}
	since := func(term uint64, voters ...string) time.Time { return c.since(term, voters, "a", at(9)) }
	c.note("b", 3, at(1))
	if got := since(3, voters...); !got.IsZero() {
		t.Errorf("two of five are no majority: %v", got)
	}
	c.note("c", 3, at(5))
	c.note("c", 3, at(4)) // which was overtaken
	c.note("d", 2, at(6)) // of an earlier term
	c.note("x", 3, at(8)) // who does not vote
	if got := since(3, voters...); got != at(1) {
		t.Errorf("%v, want the time of the third voter", got)
	}
	if got := since(3, "a", "b", "c"); got != at(5) {
		t.Errorf("%v, want the time of the second voter", got)
	}
	if got := since(4, voters...); !got.IsZero() {
		t.Errorf("nobody has confirmed the next term: %v", got)
	}
	if got := since(4, "a"); got != at(9) {
		t.Errorf("who votes alone is confirmed when it asks: %v", got)
	}
	if got := since(4, "b"); !got.IsZero() {
		t.Errorf("who has no vote: %v", got)
	}
	c.renounce()
	c.note("b", 3, began) // before
	if got := since(3, "a", "b", "c"); !got.IsZero() {
		t.Errorf("after a hand-over: %v", got)
	}
}
