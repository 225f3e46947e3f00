package identity

import (
	"cmp"
	"context"
	"log/slog"
	"testing"
	"time"

	"weed/filer/store"
	"weed/filer/store/storetest/memory"
	"weed/internal/cluster/clusterid"
	"weed/internal/meta/fence"
	"weed/internal/meta/kv/raw"
)

func look(t *testing.T, i *Identity) Status {
	t.Helper()
	s, err := i.Look(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func newStore(t *testing.T) store.Store {
	s := memory.New(store.Options{FIDs: func([]byte) ([]string, error) { return nil, nil }})
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func TestFirstNameEndsEmptiness(t *testing.T) {
	for name, write := range map[string]func(store.Store) (store.Version, error){
		"file": func(s store.Store) (store.Version, error) {
			return s.Put(t.Context(), "/a", 0, store.Record{Value: []byte{1}}, store.Effects{})
		},
		"bucket": func(s store.Store) (store.Version, error) {
			buckets, _ := s.Buckets()
			return buckets.PutBucket(t.Context(), "photos", 0, []byte{1})
		},
	} {
		s := newStore(t)
		i := New(s, slog.New(slog.DiscardHandler), time.Now)
		before := look(t, i)
		if _, err := write(s); err != nil {
			t.Fatal(err)
		}
		if after := look(t, i); !before.Empty || before.ID == "" || after != (Status{ID: before.ID}) {
			t.Errorf("%s: %+v, then %+v", name, before, after)
		}
	}
}

// restoredAtList is a store whose restore begins just before its first listing.
type restoredAtList struct{ store.Store }

func (s restoredAtList) List(ctx context.Context, _ store.Path, _ store.ListOptions) ([]store.Record, error) {
	_, version, err := s.Setting(ctx, raw.SettingID)
	if err == nil {
		_, err = s.SetSetting(ctx, raw.SettingID, version, []byte("saved"))
	}
	return nil, cmp.Or(err, fence.ErrRestoring)
}

func TestRestoredNamesDoNotCountForTheEarlierID(t *testing.T) {
	if got := look(t, New(restoredAtList{newStore(t)}, slog.New(slog.DiscardHandler), time.Now)); got != (Status{ID: "saved"}) {
		t.Errorf("%+v", got)
	}
}

func TestOnlyRunningServersShareAStore(t *testing.T) {
	s, now := newStore(t), time.Now()
	server := func() *Identity { return New(s, slog.New(slog.DiscardHandler), func() time.Time { return now }) }
	shared := func(i *Identity, cluster clusterid.ID) bool {
		t.Helper()
		look(t, i)
		if err := i.Join(t.Context(), cluster.String()); err != nil {
			t.Fatal(err)
		}
		return look(t, i).Shared
	}
	a, b, ours, theirs := server(), server(), clusterid.New(), clusterid.New()
	for _, cluster := range []clusterid.ID{clusterid.New(), ours, ours.Next()} { // masters that lose their directories, and are recovered
		if shared(a, cluster) {
			t.Fatal("a store with one server is shared")
		}
	}
	if shared(b, theirs) {
		t.Error("a store that another cluster has used before is shared")
	}
	if !shared(a, ours) || !shared(b, theirs) || !shared(a, ours) {
		t.Error("a cluster does not notice the other")
	}
	now = now.Add(sharedFor)
	if shared(a, ours) {
		t.Error("the store is still shared after the other cluster has left")
	}
}
