package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/cluster/trustedtime"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/backup/target"
	"weed/internal/wire"
	"weed/storage/record"
)

// memorySet is a set of 3+2 from volume 10 on, and its backups.
type memorySet struct {
	warnings int
	t        *testing.T
	repo     *repo.Repo
	at       wire.SetLocation
	columns  [5]map[blob.Key]stripe.Fragment // nil while the column is away
	rows     map[blob.Key][][]byte           // the data of the live stripes
	cookie   blob.Cookie                     // of all stripes
	lacking  int                             // stripes, in the last point
	skipped  []string                        // if there are any, the backup sees no rows
	ended    bool                            // the set has no record
}

const testPieceBytes = 10_000

func newMemorySet(t *testing.T, keys ...blob.Key) *memorySet {
	s := &memorySet{t: t, cookie: 99, repo: &repo.Repo{Target: target.Dir(t.TempDir())}, rows: map[blob.Key][][]byte{},
		at: wire.SetLocation{Set: 7, First: 10, Data: 3, Parity: 2, Columns: make([]wire.ColumnLocation, 5)}}
	for i := range s.columns {
		s.columns[i] = map[blob.Key]stripe.Fragment{}
	}
	s.put(keys...)
	return s
}

func (s *memorySet) put(keys ...blob.Key) {
	l := stripe.Layout{Scheme: erasure.Scheme{Data: 3, Parity: 2}, First: 10, Bytes: 3*testPieceBytes - 1}
	for _, key := range keys {
		buf := make([]byte, l.BufferBytes())
		rand.NewChaCha8([32]byte{byte(key), byte(s.cookie)}).Read(buf)
		fragments := l.Split(buf)
		h, err := l.Encode(fragments)
		check(s.t, err)
		for i, data := range fragments {
			s.columns[i][key] = stripe.Fragment{Cookie: s.cookie, Pairs: fmt.Appendf(nil, `{"Stripe":%q}`, h.Text(key)), Data: bytes.Clone(data)}
		}
		s.rows[key] = fragments[:3]
	}
}

func (s *memorySet) delete(keys ...blob.Key) {
	for _, key := range keys {
		delete(s.rows, key)
		for _, column := range s.columns[1:] { // one deletion is still pending
			delete(column, key)
		}
	}
}

func (s *memorySet) forgive() {}

func (s *memorySet) locate(_ context.Context, id uint32) (*wire.SetLocation, error) {
	switch {
	case !s.ended:
		return &s.at, nil
	case s.at.Columns[id-10].Ordinary:
		return nil, nil
	}
	return nil, client.ErrNotFound
}

func (s *memorySet) reader(context.Context, *wire.SetLocation) stripe.Reader { return s }

func (s *memorySet) Buffer(n int) ([]byte, func(), error) { return make([]byte, n), func() {}, nil }

func (s *memorySet) Keys(source wire.ColumnSource, after, _ uint64) (page wire.ColumnKeys, _ error) {
	position := source.ID - s.at.First
	if s.columns[position] == nil {
		return page, client.ErrUnavailable
	}
	for _, key := range slices.Sorted(maps.Keys(s.columns[position])) {
		if uint64(key) > after && len(page.Keys) < 2 {
			page.Keys, page.Places, page.Next = append(page.Keys, uint64(key)), append(page.Places, uint32(key)), uint64(key)
			page.Sizes = append(page.Sizes, testPieceBytes)
		}
	}
	return page, nil
}

func (s *memorySet) Read(key blob.Key, readings []stripe.Reading, _ bool) {
	for i := range readings {
		r := &readings[i]
		stored := s.columns[r.Source.ID-s.at.First][key]
		r.Cookie, r.Pairs, r.Data = stored.Cookie, stored.Pairs, append(r.Data, stored.Data...)
	}
}

// backUp makes both passes of a run.
func (s *memorySet) backUp() (*repo.Point, error) {
	ctx, named := s.t.Context(), map[blob.Key]blob.Cookie{}
	run, err := s.repo.Begin(ctx, "000102030405060708090a0b0c0d0e0f", false)
	check(s.t, err)
	j := &job{Options: &Options{SkipStores: s.skipped, Warn: func(string) { s.warnings++ }}, repo: s.repo, run: run, clock: trustedtime.New(), sets: s}
	for key := range s.rows {
		if s.skipped == nil {
			named[key] = s.cookie
		}
	}
	for _, named := range []map[blob.Key]blob.Cookie{nil, named} {
		run.Draft.Unread = nil
		sets, _ := j.draftVolumes([]client.Volume{{ID: 14, Column: wire.Column{Set: 7, First: 10, Data: 3, Parity: 2}}})
		c := &setCopy{job: j, listed: sets[0], volumes: run.Draft.Volumes, meter: j.Begin("", -1), named: named}
		s.lacking, err = c.run(ctx)
		if err = errors.Join(err, run.Flush()); err != nil {
			return nil, err
		}
	}
	run.Draft.Time = j.clock.Stamp(time.Now())
	return &run.Draft, run.Publish(ctx)
}

// wantSaved runs a backup that sends so many fragments, and whose columns have exactly the stripes of the rows.
func (s *memorySet) wantSaved(sent int64) *repo.Point {
	s.t.Helper()
	p, err := s.backUp()
	if check(s.t, err); s.lacking != 0 || p.Added/testPieceBytes != sent {
		s.t.Fatalf("%d stripes are lost, and %d bytes were sent; want %d fragments", s.lacking, p.Added, sent)
	}
	for position := range p.Volumes {
		v, records := &p.Volumes[position], 0
		if v.IsColumn() == s.at.Columns[position].Ordinary {
			s.t.Fatalf("volume %d is saved as %+v", v.ID, v.Column)
		} else if !v.IsColumn() {
			continue
		}
		r, err := s.repo.ReadLog(s.t.Context(), v, 0, func(repo.Segment, []byte) {})
		check(s.t, err)
		log, err := io.ReadAll(r)
		check(s.t, err)
		whole := eachRecord(record.Version3, log, func(n *record.Needle) {
			if records++; s.rows[n.Key] == nil || n.Cookie != s.cookie || !bytes.Equal(n.Data, s.rows[n.Key][position]) {
				s.t.Errorf("volume %d has a wrong record of key %d", v.ID, n.Key)
			}
		})
		if records != len(s.rows) || int64(len(v.Head)+whole) != v.Length() {
			s.t.Errorf("volume %d has %d records in %d bytes, want %d in %d", v.ID, records, whole, len(s.rows), v.Length())
		}
	}
	return p
}

func TestASetIsSavedDespiteTwoLosses(t *testing.T) {
	for name, harm := range map[string]func(*memorySet){
		"none":                 func(*memorySet) {},
		"away":                 func(s *memorySet) { s.columns[0], s.columns[2] = nil, nil },
		"away and damaged":     func(s *memorySet) { s.columns[0] = nil; s.columns[3][2].Data[5]++ },
		"incomplete, damaged":  func(s *memorySet) { delete(s.columns[1], 2); s.columns[2][2].Data[5]++ },
		"cookie":               func(s *memorySet) { f := s.columns[0][2]; f.Cookie++; s.columns[0][2] = f },
		"damaged header":       func(s *memorySet) { s.columns[0][2].Pairs[20]++ },
		"half-written stripes": func(s *memorySet) { s.put(9); s.delete(9) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newMemorySet(t, 1, 2, 3)
			harm(s)
			s.wantSaved(9)
			s.wantSaved(0)
		})
	}
}

func TestIncrementsOfASet(t *testing.T) {
	s := newMemorySet(t, 1, 2, 3)
	s.wantSaved(9)
	s.put(4)
	s.delete(2)
	s.wantSaved(3)
	s.delete(1)
	s.wantSaved(0)
	if p := s.wantSaved(3); p.Bytes()/testPieceBytes != 6 { // key 3 leaves its sparse segments
		t.Errorf("two stripes take %d bytes", p.Bytes())
	}
	clear(s.columns[:3]) // the backup keeps what the cluster has lost
	s.wantSaved(0)
}

func TestASetDissolves(t *testing.T) {
	s := newMemorySet(t, 1)
	s.wantSaved(3)
	s.put(2)
	s.at.Columns[0].Ordinary, s.columns[1], s.columns[3] = true, nil, nil
	s.wantSaved(2)
	s.at.Columns[1].Ordinary, s.at.Columns[2].Ordinary, s.ended = true, true, true
	s.wantSaved(0)
}

func TestLostStripesAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newMemorySet(t, 1, 2, 3)
		for _, column := range s.columns {
			delete(column, 1)
		}
		s.columns[0][2].Data[0]++
		s.columns[3], s.columns[4] = nil, nil
		if p, err := s.backUp(); err != nil || s.lacking != 2 || s.warnings != 1 {
			t.Errorf("after %d announced waits, the point is %+v: %v", s.warnings, p, err)
		}
		s.columns[1] = nil
		for _, s.skipped = range [][]string{nil, {"other"}} {
			if p, err := s.backUp(); err != nil || !slices.Equal(p.Unread, []uint32{10, 11, 12}) || p.Volumes[1].Column.Bytes < testPieceBytes {
				t.Errorf("with two of five columns, the point is %+v: %v", p, err)
			}
		}
	})
}

func TestASparseSegmentKeepsWhatTheClusterHasLost(t *testing.T) {
	s := newMemorySet(t, 1, 2, 3)
	s.wantSaved(9)
	s.delete(1, 2)
	s.wantSaved(0)
	for _, column := range s.columns {
		delete(column, 3)
	}
	s.wantSaved(0)
}

// forgetCookies adds a point as release 0.7.0 has written it.
func (s *memorySet) forgetCookies() {
	ctx := s.t.Context()
	run, err := s.repo.Begin(ctx, "000102030405060708090a0b0c0d0e0f", false)
	check(s.t, err)
	for i := range run.Draft.Volumes {
		v := &run.Draft.Volumes[i]
		segments, err := s.repo.Segments(ctx, v.Log)
		check(s.t, err)
		for _, segment := range segments {
			for j := range segment.Fragments {
				segment.Fragments[j].Cookie = nil
			}
		}
		v.Log, err = run.Chain(ctx, segments)
		check(s.t, err)
	}
	run.Draft.Time = time.Now()
	check(s.t, run.Publish(ctx))
}

func TestKeysAreGivenOutAgain(t *testing.T) {
	key, err := repo.ParseKey(bytes.Repeat([]byte("key"), 9))
	check(t, err)
	for _, key := range []*repo.Key{nil, key} {
		s := newMemorySet(t, 1, 2)
		s.repo.Key = key
		s.wantSaved(6)
		s.forgetCookies()
		s.wantSaved(0)
		for _, before := range []func(){func() {}, s.forgetCookies} {
			before()
			s.cookie++
			s.put(1, 2)
			s.wantSaved(6)
		}
	}
}
