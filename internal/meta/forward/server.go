package forward

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"weed/filer/store"
	"weed/internal/meta/capability"
	"weed/internal/meta/format"
	"weed/internal/task/pause"
)

// Backend is the store of a member that leads.
type Backend struct {
	Store   store.Store
	Buckets store.Buckets
	Can     capability.Store
	Rows    capability.Buckets
	Members format.Census // asks the members of the group, but not their clients
	// Raised reports whether the store has a format after the first. It is called for every operation of release 0.3.0.
	Raised func() bool
	// AllowsStripes reports whether the store has the format for stripes.
	AllowsStripes func() bool
}

// Status is what a member tells its clients.
type Status struct {
	Leads  bool
	Term   uint64 // of two members that say that they lead, the one with the higher term does
	Leader string // as far as the member knows
	// The rest counts only from the leader.
	Copies        int
	Spread        store.Spread
	TakesContents bool
	Damage        string
	Degraded      string   // see store.Degradable
	Unsound       []string `codec:"-"` // the members that Degraded names

	// Store is the clusterid.Line in the member's copy, and counts from every member. Releases up to 0.7.0 set neither field.
	Store      uint64 `codec:"-"`
	NamesStore bool   `codec:"-"`
}

// Member is the member of a group that a Server belongs to.
type Member interface {
	// Serve calls do if the member leads, and has applied all that was acknowledged. It returns the error of do, or ErrNotLeader.
	Serve(ctx context.Context, do func(*Backend) error) error
	// Status returns the status, and a channel that is closed when Leads may have changed.
	Status() (Status, <-chan struct{})
}

// Server serves the operations of clients on one member.
type Server struct {
	member Member

	mu    sync.Mutex
	links map[*link]struct{}
}

// NewServer returns a server without connections.
func NewServer(m Member) *Server { return &Server{member: m, links: map[*link]struct{}{}} }

// Serve serves a connection until it or ctx ends, and closes the connection.
func (s *Server) Serve(ctx context.Context, conn net.Conn) {
	var l *link
	serve := func(ctx context.Context, v version, op byte, args []byte) []byte {
		if theirs := l.theirs.Load(); theirs != nil && theirs.format < format.Stripes {
			ctx = context.WithValue(ctx, beforeStripes{}, true)
		}
		return s.serve(ctx, v, op, args)
	}
	// A client that stands still will want its replies, and goes on with its reads.
	bears := func(silent time.Duration) bool { return silent < pause.Limit }
	l = newLink(ctx, conn, end{serve: serve, bears: bears, hear: func(version, []byte) error { return nil }, status: func(v version) ([]byte, <-chan struct{}) {
		status, changed := s.member.Status()
		return encode(v, &status), changed
	}})
	s.mu.Lock()
	s.links[l] = struct{}{}
	s.mu.Unlock()
	_ = l.run() // clients come and go
	s.mu.Lock()
	delete(s.links, l)
	s.mu.Unlock()
}

// Disconnect ends all connections. Their clients repeat their reads at the leader, and connect again.
func (s *Server) Disconnect() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for l := range s.links {
		l.stop(ErrNotLeader)
	}
}

func (s *Server) serve(ctx context.Context, v version, op byte, args []byte) []byte {
	ctx, op, args = detachToken(ctx, op, args)
	if o := operations[op]; o != nil {
		return o.serve(ctx, s, v, args)
	}
	return encode(v, &reply[none]{Error: describe(fmt.Errorf("%w operation %d: %w", errUnknown, op, errUpgrade))})
}

func (s *Server) connected() []*link {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.links))
}

// held asks all clients which of some chunks they are reading. A client that does not answer is gone, and so are its reads.
func (s *Server) held(ctx context.Context, fids []string) (held []string, _ error) {
	links := s.connected()
	answers := make([][]string, len(links))
	var group sync.WaitGroup
	errs := make([]error, len(links))
	for i, l := range links {
		group.Go(func() {
			v := l.version()
			if answer, err := l.call(ctx, v, heldID, encode(v, &fids)); err == nil {
				errs[i] = decode(v, answer, &answers[i], skip)
			}
		})
	}
	group.Wait()
	return slices.Concat(answers...), errors.Join(errors.Join(errs...), ctx.Err())
}
