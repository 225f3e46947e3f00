package kvstore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"

	"weed/filer/store"
	"weed/internal/meta/fence"
	"weed/internal/meta/kv"
)

// fenceKey is the setting that holds the fence of a migration.
const fenceKey = "\x00fence"

var (
	_ fence.Store  = (*Store)(nil)
	_ fence.Queues = (*Store)(nil)
)

// fenced is an engine whose transactions all read the fence. Transactions are serializable, so none writes after the fence was set.
type fenced struct{ kv.Engine }

func (e fenced) View(ctx context.Context, read func(kv.Reader) error) error {
	return e.Engine.View(ctx, func(r kv.Reader) (err error) {
		if p, ok := r.(kv.Prefetcher); ok {
			p.Prefetch(withFence(func(kv.Reader) {})) // with the view's first rows, so that the fence costs no round trip
		}
		err = read(r)
		if text := r.Get(kv.Settings, fenceKey); text != nil {
			err = cmp.Or(admit(text, fence.Token(ctx), false), err)
		}
		return err
	})
}

func withFence(plan kv.Plan) kv.Plan {
	return func(guess kv.Reader) {
		guess.Get(kv.Settings, fenceKey)
		plan(guess)
	}
}

func (e fenced) Update(ctx context.Context, cost kv.Cost, write func(kv.Txn) error) error {
	token := fence.Token(ctx)
	if cost.Plan != nil {
		cost.Plan = withFence(cost.Plan)
	}
	return e.Engine.Update(ctx, cost, func(t kv.Txn) error {
		if text := t.Get(kv.Settings, fenceKey); text != nil || token != "" {
			if err := admit(text, token, true); err != nil {
				return err
			}
		}
		return write(t)
	})
}

func admit(text []byte, token string, writes bool) error {
	f, err := fence.Parse(text)
	if err != nil {
		return err
	}
	return f.Admit(token, writes)
}

// unfenced returns the engine for work that changes no name, and has to succeed on a fenced store, too.
func (s *Store) unfenced() kv.Engine { return s.engine.(fenced).Engine }

// Fence implements fence.Store.
func (s *Store) Fence(ctx context.Context) (fence.Fence, error) {
	return view(ctx, s.unfenced(), func(r reader) (fence.Fence, error) { return fence.Parse(r.Get(kv.Settings, fenceKey)) })
}

// SetFence implements fence.Store. It works on a full disk, which is a reason to move.
func (s *Store) SetFence(ctx context.Context, was, next fence.Fence) error {
	return change(ctx, s.unfenced(), kv.Cost{Bytes: 4 * rowBytes}, func(t txn) error {
		switch now, err := fence.Parse(t.Get(kv.Settings, fenceKey)); {
		case err != nil:
			return err
		case now != was && now != next:
			return fence.ErrChanged
		case next.Phase == fence.None:
			t.Delete(kv.Settings, fenceKey)
		default:
			t.Put(kv.Settings, fenceKey, next.Encode())
		}
		return nil
	})
}

// firstSetting is the lowest name of a setting that does not belong to the store itself.
const firstSetting = "\x01"

// Ledger implements fence.Store.
func (s *Store) Ledger(ctx context.Context) (fence.Ledger, error) {
	l, err := view(ctx, s.engine, func(r reader) (fence.Ledger, error) {
		l := fence.Ledger{Settings: map[string][]byte{}}
		if r.isLoading() {
			return l, errors.New("a restore into this store is not finished: run weed restore again")
		}
		for name, row := range r.Scan(kv.Settings, firstSetting, "") {
			l.Settings[name] = bytes.Clone(row[8:])
		}
		claims, err := r.claims()
		for _, c := range claims {
			one, used := fence.Reservation{Claim: c}, bitmap(r.Get(kv.Used, c.ID))
			for i := range c.Count {
				if !used.isFree(i) {
					one.Used = append(one.Used, i)
				}
			}
			l.Reservations = append(l.Reservations, one)
		}
		return l, errors.Join(err, s.engine.Damage())
	})
	if err == nil {
		l.LastID, err = update(ctx, s.unfenced(), kv.Cost{}, func(t txn) (uint64, error) { return t.NextID(), nil })
	}
	return l, err
}

// SetLedger implements fence.Store.
func (s *Store) SetLedger(ctx context.Context, l fence.Ledger) error {
	cost := kv.Cost{Bytes: rowBytes + (4*rowBytes+store.MaxClaimFIDs/8)*len(l.Reservations), Grows: len(l.Settings) > 0}
	for name, value := range l.Settings {
		cost.Bytes += rowBytes + len(name) + len(value)
	}
	return change(ctx, s.engine, cost, func(t txn) error {
		t.deleteFrom(kv.Settings, firstSetting)
		t.deleteFrom(kv.Claims, "")
		t.deleteFrom(kv.Used, "")
		t.SkipIDs(l.LastID)
		for name, value := range l.Settings {
			t.Put(kv.Settings, name, append([]byte(idKey(t.NextID())), value...))
		}
		for _, c := range l.Reservations {
			used := bitmap(bytes.Repeat([]byte{0xff}, (c.Count+7)/8))
			for i := range c.Count {
				if _, isUsed := slices.BinarySearch(c.Used, i); !isUsed {
					used[i/8] &^= 1 << (i % 8)
				}
			}
			t.Put(kv.Used, c.ID, used)
			if err := t.putClaim(c.Claim); err != nil {
				return err
			}
		}
		return nil
	})
}

func (t txn) deleteFrom(table kv.Table, from string) {
	var keys []string
	for key := range t.Scan(table, from, "") {
		keys = append(keys, key)
	}
	for _, key := range keys {
		t.Delete(table, key)
	}
}

// EventsFrom implements fence.Queues.
func (s *Store) EventsFrom(ctx context.Context, queue string, from uint64, limit int) ([]store.Queued, error) {
	return view(ctx, s.engine, func(r reader) (events []store.Queued, _ error) {
		var values slab
		for key, value := range r.within(kv.Settings, eventsOf(queue), eventsOf(queue)+idKey(from)) {
			if len(events) >= limit {
				break
			}
			events = append(events, store.Queued{ID: idOf(key[len(key)-8:]), Value: values.clone(value)})
		}
		return events, nil
	})
}

// LoadEvents implements fence.Queues.
func (s *Store) LoadEvents(ctx context.Context, queue string, events []store.Queued, delivered, dropped int64) error {
	cost := kv.Cost{Bytes: rowBytes, Grows: true}
	for _, e := range events {
		cost.Bytes += rowBytes + len(e.Value)
	}
	return change(ctx, s.engine, cost, func(t txn) error {
		t.prefetch(func(guess reader) {
			for _, e := range events {
				guess.Get(kv.Settings, eventsOf(queue)+idKey(e.ID))
			}
		})
		var added int64
		for _, e := range events {
			key := eventsOf(queue) + idKey(e.ID)
			if t.Get(kv.Settings, key) == nil {
				added++
			}
			t.Put(kv.Settings, key, e.Value)
		}
		q := store.Queue{Name: queue}
		t.addCounts(&q)
		t.count(queue, stripes, added, delivered-q.Delivered, dropped-q.Dropped)
		return nil
	})
}
