package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/remote"
	"weed/internal/task/pause"
	"weed/internal/wire"
	"weed/storage/record"
)

const (
	// setsInFlight bounds the sets that wait for their parity.
	setsInFlight  = 16
	columnsAtOnce = 3
)

// restoredSetID returns the id that a saved set gets. It differs from the saved id, so that no disk of the old cluster passes for a
// column. It also tells a repeated restore which sets are of its point.
func restoredSetID(p *repo.Point, first uint32) uint64 {
	sum := sha256.Sum256(fmt.Appendln(nil, p.Masters.Cluster, p.Time.UnixMilli(), first))
	return max(binary.BigEndian.Uint64(sum[:]), 1)
}

// A savedSet is a set on its way into a cluster.
type savedSet struct {
	wire.SetRestore
	columns  []repo.Volume    // the data columns
	status   wire.RestoredSet // the last one
	seenAt   time.Time        // when it was last sent, or could be read
	failures int
	stalled  bool // the masters could not complete it
}

func (s *savedSet) isSettled() bool {
	return s.status.Dissolved || s.status.Sound == s.columns[0].Column.Shards() || s.stalled && s.status.Readable
}

// savedSets returns the sets of which a point has all data columns, the largest first. The columns of a set that was dissolving become
// ordinary volumes, as do the columns of a set that an interrupted restore has begun as ordinary volumes.
func (sh *shape) savedSets(present []*repo.Volume) (sets []*savedSet) {
	all, ordinary := sh.point.Volumes, map[uint64]bool{}
	for _, v := range present {
		ordinary[v.Column.Set] = true
	}
	for i := range all {
		c := all[i].Column
		if !all[i].IsColumn() || all[i].ID != c.First || c.Check() != nil || ordinary[c.Set] || len(all)-i < c.Data ||
			slices.ContainsFunc(all[i:][:c.Data], func(v repo.Volume) bool { return v.Column.Set != c.Set }) {
			continue
		}
		s := &savedSet{columns: all[i:][:c.Data], SetRestore: wire.SetRestore{Collection: all[i].Collection, Slots: 1, Column: wire.Column{
			Set: restoredSetID(sh.point, c.First), First: c.First, Data: uint8(c.Data), Parity: uint8(c.Parity), Replication: sh.placement(&all[i]).Byte()}}}
		for j := range s.columns {
			s.Bytes = max(s.Bytes, s.columns[j].Length())
		}
		sets = append(sets, s)
	}
	slices.SortStableFunc(sets, func(a, b *savedSet) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return sets
}

// A setFiller brings sets into a cluster. It sends their data columns to the disks that the masters name, and waits until the masters have
// rebuilt the parity. Like a filler, it keeps no state that the masters do not have.
type setFiller struct {
	place func(context.Context, *wire.SetRestore) (wire.RestoredSet, error)
	// send gives a column to a server. A failure of that server is a serverError.
	send func(ctx context.Context, column *repo.Volume, server string) error
	warn func(format string, args ...any)

	flights []*savedSet
	begun   []*savedSet // all that are in the cluster
	movedAt time.Time   // when any set last made progress
}

// run restores the sets that fit the cluster, and leaves the others alone.
func (f *setFiller) run(ctx context.Context, waiting []*savedSet) error {
	started := time.Now()
	for f.movedAt = started; len(waiting)+len(f.flights) > 0; {
		if err := f.look(ctx); err != nil {
			return err
		}
		if len(waiting) > 0 && len(f.flights) < setsInFlight {
			begun, err := f.begin(ctx, waiting[0])
			if err != nil {
				return err
			}
			// A set does not fit if it has no place even alone, and after all servers have had the time to start.
			if begun || len(f.flights) == 0 && time.Since(started) > remote.StartTime {
				waiting = waiting[1:]
				continue
			}
		}
		if !pause.For(ctx, lookEvery) {
			return ctx.Err()
		}
	}
	return nil
}

// confirm returns when all sets can be read. It sends columns again that were lost after their set had settled.
func (f *setFiller) confirm(ctx context.Context) error {
	for _, s := range f.begun {
		s.seenAt, f.flights = time.Now(), append(f.flights, s)
	}
	return f.run(ctx, nil)
}

func (f *setFiller) ask(ctx context.Context, s *savedSet, asked *wire.SetRestore) error {
	return persist(ctx, func() (err error) {
		s.status, err = f.place(ctx, asked)
		return err
	})
}

// begin puts a set in flight, if it has a place.
func (f *setFiller) begin(ctx context.Context, s *savedSet) (bool, error) {
	asked := s.SetRestore
	for _, other := range f.flights { // the masters may choose any disk for their parity
		asked.Bytes, asked.Slots = asked.Bytes+other.Bytes, asked.Slots+1
	}
	if err := f.ask(ctx, s, &asked); err != nil || !s.status.Begun && len(s.status.Send) == 0 {
		return false, err
	}
	f.flights, f.begun = append(f.flights, s), append(f.begun, s)
	return true, f.sendColumns(ctx, s)
}

// look takes each set in flight as far as it can go now.
func (f *setFiller) look(ctx context.Context) error {
	for _, s := range f.flights {
		before := s.status.Sound
		if err := f.ask(ctx, s, &s.SetRestore); err != nil {
			return err
		}
		if s.status.Busy || s.status.Sound > before {
			f.movedAt = time.Now()
		}
		if s.status.Readable {
			s.seenAt = time.Now()
		} else if len(s.status.Send) > 0 && time.Since(s.seenAt) > lostAfter { // the masters hear of a column a moment after its server
			if err := f.sendAgain(ctx, s); err != nil {
				return err
			}
		}
	}
	if f.flights = slices.DeleteFunc(f.flights, (*savedSet).isSettled); time.Since(f.movedAt) <= remote.Patience {
		return nil
	}
	// Sets that can be read are left to the masters, because the restore has to bring everything else back.
	for _, s := range f.flights {
		if s.stalled = true; !s.status.Readable {
			return fmt.Errorf("the large objects in the restored volumes from %d on can't be read, and need %d disks with free space: %s",
				s.Column.First, s.Column.Data, repeatAdvice)
		}
	}
	f.flights, f.movedAt = nil, time.Now()
	return nil
}

func (f *setFiller) sendAgain(ctx context.Context, s *savedSet) error {
	id := s.Column.First + uint32(s.status.Send[0].Position)
	if s.failures++; s.failures >= maxFailures {
		return fmt.Errorf("volume %d is on no disk that works. It has failed %d times: %s", id, maxFailures, repeatAdvice)
	}
	f.warn("volume %d is on no disk that works. It is sent again", id)
	return f.sendColumns(ctx, s)
}

func (f *setFiller) sendColumns(ctx context.Context, s *savedSet) error {
	if slices.ContainsFunc(s.status.Send, func(to wire.ColumnPlace) bool { return to.Position < 0 || to.Position >= len(s.columns) }) {
		return fmt.Errorf("the masters have sent a malformed set for volume %d", s.Column.First)
	}
	sends, ctx := errgroup.WithContext(ctx)
	sends.SetLimit(columnsAtOnce)
	refusals := make([]error, len(s.status.Send))
	for i, to := range s.status.Send {
		column, identity := s.columns[to.Position], stripe.Identity(s.Column)
		identity.Epoch = to.Epoch
		column.Head = append(record.Superblock{Version: record.Version3, ExtraLength: erasure.ColumnBytes}.AppendBinary(nil), identity.Bytes()...)
		sends.Go(func() error {
			err := f.send(ctx, &column, to.Server)
			if errors.As(err, new(serverError)) { // a later look finds the column missing
				refusals[i], err = err, nil
			}
			return err
		})
	}
	err := sends.Wait()
	if refusal := cmp.Or(refusals...); refusal != nil {
		f.warn("%v", refusal)
	}
	s.seenAt, f.movedAt = time.Now(), time.Now()
	return err
}

// lackingParity returns an error if a set does not have all its columns.
func (f *setFiller) lackingParity() error {
	for _, s := range f.begun {
		if !s.status.Dissolved && s.status.Sound < s.columns[0].Column.Shards() {
			return fmt.Errorf("the point is restored, and can be used. But the large objects in the volumes from %d on lack redundancy (%s). "+
				"Do not repeat the command: weed status says what helps", s.Column.First, cmp.Or(s.status.Waits, "the masters have not completed them"))
		}
	}
	return nil
}

// volumeIDs returns the data columns of the sets that are in the cluster.
func (f *setFiller) volumeIDs() map[uint32]bool {
	ids := map[uint32]bool{}
	for _, s := range f.begun {
		for i := range s.columns {
			ids[s.columns[i].ID] = true
		}
	}
	return ids
}

// sendColumn is setFiller.send.
func (f *filler) sendColumn(ctx context.Context, column *repo.Volume, server string) error {
	to := &wire.ServerOverview{Address: server}
	now, _ := f.masters.Overview(ctx) // without it, any broken disk of the server ends the transfer
	for _, s := range takers(&now) {
		if s.Address == server {
			to = s
		}
	}
	return f.sendWatched(ctx, column, blob.Placement{}, to)
}
