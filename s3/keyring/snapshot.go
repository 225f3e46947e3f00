package keyring

import (
	"context"

	"weed/internal/wire"
)

// A Snapshot is all keys and entries at one revision.
type Snapshot struct {
	keys    map[string][]Key // by the name of their holder
	entries map[Kind][]*Entry
	named   map[string]*Entry // by the name of their record
	traces  traces
}

// Snapshot asks the masters once.
func (r *Records) Snapshot(ctx context.Context) (*Snapshot, error) {
	now, err := r.Masters.S3Keys(ctx, wire.S3Keys{})
	if err != nil {
		return nil, err
	}
	s := &Snapshot{keys: map[string][]Key{}, entries: map[Kind][]*Entry{}, named: map[string]*Entry{}, traces: readTraces(&now)}
	for i := range now.Keys {
		if key := r.open(&now.Keys[i]); isKey(key.AccessKey) {
			s.keys[key.Identity] = append(s.keys[key.Identity], key)
		} else {
			e := s.traces.entryOf(&key)
			s.entries[e.Kind], s.named[key.AccessKey] = append(s.entries[e.Kind], &e), &e
		}
	}
	return s, nil
}

// KeysOf returns the keys with a name.
func (s *Snapshot) KeysOf(name string) []Key { return s.keys[name] }

// ID returns the id of the user or the keys with a name.
func (s *Snapshot) ID(name string) string { return s.traces.id(name) }

// Entries returns those of a kind.
func (s *Snapshot) Entries(kind Kind) []*Entry { return s.entries[kind] }

// Entry returns nil if there is no such entry.
func (s *Snapshot) Entry(kind Kind, name string) *Entry { return s.named[kind.record(name)] }
