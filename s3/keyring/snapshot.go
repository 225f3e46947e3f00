package keyring

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"weed/internal/wire"
)

// A Snapshot is all keys and entries at one revision.
type Snapshot struct {
	keys    map[string][]Key // by the name of their holder
	entries map[Kind][]*Entry
	named   map[string]*Entry // by the name of their record
	byKey   map[string]*Key
	foreign map[*Entry]bool // the mirrored entries
	traces  traces
	used    int // records, without those of deletions
}

// Snapshot asks the masters once.
func (r *Records) Snapshot(ctx context.Context) (*Snapshot, error) {
	now, err := r.Masters.S3Keys(ctx, wire.S3Keys{})
	if err != nil {
		return nil, err
	}
	s := &Snapshot{keys: map[string][]Key{}, entries: map[Kind][]*Entry{}, named: map[string]*Entry{}, byKey: map[string]*Key{}, traces: readTraces(&now)}
	s.foreign = map[*Entry]bool{}
	s.used = len(now.Keys) - len(s.traces)
	for i := range now.Keys {
		if key := r.open(&now.Keys[i]); isKey(key.AccessKey) {
			s.keys[key.Identity], s.byKey[key.AccessKey] = append(s.keys[key.Identity], key), &key
		} else {
			e := s.traces.entryOf(&key)
			s.entries[e.Kind], s.named[key.AccessKey] = append(s.entries[e.Kind], &e), &e
			if key.IsMirrored() {
				s.foreign[&e] = true
			}
		}
	}
	return s, nil
}

// CheckSpace returns an error if n more records do not fit. Errors: client.ErrNoSpace.
func (s *Snapshot) CheckSpace(n int) error {
	if free := max(maxRecords-retiredRecords-s.used, 0); n > free {
		return fmt.Errorf("nothing was changed: this needs %d more records, and %d are free, so %w", n, free, fullError{})
	}
	return nil
}

// KeysOf returns the keys with a name.
func (s *Snapshot) KeysOf(name string) []Key { return s.keys[name] }

// Key returns nil if there is no such access key.
func (s *Snapshot) Key(accessKey string) *Key { return s.byKey[accessKey] }

// Keys returns all keys, in the order of their access keys.
func (s *Snapshot) Keys() []*Key {
	return slices.SortedFunc(maps.Values(s.byKey), func(a, b *Key) int { return strings.Compare(a.AccessKey, b.AccessKey) })
}

// ID returns the id of the user or the keys with a name.
func (s *Snapshot) ID(name string) string { return s.traces.id(name) }

// Entries returns those of a kind.
func (s *Snapshot) Entries(kind Kind) []*Entry { return s.entries[kind] }

// Entry returns nil if there is no such entry.
func (s *Snapshot) Entry(kind Kind, name string) *Entry { return s.named[kind.record(name)] }

// IsMirrored reports whether an entry of this snapshot comes from another site.
func (s *Snapshot) IsMirrored(e *Entry) bool { return s.foreign[e] }
