package chunks

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weed/client"
	"weed/filer/codec"
	"weed/filer/internal/buffers"
	"weed/filer/internal/fakecluster"
	"weed/filer/store"
	"weed/filer/store/storetest/memory"
	"weed/internal/blob"
	"weed/internal/meta/confirm"
	"weed/internal/meta/kv/raw"
)

// confirming is a store that remembers which deletions were confirmed together.
type confirming struct {
	store.Store
	batches [][]blob.FileID
}

func (c *confirming) Dropped(ctx context.Context, drops []store.Drop) error {
	var batch []blob.FileID
	for _, drop := range drops {
		if id, err := blob.ParseFileID(drop.FID); err == nil {
			batch = append(batch, id)
		}
	}
	c.batches = append(c.batches, batch)
	return c.Store.Dropped(ctx, drops)
}

// withDrops returns a dropper that does not run, and whose chunks are all missing in their volumes.
func withDrops(t *testing.T, grace time.Duration, fids ...string) (*dropper, *confirming) {
	t.Helper()
	s := &confirming{Store: memory.New(store.Options{})}
	masters, err := client.New(client.Config{Masters: []string{fakecluster.Host(fakecluster.New(t, 1).Master)}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = masters.Close() })
	if err := s.AddDrops(t.Context(), fids); err != nil {
		t.Fatal(err)
	}
	return New(Config{Store: s, Client: masters, Buffers: buffers.New(1 << 20), Log: slog.New(slog.DiscardHandler), MissingGrace: grace}).drops, s
}

func TestChunksAreDeletedInTheirOrder(t *testing.T) {
	const each = dropBatch + 1
	fids := []string{"no file id"}
	for _, volume := range []blob.VolumeID{2, 1} {
		for i := range each {
			fids = append(fids, blob.FileID{Volume: volume, Key: blob.Key(1 + i*300%each), Cookie: blob.Cookie(volume)}.String())
		}
	}
	d, s := withDrops(t, 0, fids...)
	if left, err := d.pass(t.Context()); left != 0 || err != nil {
		t.Fatalf("%d are left: %v", left, err)
	}
	if rest, err := s.Drops(t.Context(), "", 1); len(rest) != 0 || err != nil {
		t.Errorf("%v is left: %v", rest, err)
	}
	last := map[blob.VolumeID]blob.Key{}
	for _, id := range slices.Concat(s.batches...) {
		if last[id.Volume]++; id.Key != last[id.Volume] {
			t.Fatalf("%v was deleted in the place of key %d", id, last[id.Volume])
		}
	}
	if first := s.batches[0]; last[1] != each || last[2] != each || first[0].Volume == first[len(first)-1].Volume {
		t.Errorf("the last keys are %v, and the first batch goes from %v to %v", last, first[0], first[len(first)-1])
	}
}

// Two filers work on the same pending deletions. A filer that remembered all chunks that the other has deleted would soon have no space for more.
func TestChunksThatAnotherFilerHasDeletedAreForgotten(t *testing.T) {
	d, s := withDrops(t, time.Hour, "1,0100000001", "1,0200000001")
	for _, want := range []int{2, 1} {
		left, err := d.pass(t.Context())
		if left != want || len(d.missing) != want || err != nil {
			t.Fatalf("%d are left, and %d are remembered: %v", left, len(d.missing), err)
		}
		first, err := s.Drops(t.Context(), "", 1)
		if err == nil {
			err = s.Dropped(t.Context(), first)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// withoutStandby is a store whose pending deletions may be undone by a failover.
type withoutStandby struct{ store.Store }

func (s withoutStandby) Drops(ctx context.Context, after string, limit int) ([]store.Drop, error) {
	confirm.ReadsOf(ctx).Add(func(context.Context) error { return store.ErrUnavailable })
	return s.Store.Drops(ctx, after, limit)
}

func TestChunksStayUntilTheStandbyHasTheirDeletion(t *testing.T) {
	d, s := withDrops(t, 0, "1,0100000001")
	d.owner.cfg.Store = withoutStandby{d.owner.cfg.Store}
	if _, err := d.pass(t.Context()); !errors.Is(err, store.ErrUnavailable) || len(s.batches) > 0 {
		t.Errorf("%v was deleted: %v", s.batches, err)
	}
}

// arriving is a store that gets a number of drops in each dropDelay, a number of times.
type arriving struct {
	store.Store
	began       time.Time
	each, times int
	listed      int
}

func (a *arriving) Drops(_ context.Context, _ string, limit int) ([]store.Drop, error) {
	arrived := a.each * min(1+int(time.Since(a.began)/dropDelay), a.times)
	list := slices.Repeat([]store.Drop{{ID: "1", FID: "1,0100000001"}}, min(arrived-a.listed, limit))
	a.listed += len(list)
	return list, nil
}

func TestMassDeletionsAreGathered(t *testing.T) {
	const ticks = int(gatherTime / dropDelay)
	for name, c := range map[string]struct{ each, times, want int }{
		"a trickle":   {massDrops - 1, 5, massDrops - 1},
		"a short one": {massDrops, 5, 5 * massDrops},
		"a long one":  {massDrops, 2 * ticks, (1 + ticks) * massDrops},
		"a large one": {maxBacklog + dropBatch, 1, maxBacklog},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &arriving{began: time.Now(), each: c.each, times: c.times}
				b, err := New(Config{Store: s, Buffers: buffers.New(1 << 20)}).drops.gather(t.Context(), "")
				if err != nil || len(b.chunks) != c.want {
					t.Errorf("gathered %d, want %d: %v", len(b.chunks), c.want, err)
				}
			})
		})
	}
}

// holder stands for the backups and the other filers that use a store.
type holder struct {
	store.SharedReads
	heldFrom         string
	reading          []string
	heldErr, readErr error
}

func (h holder) Raw(context.Context, raw.Request) (raw.Response, error) {
	return raw.Response{Held: h.heldFrom}, h.heldErr
}

func (h holder) BeingRead(context.Context, []string) ([]string, error) { return h.reading, h.readErr }

func TestChunkStaysWhileAnybodyMayNeedIt(t *testing.T) {
	c := fakecluster.New(t, 1)
	masters, err := client.New(client.Config{Masters: []string{fakecluster.Host(c.Master)}})
	if err != nil {
		t.Fatal(err)
	}
	defer masters.Close()
	id, rows := blob.FileID{Volume: 1, Key: 1, Cookie: 1}, memory.New(store.Options{})
	c.Each(func(v *fakecluster.VolumeServer) { v.Blobs[id] = fakecluster.Stored{Data: []byte("x")} })
	if err := rows.AddDrops(t.Context(), []string{id.String()}); err != nil {
		t.Fatal(err)
	}
	s := New(Config{Store: rows, Client: masters, Buffers: buffers.New(1 << 20), Log: slog.New(slog.DiscardHandler)})
	pass := func(who string, h holder, left int) {
		t.Helper()
		s.can.Raw, s.can.Reads = h, h
		if _, err := s.drops.pass(t.Context()); len(c.Blobs()) != left {
			t.Fatalf("%s: %d chunks are left: %v", who, len(c.Blobs()), err)
		}
	}
	pass("a backup", holder{heldFrom: "0"}, 1)
	pass("perhaps a backup", holder{heldErr: store.ErrUnavailable}, 1)
	pass("another filer", holder{reading: []string{id.String()}}, 1)
	pass("perhaps another filer", holder{readErr: store.ErrUnavailable}, 1)
	reading := s.Hold([]codec.Chunk{{FID: id, Size: 1}})
	pass("this filer", holder{}, 1)
	reading.Release()
	pass("nobody", holder{}, 0)
}

// An upload may begin before a filer that is alone has released the reservations of its last run.
func TestOwnReservationsAreNotReleasedAtTheStart(t *testing.T) {
	d, rows := withDrops(t, 0)
	c := d.owner.claims
	c.now = time.Now
	err := errors.Join(rows.AddClaim(t.Context(), store.Claim{ID: "new", Owner: c.owner, FID: "1,0100000001", Count: 1}), c.clean(t.Context(), true))
	if doomed, _ := rows.Drops(t.Context(), "", 1); len(doomed) > 0 || err != nil {
		t.Errorf("%v is about to be deleted: %v", doomed, err)
	}
}
