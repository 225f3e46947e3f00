package forward

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weed/filer/objects"
	"weed/filer/objects/objectstest"
	"weed/filer/store"
	"weed/filer/store/storetest"
	"weed/filer/store/storetest/memory"
	"weed/internal/meta/capability"
	"weed/internal/task/pause"
)

// fakeMember leads while its term is above 0.
type fakeMember struct {
	backend *Backend
	server  *Server
	term    atomic.Uint64
	old     atomic.Bool // new connections speak as release 0.3.0 does
	raised  atomic.Bool
	store   atomic.Uint64
	after   atomic.Pointer[func()] // runs once, between an operation and its reply
	resumes atomic.Int64           // until this Unix time it sends no status; only for tests in fake time

	mu    sync.Mutex
	conns []net.Conn
}

func (m *fakeMember) Serve(_ context.Context, do func(*Backend) error) error {
	if m.term.Load() == 0 {
		return ErrNotLeader
	}
	err := do(m.backend)
	if after := m.after.Swap(nil); after != nil {
		(*after)()
	}
	return err
}

func (m *fakeMember) Status() (Status, <-chan struct{}) {
	pause.For(context.Background(), time.Until(time.Unix(m.resumes.Load(), 0)))
	return Status{Leads: m.term.Load() > 0, Term: m.term.Load(), Copies: 2, Store: m.store.Load(), NamesStore: true}, nil
}

func (m *fakeMember) cutConnections() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, conn := range m.conns {
		_ = conn.Close()
	}
}

// fakeGroup is two members on one store. The first leads.
type fakeGroup [2]*fakeMember

func newGroup(t *testing.T) fakeGroup { return newGroupWith(t, storetest.Options()) }

func newGroupWith(t *testing.T, opts store.Options) (g fakeGroup) {
	s := memory.New(opts)
	buckets, err := s.Buckets()
	if err != nil {
		t.Fatal(err)
	}
	for i := range g {
		g[i] = &fakeMember{}
		g[i].backend = &Backend{Store: s, Buckets: buckets, Rows: capability.OfBuckets(buckets), Members: noMembers{}, Raised: g[i].raised.Load, AllowsStripes: g[i].raised.Load}
		g[i].server = NewServer(g[i])
	}
	g[0].term.Store(1)
	return g
}

func (g fakeGroup) client(t *testing.T) *Client {
	var servers sync.WaitGroup
	c := NewClient(Config{Peers: []string{"0", "1"}, Dial: func(_ context.Context, address string) (net.Conn, error) {
		m := g[address[0]-'0']
		ours, theirs := net.Pipe()
		m.mu.Lock()
		m.conns = append(m.conns, theirs)
		m.mu.Unlock()
		servers.Go(func() {
			if n, _ := theirs.Read(make([]byte, 1)); n == 1 {
				m.server.Serve(context.Background(), theirs)
			}
		})
		if m.old.Load() {
			return asOld(ours, &servers), nil
		}
		return ours, nil
	}})
	t.Cleanup(func() {
		_ = c.Close()
		servers.Wait()
	})
	return c
}

func TestClientIsAStore(t *testing.T) {
	one := func(t *testing.T) store.Store { return newGroup(t).client(t) }
	two := func(t *testing.T) (a, b store.Store) {
		g := newGroup(t)
		return g.client(t), g.client(t)
	}
	storetest.Run(t, one)
	storetest.RunBuckets(t, one)
	storetest.RunShared(t, 100, two)
	storetest.RunSharedBuckets(t, 100, two)
}

func TestClientOfAnOldMemberIsAStore(t *testing.T) {
	one := func(t *testing.T) store.Store {
		g := newGroup(t)
		g[0].old.Store(true)
		return g.client(t)
	}
	storetest.RunSteps(t, 30, one)
}

func TestRefusedChangeGoesToTheNextLeader(t *testing.T) {
	g := newGroup(t)
	c := g.client(t)
	if err := c.Ping(t.Context()); err != nil {
		t.Fatal(err)
	}
	g[0].term.Store(0)
	g[1].term.Store(2)
	if _, err := c.SetSetting(t.Context(), "name", 0, []byte("value")); err != nil {
		t.Error(err)
	}
}

// A change without a reply has an unknown outcome: a second try would meet the first one. A read is sent again.
func TestOnlyReadsAreRepeated(t *testing.T) {
	g := newGroup(t)
	c, cut := g.client(t), g[0].cutConnections
	g[0].after.Store(&cut)
	if _, err := c.SetSetting(t.Context(), "name", 0, []byte("value")); !errors.Is(err, store.ErrUnavailable) || errors.Is(err, store.ErrConflict) {
		t.Errorf("the change: %v", err)
	}
	g[0].after.Store(&cut)
	if value, _, err := c.Setting(t.Context(), "name"); err != nil || string(value) != "value" || g[0].after.Load() != nil {
		t.Errorf("the read: %q, %v", value, err)
	}
}

func TestReadsOfOtherClientsAreKnown(t *testing.T) {
	g := newGroup(t)
	reader, deleter := g.client(t), g.client(t)
	reader.ShareReads(func(fids []string) []string {
		return slices.DeleteFunc(fids, func(fid string) bool { return fid != "b" })
	})
	if err := reader.Ping(t.Context()); err != nil {
		t.Fatal(err)
	}
	if held, err := deleter.BeingRead(t.Context(), []string{"a", "b", "c"}); err != nil || !slices.Equal(held, []string{"b"}) {
		t.Errorf("%q, %v", held, err)
	}
}

// Release 0.3.0 reads and writes these bytes.
func TestProtocolIsUnchanged(t *testing.T) {
	got := fmt.Sprintf("%x\n%x\n%x\n%x\n%x\n%x\n%x\n%x", encode(positional, &Status{}), encode(positional, &reply[store.Page]{Result: store.Page{Rows: make([]store.Row, 1)}}),
		encode(positional, &changeArgs{Change: store.Change{Edits: make([]store.Edit, 1), Detach: make([]store.Run, 1), Takes: make([]store.TreeFile, 1)}}),
		encode(positional, &putArgs{Effects: store.Effects{Uses: make([]store.Use, 1)}}), encode(positional, &listArgs{}), encode(positional, &pagesArgs{Wanted: make([]store.PageRequest, 1)}), encode(positional, &store.Claim{}),
		encode(positional, &remoteError{Kinds: describe(store.ErrNotCounted).Kinds}))
	const want = `98c200a00093000000c2a0a0
9292a000949195a0a000c0c0c0c292a0a0
92a09a91960092a0a00000c0c09193a0a0a09192a000c0c000c0920000c2c0
94a00094a0c200c092c09192a000
92a094a0a0c200
92a0919700a0a092a0a000c2c2
95a0a0a000c0
92a0ce00010000`
	if got != want {
		t.Errorf("got\n%s", got)
	}
}

func FuzzServe(f *testing.F) {
	for v := range latestVersion + 1 {
		f.Add(byte(v), opChange.id, encode(v, &changeArgs{Bucket: "b"}))
		f.Add(byte(v), byte(255), []byte{0xc1})
	}
	f.Fuzz(func(t *testing.T, n, op byte, args []byte) {
		g, v := newGroup(t), version(n)%(latestVersion+1)
		g[0].term.Store(0)
		var r reply[any] // in the numbered form an empty result is not sent
		if answer := g[0].server.serve(t.Context(), v, op, args); decode(v, answer, &r, refuse) != nil || r.Error.Text == "" {
			t.Errorf("a follower replied %s", hex.EncodeToString(answer))
		}
	})
}

func TestVersionsThroughAClient(t *testing.T) {
	s, disk := newGroupWith(t, objectstest.Options()).client(t), objectstest.NewDisk()
	b, err := objectstest.Open(disk, s)
	if err != nil {
		t.Fatal(err)
	}
	objectstest.VersionClients(t, 4, 60, func(int) *objects.Buckets { return b })
	if err := b.Quotas().Set(t.Context(), "b", store.Usage{Bytes: 1}); err != nil {
		t.Fatal(err)
	}
	if _, err := b.Put(t.Context(), "b", &objects.Object{Key: "k"}, strings.NewReader("12"), 2, objects.PutOptions{}); !errors.Is(err, store.ErrQuota) {
		t.Errorf("above the quota: %v", err)
	}
	objectstest.End(t, disk, s, b, nil)
}

func TestChangeWaitsForALeaderThatStandsStill(t *testing.T) {
	for name, c := range map[string]struct {
		stop, atMost time.Duration
		nextTerm     uint64
		want         error
	}{
		"it resumes":     {20 * time.Second, 21 * time.Second, 0, nil},
		"it stays away":  {time.Minute, 31 * time.Second, 0, store.ErrUnavailable},
		"it is replaced": {time.Minute, 3 * time.Second, 2, store.ErrUnavailable},
	} {
		synctest.Test(t, func(t *testing.T) {
			g := newGroup(t)
			gateway, began := g.client(t), time.Now()
			g[0].after.Store(new(func() {
				g[0].resumes.Store(time.Now().Add(c.stop).Unix())
				g[1].term.Store(c.nextTerm)
				time.Sleep(c.stop)
			}))
			// A second try would end with ErrConflict.
			if _, err := gateway.SetSetting(t.Context(), "name", 0, []byte("value")); !errors.Is(err, c.want) || time.Since(began) > c.atMost {
				t.Errorf("%s: %v after %v", name, err, time.Since(began))
			}
		})
	}
}

func TestOnlyMembersThatRunGetTimeForASlowElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		g[0].term.Store(0)
		time.AfterFunc(20*time.Second, func() { g[1].term.Store(2) })
		if err := g.client(t).Ping(t.Context()); err != nil {
			t.Error(err)
		}
		began := time.Now()
		refused := NewClient(Config{Peers: []string{"0", "1"}, Dial: func(context.Context, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }})
		defer refused.Close()
		if err := refused.Ping(t.Context()); !errors.Is(err, store.ErrUnavailable) || time.Since(began) > electionTime {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}
