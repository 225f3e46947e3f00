package migrate

import (
	"context"
	"encoding/json"
	"fmt"

	"weed/filer/store"
	"weed/internal/meta/capability"
	"weed/internal/meta/fence"
	"weed/internal/meta/format"
)

// settingSites is the setting with the other sites (filer/FORMAT.md).
const settingSites = "sites"

// isFrozen reports whether a store can have only the first format, like Redis and Cassandra.
func (s Side) isFrozen() bool { return capability.Of(s.Store).Census == nil }

// A sieve keeps from a frozen target what only a later format can hold. Every new store has the latest format, so the source's format says
// nothing: only its rows and settings show whether a newer feature is in use. A nil sieve lets everything pass.
type sieve struct {
	target       string
	newerFeature func(value []byte) string
}

func (m *Migration) sieve() *sieve {
	if !m.To.isFrozen() {
		return nil
	}
	return &sieve{m.To.Location, m.NewerFeature}
}

func (s *sieve) refuse(what, feature string) error {
	return fmt.Errorf("%s keeps the format of weed 0.3.0, and %s has %s, which needs a later format: remove that, or choose the embedded store or PostgreSQL",
		s.target, what, feature)
}

func (s *sieve) bucket(r *store.Record) error {
	if s == nil || r == nil {
		return nil
	}
	if feature := s.newerFeature(r.Value); feature != "" {
		return s.refuse("the bucket "+r.Name, feature)
	}
	return nil
}

func (s *sieve) row(bucket string, r *store.Row) error {
	if s == nil || r == nil {
		return nil
	}
	if feature := s.newerFeature(r.Head); feature != "" {
		return s.refuse(fmt.Sprintf("the key %q in the bucket %s", r.Key, bucket), feature)
	}
	return nil
}

// ledger removes the format from a ledger, because the target has the first format.
func (s *sieve) ledger(l fence.Ledger) error {
	if s == nil {
		return nil
	}
	delete(l.Settings, format.Setting)
	var registry struct{ Sites []struct{ Name string } }
	if text, has := l.Settings[settingSites]; has {
		if err := json.Unmarshal(text, &registry); err != nil {
			return fmt.Errorf("%w: the setting %s: %w", store.ErrDamaged, settingSites, err)
		}
	}
	if len(registry.Sites) > 0 {
		return s.refuse("the source", "a link with the site "+registry.Sites[0].Name)
	}
	return nil
}

// checkFeatures reads all of a raised source that could need its format, so that a refusal leaves a frozen target empty.
// Clients may begin to use a feature later, so each pass sifts what it copies, too.
func (m *Migration) checkFeatures(ctx context.Context) error {
	s := m.sieve()
	if has, _, err := format.Read(ctx, m.From.Store); err != nil || s == nil || has == format.First {
		return err
	}
	m.Say("Checking that the source uses no feature that the target lacks.")
	l, err := m.From.Ledger(ctx)
	if err != nil {
		return err
	}
	if err := s.ledger(l); err != nil {
		return err
	}
	from, ok := m.From.s3()
	if !ok {
		return nil
	}
	p := m.newPass(false)
	return eachPage(ctx, records(from.Buckets.Buckets), func(buckets []store.Record) error {
		return each(ctx, p.reading, buckets, func(ctx context.Context, b store.Record) error {
			err := s.bucket(&b)
			for set := store.Objects; set <= store.LastSet && err == nil; set++ {
				err = eachPage(ctx, from.rows(b.Name, set, false), func(rows []store.Row) (err error) {
					for i := 0; i < len(rows) && err == nil; i++ {
						err = s.row(b.Name, &rows[i])
					}
					return err
				})
			}
			return p.unlessOutrun(err)
		})
	})
}

func eachPage[T any](ctx context.Context, read pages[T], visit func([]T) error) error {
	var after *T
	for {
		var items []T
		var more bool
		err := retry(ctx, func() (err error) {
			items, more, err = read(ctx, after)
			return err
		})
		if err == nil {
			err = visit(items)
		}
		if err != nil || !more {
			return err
		}
		after = &items[len(items)-1]
	}
}
