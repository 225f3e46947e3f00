package keyring

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weed/client"
	"weed/internal/security/secret"
	"weed/internal/wire"
	"weed/s3/access"
	"weed/s3/request"
	"weed/s3/signature"
)

var _ signature.Keys = (*Ring)(nil)
var _ Masters = (*client.Client)(nil)

// fakeMasters keep records as the masters do.
type fakeMasters struct {
	mu    sync.Mutex
	now   wire.S3Keys
	away  error
	lists int // answers that had keys in them
	lose  int // answers to changes that get lost
}

func (m *fakeMasters) S3Keys(_ context.Context, known wire.S3Keys) (wire.S3Keys, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.away != nil || m.now.Same(&known) {
		return known, m.away
	}
	m.lists++
	now := m.now
	now.Cluster, now.Keys = "c", slices.Clone(now.Keys)
	slices.SortFunc(now.Keys, func(a, b wire.S3Key) int { return strings.Compare(a.AccessKey, b.AccessKey) })
	return now, nil
}

func (m *fakeMasters) change(revision uint64, accessKey string, with ...wire.S3Key) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.away != nil {
		return m.away
	}
	if revision != m.now.Revision {
		return client.ErrS3KeysChanged
	}
	m.now.Cluster = "c"
	m.now.Revision++
	m.now.Keys = append(slices.DeleteFunc(slices.Clone(m.now.Keys), func(k wire.S3Key) bool { return k.AccessKey == accessKey }), with...)
	if m.lose--; m.lose >= 0 {
		return client.ErrUnavailable
	}
	return nil
}

func (m *fakeMasters) PutS3Key(_ context.Context, revision uint64, key wire.S3Key) error {
	return m.change(revision, key.AccessKey, key)
}

func (m *fakeMasters) RemoveS3Key(_ context.Context, revision uint64, accessKey string) error {
	return m.change(revision, accessKey)
}

func (m *fakeMasters) goAway(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.away = err
}

// ring returns a Ring that runs until the test ends.
func running(t *testing.T, r *Ring) {
	ctx, cancel := context.WithCancel(t.Context())
	var group sync.WaitGroup
	group.Go(func() { r.Run(ctx) })
	t.Cleanup(func() { cancel(); group.Wait() })
}

// TestRingOverConfiguration: a key that the masters keep has the rights that they say, also if the gateway was started where it is
// in the environment, where keys may do everything.
func TestRingOverConfiguration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		records := Records{Masters: new(fakeMasters), Secret: secret.New()}
		key, err := records.Create(t.Context(), "alice", []string{"Read:photos"})
		if err != nil {
			t.Fatal(err)
		}
		own := access.NewIdentities()
		if err := errors.Join(own.AddAdmin(key.AccessKey, key.Secret), own.AddAdmin("ROOT", "r")); err != nil {
			t.Fatal(err)
		}
		ring := New(Config{Records: records, Own: own})
		running(t, ring)
		time.Sleep(time.Millisecond) // by the clock of the bubble
		if access.Allowed(ring.Of(key.AccessKey), nil, request.GetObject, "b", "a") || !access.Allowed(ring.Of(key.AccessKey), nil, request.GetObject, "photos", "a") {
			t.Error("the key has other rights than the masters say")
		}
		if !access.Allowed(ring.Of("ROOT"), nil, request.GetObject, "b", "a") {
			t.Error("a key of the configuration that the masters don't know has no rights")
		}
		if err := records.Disable(t.Context(), key.AccessKey, true); err != nil {
			t.Fatal(err)
		}
		time.Sleep(1001 * time.Millisecond)
		if _, found := ring.Secret(key.AccessKey); found || ring.Of(key.AccessKey).Name != access.Anonymous {
			t.Error("a disabled key is taken since it is in the environment")
		}
	})
}

// TestRingFollows: what a shell changes counts for a gateway within a second, and what it knows stays without masters.
func TestRingFollows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		masters := &fakeMasters{away: client.ErrUnavailable}
		records := Records{Masters: masters, Secret: secret.New()}
		own := reading(t, `{"identities":[{"name":"file","credentials":[{"accessKey":"F","secretKey":"f"}],"actions":["Read"]}]}`)
		ring := New(Config{Records: records, Own: own})
		if first, err := ring.Begin(t.Context(), nil); first != nil || err != nil { // it has a key, so it waits for nobody
			t.Fatal(first, err)
		}
		running(t, ring)
		masters.goAway(nil)
		key, err := records.Create(t.Context(), "alice", []string{"Read:photos"})
		if err != nil {
			t.Fatal(err)
		}
		knows := func(want bool) {
			t.Helper()
			time.Sleep(1001 * time.Millisecond) // by the clock of the bubble
			if s, found := ring.Secret(key.AccessKey); found != want || found && s != key.Secret {
				t.Fatalf("found %v, want %v", found, want)
			}
		}
		knows(true)
		if who := ring.Of(key.AccessKey); who.Name != "alice" || !access.Allowed(who, nil, request.GetObject, "photos", "a") || access.Allowed(who, nil, request.GetObject, "b", "a") {
			t.Errorf("%+v", who)
		}
		if s, found := ring.Secret("F"); s != "f" || !found || ring.Of("F").Name != "file" || ring.Of("X").Name != access.Anonymous {
			t.Error("the keys of the configuration are not those of their identities")
		}
		masters.goAway(client.ErrUnavailable)
		knows(true)
		masters.goAway(nil)
		lists := masters.lists
		knows(true)
		if masters.lists != lists {
			t.Error("a question without news was answered with all keys")
		}
		if err := records.Disable(t.Context(), key.AccessKey, true); err != nil {
			t.Fatal(err)
		}
		knows(false)
		if ring.Of(key.AccessKey).Name != access.Anonymous {
			t.Error("a disabled key has an identity")
		}
		if err := records.Disable(t.Context(), key.AccessKey, false); err != nil {
			t.Fatal(err)
		}
		knows(true)
		if err := records.Delete(t.Context(), key.AccessKey); err != nil {
			t.Fatal(err)
		}
		knows(false)
		if err := records.Delete(t.Context(), key.AccessKey); !errors.Is(err, ErrNoKey) {
			t.Error(err)
		}
	})
}

func reading(t *testing.T, text string) *access.Identities {
	ids, err := access.ReadIdentities(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return ids
}

// TestOneFirstKey: gateways that begin together, before the masters are there, have one key between them.
func TestOneFirstKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		masters, s := &fakeMasters{away: client.ErrUnavailable, lose: 1}, secret.New()
		var group sync.WaitGroup
		firsts, rings := make([]*Key, 5), make([]*Ring, 5)
		for i := range rings {
			rings[i] = New(Config{Records: Records{Masters: masters, Secret: s}})
			group.Go(func() { firsts[i], _ = rings[i].Begin(t.Context(), nil) })
		}
		synctest.Wait()
		masters.goAway(nil)
		group.Wait()
		firsts = slices.DeleteFunc(firsts, func(k *Key) bool { return k == nil })
		if len(firsts) != 1 || len(masters.now.Keys) != 1 {
			t.Fatalf("%d keys were made, %d are on record", len(firsts), len(masters.now.Keys))
		}
		for _, r := range rings {
			if got, _ := r.Secret(firsts[0].AccessKey); got != firsts[0].Secret || !access.Allowed(r.Of(firsts[0].AccessKey), nil, request.CreateBucket, "b", "") {
				t.Error("a gateway does not know the first key, or what it may do")
			}
		}
		// Whoever deletes all keys gets no new one by surprise.
		if err := rings[0].cfg.Delete(t.Context(), firsts[0].AccessKey); err != nil {
			t.Fatal(err)
		}
		if again, err := rings[0].Begin(t.Context(), nil); again != nil || err != nil {
			t.Errorf("%v, %v", again, err)
		}
		// A key from before is taken over once, whatever there is.
		former := &Key{AccessKey: "OLD", Secret: "old"}
		for range 2 {
			if first, err := rings[0].Begin(t.Context(), former); err != nil || first.AccessKey != "OLD" {
				t.Errorf("%v, %v", first, err)
			}
		}
		keys, _ := rings[0].cfg.List(t.Context())
		if got, _ := rings[0].Secret("OLD"); got != "old" || len(keys) != 1 {
			t.Error("the former key is lost, or there twice")
		}
	})
}

// TestRecordsAreBound: who can write to the masters, but has no secret, gives nobody a right.
func TestRecordsAreBound(t *testing.T) {
	masters := &fakeMasters{}
	records := Records{Masters: masters, Secret: secret.New()}
	key, err := records.Create(t.Context(), "alice", []string{"Read:photos"})
	if err != nil {
		t.Fatal(err)
	}
	genuine := masters.now.Keys[0]
	for name, change := range map[string]func(*wire.S3Key){
		"actions": func(k *wire.S3Key) { k.Actions = []string{"Admin"} }, "identity": func(k *wire.S3Key) { k.Identity = "root" },
		"access key": func(k *wire.S3Key) { k.AccessKey = "B" }, "split": func(k *wire.S3Key) { k.Actions = []string{"Read", ":photos"} },
	} {
		forged := genuine
		change(&forged)
		masters.now = wire.S3Keys{Revision: 7, Keys: []wire.S3Key{forged}}
		var log bytes.Buffer
		ring := New(Config{Records: records, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		if _, err := ring.Begin(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
		if _, found := ring.Secret(forged.AccessKey); found || !strings.Contains(log.String(), "is refused") {
			t.Errorf("%s: found %v; %s", name, found, &log)
		}
	}
	masters.now = wire.S3Keys{Revision: 8, Keys: []wire.S3Key{genuine}}
	if keys, err := records.List(t.Context()); err != nil || len(keys) != 1 || !reflect.DeepEqual(keys[0], key) {
		t.Errorf("%+v, want %+v; %v", keys, key, err)
	}
	other := Records{Masters: masters, Secret: secret.New()}
	if keys, err := other.List(t.Context()); err != nil || !errors.Is(keys[0].Err, secret.ErrOther) || keys[0].Secret != "" {
		t.Errorf("%+v, %v", keys, err)
	}
	if _, err := records.Create(t.Context(), "alice", []string{"Reed"}); err == nil || !strings.Contains(err.Error(), `unknown action "Reed"`) {
		t.Error(err)
	}
}
