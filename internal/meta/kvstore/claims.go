package kvstore

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

// bitmap has a bit for each fid of a claim. The bit is set once the fid is used.
type bitmap []byte

func (b bitmap) isFree(i int) bool { return i >= 0 && i/8 < len(b) && b[i/8]&(1<<(i%8)) == 0 }
func (b bitmap) set(i int)         { b[i/8] |= 1 << (i % 8) }

// own copies effects, because a transaction may outlive its caller.
func own(e store.Effects) store.Effects {
	return store.Effects{Drops: slices.Clone(e.Drops), Uses: slices.Clone(e.Uses)}
}

// apply marks the fids of a changed record as used, and drops the fids that the record no longer has.
func (t txn) apply(e store.Effects) error {
	for _, u := range e.Uses {
		if !t.use(u) {
			return fmt.Errorf("reservation %s: %w", u.Claim, store.ErrClaimLost)
		}
	}
	t.addDrops(e.Drops)
	return nil
}

// use marks a fid as used, and reports whether the fid was free.
func (t txn) use(u store.Use) bool {
	used := bitmap(t.Get(kv.Used, u.Claim))
	if !used.isFree(u.Index) {
		return false
	}
	used = bytes.Clone(used)
	used.set(u.Index)
	t.Put(kv.Used, u.Claim, used)
	return true
}

func parseClaim(id string, text []byte) (c store.Claim, err error) {
	if err := json.Unmarshal(text, &c); err != nil {
		return c, fmt.Errorf("reservation %q: %w", id, err)
	}
	return c, nil
}

// claim returns a claim. Its Count is 0 if the claim is gone.
func (r reader) claim(id string) (store.Claim, error) {
	if text := r.Get(kv.Claims, id); text != nil {
		return parseClaim(id, text)
	}
	return store.Claim{}, nil
}

func (r reader) claims() (list []store.Claim, err error) {
	for id, text := range r.Scan(kv.Claims, "", "") {
		c, err := parseClaim(id, text)
		if err != nil {
			return nil, err
		}
		list = append(list, c)
	}
	return list, nil
}

func (t txn) putClaim(c store.Claim) error {
	text, err := json.Marshal(c)
	if err != nil {
		return fmt.Errorf("encode a reservation: %w", err)
	}
	t.Put(kv.Claims, c.ID, text)
	return nil
}

// fidAt returns fid i of a claim.
func fidAt(c store.Claim, i int) string {
	if i == 0 {
		return c.FID
	}
	return c.FID + "_" + strconv.Itoa(i)
}

// AddClaim implements store.Store.
func (s *Store) AddClaim(ctx context.Context, claim store.Claim) error {
	if claim.Count < 1 || claim.Count > store.MaxClaimFIDs {
		return fmt.Errorf("reservation of %d fids: give 1 to %d", claim.Count, store.MaxClaimFIDs)
	}
	if err := checkKey("claim", claim.ID); err != nil {
		return err
	}
	used := make(bitmap, (claim.Count+7)/8)
	for i := claim.Count; i < 8*len(used); i++ {
		used.set(i) // there is no such fid
	}
	return change(ctx, s.names, kv.Cost{Bytes: 4*rowBytes + len(used), Grows: true}, func(t txn) error {
		if t.Get(kv.Claims, claim.ID) != nil {
			return errors.New("a reservation with this ID exists already")
		}
		t.Put(kv.Used, claim.ID, used)
		return t.putClaim(claim)
	})
}

// RenewClaims implements store.Store.
func (s *Store) RenewClaims(ctx context.Context, owner string, until time.Time) error {
	return change(ctx, s.engine, kv.Cost{Bytes: 16 * rowBytes}, func(t txn) error {
		all, err := t.claims()
		for _, c := range all {
			if c.Owner == owner {
				c.Until = until
				err = errors.Join(err, t.putClaim(c))
			}
		}
		return err
	})
}

// Claims implements store.Store.
func (s *Store) Claims(ctx context.Context) ([]store.Claim, error) {
	return view(ctx, s.engine, reader.claims)
}

// Abandon implements store.Store.
func (s *Store) Abandon(ctx context.Context, uses []store.Use) error {
	uses = slices.Clone(uses)
	return change(ctx, s.engine, kv.Cost{Bytes: rowBytes * len(uses)}, func(t txn) error {
		for _, u := range uses {
			c, err := t.claim(u.Claim)
			if err != nil {
				return err
			}
			if u.Index < c.Count && t.use(u) {
				t.addDrop(fidAt(c, u.Index))
			}
		}
		return nil
	})
}

// ReleaseClaim implements store.Store.
func (s *Store) ReleaseClaim(ctx context.Context, id string, first int) error {
	return change(ctx, s.engine, kv.Cost{Bytes: dropBytes * max(first, 1)}, func(t txn) error {
		c, err := t.claim(id)
		if err != nil || c.Count == 0 {
			return err
		}
		used := bitmap(t.Get(kv.Used, id))
		for i := range min(first, c.Count) {
			if used.isFree(i) {
				t.addDrop(fidAt(c, i))
			}
		}
		t.Delete(kv.Claims, id)
		t.Delete(kv.Used, id)
		return nil
	})
}
