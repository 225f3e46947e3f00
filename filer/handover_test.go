package filer

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weed/client"
	"weed/filer/internal/fsck"
	"weed/filer/internal/identity"
	"weed/filer/store"
	"weed/filer/store/storetest/memory"
	"weed/internal/cluster/clusterid"
	"weed/internal/http/httpx"
	"weed/internal/meta/kv/raw"
	"weed/internal/wire"
)

const realStore, trialStore clusterid.Line = 1, 2

// sharedDatabase has a name, and belongs to realStore at first.
type sharedDatabase struct {
	t     *testing.T
	store store.Store
	now   time.Time

	mastersAway atomic.Bool
	heir        atomic.Uint64 // the line of wire.StoreVerdict.Heir
}

func newSharedDatabase(t *testing.T) *sharedDatabase {
	d := &sharedDatabase{t: t, store: memory.New(store.Options{FIDs: func([]byte) ([]string, error) { return nil, nil }}), now: time.Now()}
	t.Cleanup(func() { _ = d.store.Close() })
	if _, err := d.store.Put(t.Context(), "/a", 0, store.Record{Value: []byte{1}}, store.Effects{}); err != nil {
		t.Fatal(err)
	}
	d.writeBack()
	return d
}

// writeBack does what a running server of 0.7.0 does.
func (d *sharedDatabase) writeBack() {
	if owner, version := d.owner(); owner != realStore {
		if _, err := d.store.SetSetting(d.t.Context(), raw.SettingCluster, version, []byte(realStore.Cluster().String())); err != nil {
			d.t.Fatal(err)
		}
	}
}

func (d *sharedDatabase) owner() (clusterid.Line, store.Version) {
	text, version, _ := d.store.Setting(d.t.Context(), raw.SettingCluster)
	return clusterid.LineOf(string(text)), version
}

// server returns a server whose master belongs to the store line.
func (d *sharedDatabase) server(line, wanted clusterid.Line) *storeReporter {
	master := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if d.mastersAway.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		if r.Header.Get(wire.HeaderStore) != line.String() {
			w.Header().Set(wire.HeaderStore, line.String())
			w.WriteHeader(http.StatusMisdirectedRequest)
			return
		}
		_ = json.NewEncoder(w).Encode(wire.StoreVerdict{Cluster: line.Cluster().String(), Heir: clusterid.Line(d.heir.Load()).Cluster().String()})
	}))
	d.t.Cleanup(master.Close)
	pin, addresses := &clusterid.Pin{Wanted: wanted}, []string{master.Listener.Addr().String()}
	masters, err := client.New(client.Config{Masters: addresses, RetryWait: -1, Store: pin.Send})
	if err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() { _ = masters.Close() })
	log, now := slog.New(slog.DiscardHandler), func() time.Time { return d.now }
	return &storeReporter{Enrollment: Enrollment{Server: "gateway:8333"}, store: d.store, pin: pin, masters: masters, addresses: addresses,
		log: log, identity: identity.New(d.store, log, now), deps: &Deps{Now: now}}
}

// run lets servers report in each second, and returns the last result.
func (d *sharedDatabase) run(seconds int, servers ...*storeReporter) (err error) {
	for range seconds {
		d.now = d.now.Add(time.Second)
		for _, r := range servers {
			if err = r.look(d.t.Context()); err == nil {
				err = r.send(d.t.Context())
			}
		}
	}
	return err
}

func (d *sharedDatabase) want(r *storeReporter, line clusterid.Line, open bool) {
	d.t.Helper()
	if owner, _ := d.owner(); owner != line || r.pin.Line() != line || (r.pin.Refusal() == "") != open {
		d.t.Fatalf("the metadata belongs to %v, and the server to %v, with the refusal %q", owner, r.pin.Line(), r.pin.Refusal())
	}
}

func TestHandoverIsRefusedWhileTheMetadataIsInUse(t *testing.T) {
	d := newSharedDatabase(t)
	running, trial := d.server(realStore, 0), d.server(trialStore, trialStore)
	for range 15 {
		_ = d.run(1, running, trial)
		d.want(running, realStore, true)
		d.want(trial, realStore, false)
	}
	_ = d.run(15, trial) // the real server is being restarted
	d.want(trial, realStore, false)
	if !strings.Contains(trial.stranger, "in use by gateway:8333") {
		t.Errorf("the log has %q", trial.stranger)
	}
	first, second := d.server(trialStore, trialStore), d.server(trialStore, trialStore)
	_ = d.run(15, first, second, d.server(trialStore, 0))
	d.want(first, trialStore, true)
	d.want(second, trialStore, true)
}

func TestHandoverYieldsToAnOlderServer(t *testing.T) {
	d := newSharedDatabase(t)
	trial := d.server(trialStore, trialStore)
	for range 10 {
		_ = d.run(2, trial)
		d.writeBack()
		d.want(trial, realStore, false)
	}
}

func TestHandoverStopsAServerThatWasCutOff(t *testing.T) {
	d := newSharedDatabase(t)
	away, restored := d.server(realStore, 0), d.server(trialStore, trialStore)
	_ = d.run(1, away)
	_ = d.run(15, restored)
	if err := d.run(1, away); err == nil || away.pin.Refusal() == "" {
		t.Fatalf("the former store's server goes on: %v", err)
	}
	if err := away.keepReporting(t.Context(), func() {}); err == nil || !strings.Contains(err.Error(), trialStore.String()) {
		t.Errorf("it ends with %v", err)
	}
	d.want(restored, trialStore, true)
}

func TestHandoverOfEmbeddedMetadataDoesNotWait(t *testing.T) {
	d := newSharedDatabase(t)
	for _, to := range []clusterid.Line{trialStore, realStore} {
		r := d.server(to, to)
		r.alone = true
		_ = d.run(1, r)
		d.want(r, to, true)
	}
}

// The machines of -peers start together, and their metadata may respond before their masters do.
func TestHandoverAmongServersThatStartBeforeTheirMasters(t *testing.T) {
	for name, wanted := range map[string]clusterid.Line{"both have the flag": trialStore, "one has the flag": 0} {
		t.Run(name, func(t *testing.T) {
			d := newSharedDatabase(t)
			first, second := d.server(trialStore, trialStore), d.server(trialStore, wanted)
			d.mastersAway.Store(true)
			_ = d.run(1, first, second)
			d.mastersAway.Store(false)
			_ = d.run(15, first, second)
			d.want(first, trialStore, true)
			if isOpen := second.pin.Refusal() == ""; isOpen != (wanted != 0) {
				t.Errorf("the second server has the refusal %q", second.pin.Refusal())
			}
		})
	}
}

func TestServerWithoutMastersIsClosedOnlyIfAHandoverIsDue(t *testing.T) {
	for _, c := range []struct {
		wanted        clusterid.Line
		empty, isOpen bool
	}{{0, false, true}, {realStore, false, true}, {trialStore, true, true}, {trialStore, false, false}} {
		d := newSharedDatabase(t)
		if d.mastersAway.Store(true); c.empty {
			d.store = memory.New(store.Options{})
			d.writeBack()
		}
		r := d.server(trialStore, c.wanted)
		err := r.Run(t.Context(), Config{Masters: r.addresses, Guard: &httpx.Guard{Pin: r.pin}}, Deps{Store: d.store}, func(context.Context) error {
			if refusal := r.pin.Refusal(); (refusal == "") != c.isOpen {
				t.Errorf("%+v: the refusal is %q", c, refusal)
			}
			if r.pin.InDoubt() == c.empty {
				t.Errorf("%+v: changes wait: %v", c, r.pin.InDoubt())
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}
}

func TestOnlyMastersOfTheOwnStoreEndTheDoubt(t *testing.T) {
	d := newSharedDatabase(t)
	own, trial := d.server(realStore, 0), d.server(trialStore, 0)
	own.beginInDoubt()
	trial.beginInDoubt()
	for _, away := range []bool{true, false} {
		d.mastersAway.Store(away)
		if _ = d.run(3, own, trial); own.pin.InDoubt() != away || !trial.pin.InDoubt() {
			t.Errorf("masters away: %v, real server in doubt: %v, trial in doubt: %v", away, own.pin.InDoubt(), trial.pin.InDoubt())
		}
	}
}

type settledFunc func(context.Context) bool

func (f settledFunc) Settled(ctx context.Context) bool { return f(ctx) }

func TestDoubtLastsWhileTheMastersHangOnTheKeys(t *testing.T) {
	d := newSharedDatabase(t)
	r := d.server(realStore, 0)
	r.beginInDoubt()
	r.Keys = settledFunc(func(ctx context.Context) bool {
		<-ctx.Done()
		return false
	})
	if err := d.run(1, r); err != nil || !r.pin.LacksKeys() {
		t.Fatalf("without the keys, in doubt for that reason: %v, and the report ends with %v", r.pin.LacksKeys(), err)
	}
	r.Keys = settledFunc(func(context.Context) bool { return true })
	if err := d.run(1, r); err != nil || r.pin.InDoubt() {
		t.Errorf("with the keys, in doubt: %v, and the report ends with %v", r.pin.InDoubt(), err)
	}
}

func TestServerInDoubtOnlyReads(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/kept", "real")
	x.want(201, "PUT", "/short?ttl=5m", "real")
	if err := x.stop(); err != nil {
		t.Fatal(err)
	}
	pin := new(clusterid.Pin)
	pin.Doubt()
	x = startOn(t, x.cluster, x.store, func(c *Config) { c.Guard, c.ExpireEvery = &httpx.Guard{Pin: pin}, 20*time.Millisecond })
	x.clock.pass(time.Hour)
	x.want(503, "DELETE", "/kept", "") // the background work would have expired the other file during this wait
	x.want(200, "GET", "/kept", "")
	x.want(503, "GET", "/readyz", "")
	hasEntries := func(want int) error {
		if n, err := x.count(); n != want || err != nil {
			return fmt.Errorf("%d entries, want %d: %w", n, want, err)
		}
		return nil
	}
	if err := hasEntries(2); err != nil {
		t.Error(err)
	}
	pin.Confirm()
	x.want(200, "GET", "/readyz", "")
	x.want(202, "DELETE", "/kept", "")
	waitFor(t, "the background work runs", func() error { return hasEntries(0) })
}

func TestHandoverIsRefusedByAServerWithoutMasters(t *testing.T) {
	d := newSharedDatabase(t)
	running, trial := d.server(realStore, 0), d.server(trialStore, trialStore)
	for range 15 {
		d.mastersAway.Store(true)
		_ = d.run(1, running)
		d.mastersAway.Store(false)
		_ = d.run(1, trial)
	}
	d.want(trial, realStore, false)
}

func TestNewMastersAskForOneCheck(t *testing.T) {
	d := newSharedDatabase(t)
	var last store.Version
	start := func(line, wanted clusterid.Line, marks bool) {
		t.Helper()
		r := d.server(line, wanted)
		_ = d.run(15, r)
		mark, err := fsck.Unchecked(t.Context(), d.store)
		if err != nil || (mark != last) != marks || r.report.Unchecked != (mark != 0) {
			t.Fatalf("the mark %d follows %d, and the report is %+v: %v", mark, last, r.report, err)
		}
		last = mark
	}
	start(realStore, 0, false)
	for _, heir := range []uint64{7, 8} {
		d.heir.Store(heir)
		start(realStore, 0, true)
		start(realStore, 0, false)
	}
	d.wantMark(raw.UncheckedKeys)
	d.heir.Store(0)
	start(trialStore, trialStore, true)
	start(trialStore, trialStore, false)
	d.heir.Store(9) // before the check of the handover has ended
	start(trialStore, 0, true)
	d.wantMark(raw.UncheckedCookies)
}

func (d *sharedDatabase) wantMark(want string) {
	d.t.Helper()
	if mark, _, err := d.store.Setting(d.t.Context(), raw.SettingUnchecked); string(mark) != want {
		d.t.Errorf("the mark is %q, want %q: %v", mark, want, err)
	}
}

type fullDatabase struct{ store.Store }

func (fullDatabase) SetSetting(context.Context, string, store.Version, []byte) (store.Version, error) {
	return 0, store.ErrDiskFull
}

func TestMetadataThatTakesNoMarkIsUnchecked(t *testing.T) {
	d := newSharedDatabase(t)
	_ = d.run(1, d.server(realStore, 0))
	d.store = fullDatabase{d.store}
	d.heir.Store(7)
	r := d.server(realStore, 0)
	if err := d.run(3, r); !r.report.Unchecked {
		t.Errorf("the report is %+v: %v", r.report, err)
	}
}
