package stores

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/term/termtest"
	"weed/master/state"
)

type fixture struct {
	*termtest.Fixture
	*Controller
	t *testing.T
}

// begin returns a leader that knows the store "old" at the address a:1. That server has just reported.
func begin(t *testing.T) *fixture {
	f := &fixture{Fixture: termtest.New(t), t: t}
	if _, err := node.Propose(f.Ctx, f.Store, state.SetClusterID(state.ClusterID(clusterid.New()))); err != nil {
		t.Fatal(err)
	}
	f.Controller = New(f.Term, NewBook(f.Node))
	f.exchange()
	f.Pass(time.Hour)
	f.want("accepted", old)
	return f
}

var old = wire.StoreReport{ID: "old", Location: "/old", Server: "a:1"}

func empty(server string) wire.StoreReport {
	return wire.StoreReport{ID: "new", Location: "/new", Server: server, Empty: true, Applies: true}
}

// want sends a report a moment after the last one.
func (f *fixture) want(outcome string, r wire.StoreReport) {
	f.t.Helper()
	f.Pass(time.Millisecond)
	got, v := "accepted", f.Report(&r)
	if v.Pending {
		got = "pending"
	} else if v.Replaces != nil {
		got = "refused for " + v.Replaces.ID
	}
	if got != outcome {
		f.t.Fatalf("%+v is %s, want %s", r, got, outcome)
	}
}

func (f *fixture) warns(kinds ...string) {
	f.t.Helper()
	var got []string
	for _, w := range f.Status().Warnings {
		got = append(got, w.Kind)
	}
	if !slices.Equal(got, kinds) {
		f.t.Fatalf("warnings %v, want %v", got, kinds)
	}
}

func TestDatabaseMayFollowTheStoreInTheDirectory(t *testing.T) {
	follows := func(id, formerID string) wire.StoreReport {
		r := empty("a:1")
		r.ID, r.Former = id, &wire.FormerStore{ID: formerID, Location: "/old"}
		return r
	}
	refuses := func(f *fixture, known string, r wire.StoreReport) {
		t.Helper()
		f.want("pending", r)
		f.Pass(silence)
		f.want("refused for "+known, r)
	}
	refuses(begin(t), "old", follows("new", "another"))

	f := begin(t)
	f.want("accepted", follows("new", "old"))
	f.want("accepted", wire.StoreReport{ID: "new", Location: "/new", Server: "a:1"})
	refuses(f, "new", follows("flushed", "old"))

	f = begin(t)
	f.want("accepted", wire.StoreReport{ID: "old", Location: "migrated", Server: "a:1"})
	refuses(f, "old", follows("flushed", "old"))

	f = begin(t)
	f.want("accepted", wire.StoreReport{ID: "missing", Location: "/missing", Server: "b:1"})
	refuses(f, "missing", follows("new", "old"))
}

func TestEmptyStoreReplacesNoKnownStore(t *testing.T) {
	for _, address := range []string{"a:1", "b:1"} {
		f := begin(t)
		f.want("pending", empty(address)) // the server of the old store has died a moment ago
		f.warns()
		f.Pass(silence)
		f.want("refused for old", empty(address))

		forced := empty(address)
		forced.Forced = true
		f.want("accepted", forced)
		f.warns(wire.StoreMissing)
		again := empty(address)
		again.Joined = true
		f.want("accepted", again) // the flag is needed once

		if err := f.Forget("new"); !errors.Is(err, node.ErrRefused) {
			t.Errorf("forgetting a store in use: %v", err)
		}
		if err := f.Forget("old"); err != nil {
			t.Fatal(err)
		}
		if err := f.Forget("old"); !errors.Is(err, node.ErrNotFound) {
			t.Errorf("forgetting a store twice: %v", err)
		}
		f.warns()
	}
}

func TestSeparateStoresAreAccepted(t *testing.T) {
	for _, address := range []string{"b:1", "a:1"} { // servers on different machines may have the same address
		f := begin(t)
		f.want("pending", empty(address))
		f.want("accepted", old)
		f.want("accepted", empty(address))
		f.warns(wire.StoreDifferent)
	}
}

// A gateway that is started without the flags of its database has an empty directory.
func TestEmptyStoreAtTheAddressOfAStoreInUse(t *testing.T) {
	f := begin(t)
	f.Pass(silence)
	other := old
	other.Server = "b:1"
	f.want("accepted", other)
	f.want("refused for old", empty("a:1"))
}

func TestStoreWithoutNamesBlocksNobody(t *testing.T) {
	f := begin(t)
	f.Pass(silence)
	if err := f.Forget("old"); err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{"first", "second"} {
		tried := empty("a:1")
		tried.ID = id
		f.want("accepted", tried)
		f.Pass(silence)
	}
}

func TestStoreWithNamesIsAlwaysAccepted(t *testing.T) {
	f := begin(t)
	f.Pass(silence)
	f.warns() // all filers are stopped
	f.want("accepted", wire.StoreReport{ID: "other", Location: "/other", Server: "a:1"})
	f.warns(wire.StoreMissing)
}

func TestWarningsOfOneStore(t *testing.T) {
	f := begin(t)
	f.Start()
	r := old
	r.Copies, r.Shared = 1, true
	f.want("accepted", r)
	f.warns(wire.StoreShared)
	f.Volumes(1, f.Join("v:1"), f.Join("v:2"))
	f.Pass(f.Cfg.Pulse)
	f.warns(wire.StoreShared, wire.StoreOneCopy)
	for _, r.Copies = range []int{0, 3} {
		r.Shared = false
		f.want("accepted", r)
		f.warns()
	}
}

func TestBook(t *testing.T) {
	f := begin(t)
	before := f.book.Exchange(wire.StoreRecords{})
	if known := NewBook(f.Node).known(); len(known) != 1 || known[0].Location != "/old" {
		t.Fatalf("after a restart: %+v", known)
	}

	f.Pass(silence)
	if err := f.Forget("old"); err != nil {
		t.Fatal(err)
	}
	f.book.Exchange(before) // from a master that was away
	f.book.Exchange(wire.StoreRecords{Cluster: clusterid.New().String(), Records: []wire.StoreRecord{{ID: "foreign", Revision: 1}}})
	if known := NewBook(f.Node).known(); len(known) != 0 {
		t.Fatalf("after outdated and foreign records: %+v", known)
	}

	if err := os.WriteFile(filepath.Join(f.Cfg.MetaDir, fileName), []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	if now := NewBook(f.Node).Exchange(before); len(now.Records) != 1 {
		t.Fatalf("a damaged file is not rebuilt: %+v", now)
	}
}

// The servers of a store keep their addresses when its metadata moves.
func TestLocationFollowsAMigration(t *testing.T) {
	f := begin(t)
	at := func(server, location, want string) {
		t.Helper()
		f.want("accepted", wire.StoreReport{ID: "old", Location: location, Server: server})
		if got := f.Status().Stores[0].Location; got != want {
			t.Fatalf("after %s has reported %s, the store is at %s, want %s", server, location, got, want)
		}
	}
	at("b:1", "/old", "/old")
	at("a:1", "/new", "/old")
	at("b:1", "/new", "/new")
}

func TestARestoredStoreIsNoSecondStore(t *testing.T) {
	f, restoring := begin(t), old
	restoring.Restoring = true
	f.want("accepted", wire.StoreReport{ID: "former", Location: old.Location, Server: old.Server, Empty: true})
	f.want("accepted", restoring)
	f.warns(wire.StoreRestoring)
	f.want("accepted", wire.StoreReport{ID: "other", Location: "/other", Server: "b:1", Empty: true})
	f.want("accepted", restoring)
	f.warns(wire.StoreRestoring, wire.StoreDifferent)
}

func TestUncheckedStoreIsNotWell(t *testing.T) {
	f, report := begin(t), old
	report.Unchecked = true
	f.want("accepted", report)
	if now := f.Warnings(); len(now) != 1 || now[0].Kind != wire.StoreUnchecked {
		t.Errorf("just after the report, the warnings are %v", now)
	}
	report.LostFiles = 2
	f.want("accepted", report)
	f.warns(wire.StoreLostFiles)
}

func TestRefusalEndsWhenTheMastersTakeThatStoreOver(t *testing.T) {
	f, appeal := begin(t), wire.Appeal{Store: 7, Server: "b:1", Metadata: true}
	if verdict, err := f.Strangers.Appeal(&appeal); verdict.Refusal == "" || len(f.Strangers.warnings()) != 1 {
		t.Fatalf("%+v: %v", verdict, err)
	}
	appeal.Server, appeal.Metadata = "c:1", false
	if verdict, err := f.Strangers.Appeal(&appeal); verdict.Store != appeal.Store {
		t.Fatalf("%+v: %v", verdict, err)
	}
	f.warns(wire.StoreUnchecked)
}

func TestRefusalEndsWhenTheServerHasChangedItsStore(t *testing.T) {
	f, report := begin(t), old
	report.Server = "b:1"
	for _, want := range [][]string{nil, {wire.StoreStrangeMetadata}} { // the second appeal is from another machine with that address
		if verdict, err := f.Strangers.Appeal(&wire.Appeal{Store: 7, Server: "b:1", Metadata: true}); verdict.Refusal == "" {
			t.Fatalf("%+v: %v", verdict, err)
		}
		f.want("accepted", report)
		f.warns(want...)
	}
}
