package migrate

import (
	"context"
	"errors"
	"fmt"

	"weed/filer/store"
	"weed/internal/meta/capability"
	"weed/internal/meta/fence"
	"weed/internal/meta/format"
	"weed/internal/meta/kv/raw"
)

// check refuses a migration before it has changed anything.
func (m *Migration) check(ctx context.Context, s *state) error {
	switch {
	case s.from.Phase != fence.None && !(s.isPair() && s.isTarget()):
		return fmt.Errorf("%s can't move to %s: %s", m.From.Location, m.To.Location, whyNoSource(s.from))
	case s.to.Phase == fence.Moved:
		return fmt.Errorf("%s holds old metadata, which has moved to %s: delete that old store, or give another target", m.To.Location, s.to.Other)
	case s.to.Phase != fence.None && (s.to.Phase != fence.Filling || !s.isTarget()):
		return fmt.Errorf("%s is not empty: %w", m.To.Location, s.to.Err())
	case s.to.Phase == fence.None && m.To.hasID(ctx, s.id):
		return fmt.Errorf("%s is the source itself, or a copy of it: give an empty store as the target", m.To.Location)
	case s.to.Phase == fence.None:
		if err := m.To.checkEmpty(ctx); err != nil {
			return err
		}
	}
	if s.id == "" {
		if what, err := m.From.content(ctx); err != nil {
			return fmt.Errorf("%s: %w", m.From.Location, err)
		} else if what == "" {
			return fmt.Errorf("no filer has used %s: check -from", m.From.Location)
		}
	}
	if err := m.checkFits(ctx); err != nil {
		return err
	}
	return m.checkFeatures(ctx)
}

func whyNoSource(f fence.Fence) string {
	switch f.Phase {
	case fence.Moved:
		return "its metadata has moved to " + f.Other + ". Give that store as -from"
	case fence.Paused:
		return "its metadata is moving to " + f.Other + ". Give that store as -to, or first give up with -abort"
	}
	return f.Err().Error()
}

func (s Side) hasID(ctx context.Context, id string) bool {
	own, _, err := s.Setting(ctx, raw.SettingID) // the next call reports a failure
	return err == nil && id != "" && string(own) == id
}

// checkFits refuses a target that can't hold what the source has. A store with buckets has all their features.
func (m *Migration) checkFits(ctx context.Context) error {
	needed, _, err := format.Read(ctx, m.From.Store)
	if err != nil {
		return fmt.Errorf("%s: %w", m.From.Location, err)
	}
	if needed > format.First && !m.To.isFrozen() { // the setting moves with the rows, and locks older releases out of the target
		if err := format.Check(ctx, capability.Of(m.To.Store).Census, needed); err != nil {
			return fmt.Errorf("%s: %w", m.To.Location, err)
		}
	}
	if _, err := m.To.Buckets(); !errors.Is(err, store.ErrNoBuckets) {
		return err
	}
	what, err := m.From.s3Content(ctx)
	if err == nil && what != "" {
		err = fmt.Errorf("%s can't store S3 buckets or event targets, and the source has %s: choose another kind of store", m.To.Location, what)
	}
	return err
}

func (s Side) checkEmpty(ctx context.Context) error {
	what, err := s.content(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", s.Location, err)
	}
	if what != "" {
		return fmt.Errorf("%s is not empty: it has %s. Stores are never merged: give an empty target", s.Location, what)
	}
	return nil
}

// content names one thing that a store has, or returns "". The settings that a server writes at its start do not count.
func (s Side) content(ctx context.Context) (string, error) {
	records, err := s.List(ctx, "/", store.ListOptions{Limit: 1})
	if err != nil {
		return "", err
	}
	if len(records) > 0 {
		return fmt.Sprintf("the entry %q", "/"+records[0].Name), nil
	}
	if what, err := s.s3Content(ctx); err != nil || what != "" {
		return what, err
	}
	if drops, err := s.Drops(ctx, "", 1); err != nil || len(drops) > 0 {
		return "pending deletions", err
	}
	l, err := s.Ledger(ctx)
	if err != nil || len(l.Reservations) > 0 {
		return "reservations of file ids", err
	}
	for name := range l.Settings {
		if name != raw.SettingID && name != raw.SettingCluster && name != format.Setting {
			return fmt.Sprintf("the setting %q", name), nil
		}
	}
	return "", nil
}

func (s Side) s3Content(ctx context.Context) (string, error) {
	b, ok := s.s3()
	if !ok {
		return "", nil
	}
	records, err := b.Buckets.Buckets(ctx, store.ListOptions{Limit: 1})
	if err != nil {
		return "", err
	}
	if len(records) > 0 {
		return "the bucket " + records[0].Name, nil
	}
	queues, err := b.queues.Queues(ctx)
	if len(queues) > 0 {
		return "the event target " + queues[0].Name, nil
	}
	return "", err
}

// s3Side is the part of a store that Cassandra lacks.
type s3Side struct {
	store.Buckets
	queues store.Queues
	events fence.Queues
}

func (s Side) s3() (s3Side, bool) {
	b, err := s.Buckets()
	if err != nil {
		return s3Side{}, false
	}
	return s3Side{b, capability.OfBuckets(b).Queues, capability.Of(s.Store).Events}, true
}
