package chunks

import (
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weed/client"
	"weed/filer/codec"
	"weed/filer/internal/buffers"
	"weed/filer/internal/fakecluster"
	"weed/internal/blob"
	"weed/internal/erasure"
)

const kib, mib = 1 << 10, 1 << 20

func writeStriped(t *testing.T, s *Store, content string, declared int) Pending {
	t.Helper()
	in, err := s.Write(t.Context(), strings.NewReader(content), int64(declared), Placement{Bucket: true, Stripes: true}, 512*kib, "")
	if err != nil || in.MD5 != md5.Sum([]byte(content)) || len(in.Uses()) != len(in.Chunks) {
		t.Errorf("MD5 %x, %d chunks with %d reservations: %v", in.MD5, len(in.Chunks), len(in.Uses()), err)
	}
	return in
}

// readBack compares a range of a content.
func readBack(t *testing.T, s *Store, in Pending, content string, from, to int) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 25*time.Second) // a hung server must not be waited for until the client gives up
	defer cancel()
	body, err := s.Open(ctx, "", in.Chunks, int64(from), int64(to-from))
	if err != nil {
		return err
	}
	defer body.Close()
	got := make([]byte, to-from)
	n, err := io.ReadFull(body, got)
	if string(got[:n]) != content[from:from+n] {
		t.Errorf("the bytes from %d to %d are wrong", from, from+n)
	}
	return err
}

// items returns the lengths of a content's stripes, and those of its ordinary chunks as negative numbers.
func items(chunks []codec.Chunk) (lengths []int) {
	for _, c := range chunks {
		if !c.IsFragment() {
			lengths = append(lengths, -int(c.Size))
		} else if c.Fragment.Position == 0 {
			lengths = append(lengths, c.Stripe().Bytes)
		}
	}
	return lengths
}

func wantNoMemoryInUse(t *testing.T, s *Store) {
	t.Helper()
	if !s.cfg.Buffers.Idle() || !s.computing.Idle() || !s.pages.Idle() || s.stripes.uploads.Load() != 0 || !s.stripes.available.TryAcquire(s.stripes.total) ||
		!s.aheads.TryAcquire(maxAheadOfAll*chunkWeight) {
		t.Error("a budget is still in use")
	}
}

func TestContentsAreCutIntoStripes(t *testing.T) {
	s, _ := newStriped(t, 32*mib)
	for _, c := range []struct {
		size, declared int
		want           []int
	}{
		{512*kib - 1, 512*kib - 1, []int{1 - 512*kib}},
		{512 * kib, 512 * kib, []int{512 * kib}},
		{2*mib + 1, 2*mib + 1, []int{2*mib + 1}},
		{2*mib + 100*kib, 2*mib + 100*kib, []int{1636 * kib, 512 * kib}},
		{2*mib + 1, -1, []int{2 * mib, -1}},
		{100 * kib, -1, []int{-100 * kib}},
		{mib + 3, 3 * mib, []int{mib + 3}},
		{3 * mib, mib, []int{mib, 2 * mib}},
	} {
		content := fakecluster.RandomText(c.size)
		in := writeStriped(t, s, content, c.declared)
		if err := readBack(t, s, in, content, 0, c.size); err != nil || !slices.Equal(items(in.Chunks), c.want) {
			t.Errorf("%+v is stored as %v: %v", c, items(in.Chunks), err)
		}
	}
	wantNoMemoryInUse(t, s)
}

func TestStripesShrinkWithTheMemory(t *testing.T) {
	for _, c := range []struct {
		pool, uploads int64
		want          stripeClass
	}{{256 * mib, 16, 16 * mib}, {256 * mib, 64, 4 * mib}, {256 * mib, 2000, mib}, {16 * mib, 1, 4 * mib}, {2 * mib, 1, 0}} {
		m := newStripeMemory(buffers.New(c.pool))
		m.uploads.Store(c.uploads)
		if got := m.classFor(erasure.Scheme{Data: 6, Parity: 2}, 1<<30, 4*mib); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
	s, _ := newStriped(t, 2*mib)
	content := fakecluster.RandomText(mib)
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			in := writeStriped(t, s, content, len(content))
			if err := readBack(t, s, in, content, 0, len(content)); err != nil || !slices.Contains(items(in.Chunks), 512*kib) {
				t.Errorf("stored as %v: %v", items(in.Chunks), err)
			}
		})
	}
	all.Wait()
	wantNoMemoryInUse(t, s)
}

func TestOneFailedFragmentMakesCopies(t *testing.T) {
	content := fakecluster.RandomText(mib)
	for _, f := range []fault{dead, hung, replaced, lying} {
		t.Run(string(f), func(t *testing.T) {
			t.Parallel()
			s, c := newStriped(t, 32*mib)
			s.stallTime = 0
			c.fail(map[int]fault{5: f})
			in := writeStriped(t, s, content, mib)
			if err := readBack(t, s, in, content, 0, mib); err != nil || !slices.Equal(items(in.Chunks), []int{-512 * kib, -512 * kib}) {
				t.Fatalf("stored as %v: %v", items(in.Chunks), err)
			}
			writeStriped(t, s, content, mib) // this upload does not try the set
			if err := s.cleaner.work(t.Context()); err != nil {
				t.Fatal(err)
			}
			if drops, err := s.cfg.Store.Drops(t.Context(), "", 100); len(drops) != 6*stripeAttempts {
				t.Errorf("%d fragments are abandoned: %v", len(drops), err)
			}
			wantNoMemoryInUse(t, s)
		})
	}
}

func TestReadsSurviveAnyTwoColumns(t *testing.T) {
	s, c := newStriped(t, 32*mib)
	content := fakecluster.RandomText(512*kib + 1)
	in := writeStriped(t, s, content, len(content))
	kinds, cases := []fault{dead, forgetful, replaced}, []map[int]fault{{3: breaking, 4: breaking}}
	for i := range 6 {
		for j := range i {
			cases = append(cases, map[int]fault{i: kinds[j%3], j: kinds[i%3]})
		}
	}
	for _, faults := range cases {
		c.fail(faults)
		if err := errors.Join(readBack(t, s, in, content, 0, len(content)), readBack(t, s, in, content, 128*kib, 128*kib+2)); err != nil {
			t.Errorf("%v: %v", faults, err)
		}
	}
	wantNoMemoryInUse(t, s)
}

func TestWrongSiblingIsReplacedAndReported(t *testing.T) {
	s, c := newStriped(t, 32*mib)
	run(t, s)
	content := fakecluster.RandomText(mib)
	in := writeStriped(t, s, content, mib)
	c.fail(map[int]fault{1: forgetful, 4: lying})
	if err := readBack(t, s, in, content, 0, mib); err != nil {
		t.Fatal(err)
	}
	fakecluster.WaitFor(t, "both fragments are reported", func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if !slices.Equal(c.suspects, []string{in.Chunks[1].FID.String(), in.Chunks[4].FID.String()}) {
			return fmt.Errorf("%q", c.suspects)
		}
		return nil
	})
}

func TestReadsSurviveHungColumns(t *testing.T) {
	for name, faults := range map[string]map[int]fault{"its own": {0: hung, 4: hung}, "the only sibling": {4: hung, 5: dead}, "no sibling is left": {4: dead, 5: dead}} {
		t.Run(name, func(t *testing.T) {
			s, c := newStriped(t, 32*mib)
			s.late.after = 100 * time.Millisecond
			content := fakecluster.RandomText(mib)
			in := writeStriped(t, s, content, mib)
			c.fail(faults)
			s.late.note(c.set.Columns[0].URL, faults[0] == "") // a healthy column has been late once
			if err := readBack(t, s, in, content, 0, 100); err != nil {
				t.Fatal(err)
			}
			if faults[0] == hung && !s.late.has(c.set.Columns[0].URL) {
				t.Error("the next read waits for the hung column again")
			}
		})
	}
}

func TestLateServersAreAvoidedUnlessTooManyAreLate(t *testing.T) {
	s, c := newStriped(t, mib)
	for i, want := range []bool{true, true, false} {
		s.late.note(c.set.Columns[i].URL, true)
		if timeout, avoided := s.late.patience(&c.set, c.set.Columns[0].URL); avoided != want || timeout != 0 {
			t.Errorf("with %d late servers: avoided %v, timeout %v", i+1, avoided, timeout)
		}
	}
}

func TestOutageIsNoDeletion(t *testing.T) {
	s, c := newStriped(t, 32*mib)
	content := fakecluster.RandomText(mib)
	in := writeStriped(t, s, content, mib)
	c.fail(map[int]fault{0: forgetful, 1: forgetful, 5: replaced})
	if err := readBack(t, s, in, content, 0, mib); !errors.Is(err, client.ErrShardsLost) || errors.Is(err, client.ErrNotFound) {
		t.Errorf("two columns lack the key, and one is away: %v", err)
	}
	c.fail(map[int]fault{0: forgetful, 1: forgetful, 5: forgetful})
	if err := readBack(t, s, in, content, 0, mib); !errors.Is(err, client.ErrNotFound) {
		t.Errorf("three columns lack the key: %v", err)
	}
	wantNoMemoryInUse(t, s)
}

func TestSlowReaderGivesUpItsComputedFragment(t *testing.T) {
	s, c := newStriped(t, 32*mib)
	s.computing = buffers.New(computeClassBytes)
	content := fakecluster.RandomText(mib)
	in := writeStriped(t, s, content, mib)
	c.fail(map[int]fault{0: dead})
	slow, err := s.Open(t.Context(), "", in.Chunks, 0, mib)
	if err != nil {
		t.Fatal(err)
	}
	defer slow.Close()
	if _, err := io.CopyN(io.Discard, slow, 10); err != nil {
		t.Fatal(err)
	}
	if err := readBack(t, s, in, content, 0, mib); err != nil {
		t.Fatal(err)
	}
	if rest, err := io.ReadAll(slow); err != nil || string(rest) != content[10:] {
		t.Errorf("%d bytes, %v", len(rest), err)
	}
}

func TestStripeDiesWhole(t *testing.T) {
	s, c := newStriped(t, 32*mib)
	in := writeStriped(t, s, fakecluster.RandomText(mib), mib)
	if err := s.cfg.Store.AddDrops(t.Context(), codec.FIDs(in.Chunks)); err != nil {
		t.Fatal(err)
	}
	pass := func(when string, faults map[int]fault, fragments, drops int) {
		t.Helper()
		c.fail(faults)
		clear(s.drops.backoffs)
		_, err := s.drops.pass(t.Context())
		left, _ := s.cfg.Store.Drops(t.Context(), "", 100)
		if err = errors.Join(err, c.wantFragments(fragments)); err != nil || len(left) != drops {
			t.Fatalf("%s: %d deletions are pending: %v", when, len(left), err)
		}
	}
	reading := s.Hold(in.Chunks[2:3])
	pass("a read of one fragment", nil, 6, 6)
	reading.Release()
	pass("repair can bring the deleted fragments back", map[int]fault{0: dead, 1: dead, 2: replaced, 3: dead}, 4, 6)
	pass("repair can't", map[int]fault{0: dead, 2: replaced}, 2, 2)
	pass("all columns are back", nil, 0, 0)
}

func TestBatchesOfDeletionsHaveWholeStripes(t *testing.T) {
	var list []doomed
	for i := range 6 * 400 {
		list = append(list, doomed{id: blob.FileID{Volume: blob.VolumeID(1 + i/400 + i%2*6), Key: blob.Key(i % 400)}})
	}
	sortForDisks(list)
	for batch, rest := cutBatch(list); len(batch) > 0; batch, rest = cutBatch(rest) {
		for fragments := range slices.Chunk(batch, 6) {
			if len(fragments) != 6 || fragments[0].id.Key != fragments[5].id.Key {
				t.Fatalf("these are no stripe: %v", fragments)
			}
		}
	}
}

func TestStripesOfDissolvingSetsAreReadAndDeleted(t *testing.T) {
	for ordinary, faults := range map[int]map[int]fault{3: {0: dead, 3: dead}, 4: {4: replaced, 5: replaced}} {
		s, c := newStriped(t, 32*mib)
		content := fakecluster.RandomText(mib)
		in := writeStriped(t, s, content, mib)
		before := readBack(t, s, in, content, 0, mib) // leaves a lookup that gets stale
		c.dissolve(ordinary)
		c.fail(faults)
		if err := errors.Join(before, readBack(t, s, in, content, 1, mib-1)); err != nil {
			t.Errorf("%d ordinary volumes: %v", ordinary, err)
		}
		c.fail(nil)
		added := s.cfg.Store.AddDrops(t.Context(), codec.FIDs(in.Chunks))
		left, err := s.drops.pass(t.Context())
		if err = errors.Join(added, err, c.wantFragments(0)); err != nil || left > 0 {
			t.Errorf("%d ordinary volumes: %d deletions are left: %v", ordinary, left, err)
		}
	}
}

func TestFewStripesAreNoMassDeletion(t *testing.T) {
	s, _ := newStriped(t, 32*mib)
	var fids []string
	for i := range 6 * (massDrops - 1) {
		fids = append(fids, blob.FileID{Volume: blob.VolumeID(firstColumn + i%6), Key: blob.Key(1 + i/6)}.String())
	}
	added := s.cfg.Store.AddDrops(t.Context(), fids)
	b, err := s.drops.gather(t.Context(), "")
	if err = errors.Join(added, err); err != nil || countKeys(b.chunks) != massDrops-1 {
		t.Errorf("%d keys: %v", countKeys(b.chunks), err)
	}
}

func TestWritersWaitForVacuumsInsteadOfWritingCopies(t *testing.T) {
	s, c := newStriped(t, 32*mib)
	c.mu.Lock()
	c.postponed = 2
	c.mu.Unlock()
	if got := items(writeStriped(t, s, fakecluster.RandomText(mib), mib).Chunks); !slices.Equal(got, []int{mib}) {
		t.Errorf("stored as %v", got)
	}
}

func TestStoreWithoutStripesDoesNotWaitForHungMasters(t *testing.T) {
	s, _ := newStriped(t, 32*mib)
	key := Placement{Stripes: true}
	s.claims.pause(key, 0)
	s.claims.fills[key] = &fill{began: time.Now().Add(-recheckWait)} // it never ends
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if _, ok := s.claims.scheme(ctx, key); ok || ctx.Err() != nil {
		t.Errorf("%t, %v", ok, ctx.Err())
	}
}
