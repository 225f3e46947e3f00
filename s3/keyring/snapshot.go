package keyring

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"weed/internal/wire"
)

// A Snapshot is all keys and entries at one revision. It opens a record when that is first asked for, and may be used concurrently.
type Snapshot struct {
	now     wire.S3Keys
	opener  Records
	traces  traces
	keys    memo[*Key]
	entries memo[*Entry]

	counted sync.Once
	holders map[string]int // by the record of a policy
}

// Snapshot asks the masters once.
func (r *Records) Snapshot(ctx context.Context) (*Snapshot, error) {
	now, err := r.Masters.S3Keys(ctx, wire.S3Keys{})
	if err != nil {
		return nil, err
	}
	return &Snapshot{now: now, opener: *r, traces: readTraces(&now)}, nil
}

func (s *Snapshot) open(record *wire.S3Key) *Key {
	return s.keys.get(record.AccessKey, func() *Key { return new(s.opener.open(record)) })
}

func (s *Snapshot) entry(record *wire.S3Key) *Entry {
	return s.entries.get(record.AccessKey, func() *Entry { return new(s.traces.entryOf(s.open(record))) })
}

// CheckSpace returns an error if n more records do not fit. Errors: client.ErrNoSpace.
func (s *Snapshot) CheckSpace(n int) error {
	if free := max(maxRecords-retiredRecords-usedRecords(&s.now), 0); n > free {
		return fmt.Errorf("nothing was changed: this needs %d more records, and %d are free, so %w", n, free, fullError{})
	}
	return nil
}

// KeysOf returns the keys with a name.
func (s *Snapshot) KeysOf(name string) (keys []Key) {
	for i := range s.now.Keys {
		if k := &s.now.Keys[i]; k.Identity == name && isKey(k.AccessKey) {
			keys = append(keys, *s.open(k))
		}
	}
	return keys
}

// Key returns nil if there is no such access key.
func (s *Snapshot) Key(accessKey string) *Key {
	if i, found := s.now.Search(accessKey); found && isKey(accessKey) {
		return s.open(&s.now.Keys[i])
	}
	return nil
}

// Keys returns all keys, in the order of their access keys.
func (s *Snapshot) Keys() (keys []*Key) {
	for i := range s.now.Keys {
		if k := &s.now.Keys[i]; isKey(k.AccessKey) {
			keys = append(keys, s.open(k))
		}
	}
	return keys
}

// ID returns the id of the user or the keys with a name.
func (s *Snapshot) ID(name string) string { return s.traces.id(name) }

// Entries returns those of a kind.
func (s *Snapshot) Entries(kind Kind) []*Entry { return s.EntriesWith(kind, "") }

// EntriesWith returns the entries of a kind whose names have a prefix.
func (s *Snapshot) EntriesWith(kind Kind, prefix string) (entries []*Entry) {
	records := withPrefix(&s.now, kind.record(prefix))
	for i := range records {
		entries = append(entries, s.entry(&records[i]))
	}
	return entries
}

// Entry returns nil if there is no such entry.
func (s *Snapshot) Entry(kind Kind, name string) *Entry {
	if i, found := s.now.Search(kind.record(name)); found {
		return s.entry(&s.now.Keys[i])
	}
	return nil
}

// Holders counts the users and groups that have a policy. It opens no record.
func (s *Snapshot) Holders(policy string) int {
	s.counted.Do(func() { // a listing asks for every policy
		s.holders = map[string]int{}
		for _, kind := range []Kind{User, Group} {
			for _, k := range withPrefix(&s.now, kind.record("")) {
				for i, held := range k.Actions {
					if !slices.Contains(k.Actions[:i], held) {
						s.holders[held]++
					}
				}
			}
		}
	})
	return s.holders[Policy.record(policy)]
}

// IsMirrored reports whether an entry of this snapshot comes from another site.
func (s *Snapshot) IsMirrored(e *Entry) bool {
	if e == nil {
		return false
	}
	i, found := s.now.Search(e.Kind.record(e.Name))
	return found && s.open(&s.now.Keys[i]).IsMirrored()
}
