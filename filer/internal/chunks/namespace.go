package chunks

import (
	"context"
	"errors"
	"fmt"
	"time"

	"weed/filer/store"
)

// settingNamespace is the setting of the store that holds the id.
const settingNamespace = "namespace"

// Marks are the pairs that chunks carry: whose they are.
type Marks struct {
	Namespace    string
	file, object map[string]string
}

// objectMark makes a namespace of its own for the chunks of S3 objects. Filers that know nothing of buckets may share the
// store: to them such a chunk is none of theirs, and not leaked.
const objectMark = "-s3"

// Marks returns the pairs of this filer's chunks.
func (s *Store) Marks(ctx context.Context) (*Marks, error) {
	if m := s.marks.Load(); m != nil {
		return m, nil
	}
	if err := s.loadNamespace(ctx); err != nil {
		return nil, err
	}
	return s.marks.Load(), nil
}

// Owns reports whether a chunk that carries a pair is one of this namespace.
func (m *Marks) Owns(pair string) bool { return pair == m.Namespace || pair == m.Namespace+objectMark }

// loadNamespace reads the namespace's id from the store, and makes one if there is none.
func (s *Store) loadNamespace(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	id, version, err := s.cfg.Store.Setting(ctx, settingNamespace)
	if err == nil && version == 0 {
		if _, err = s.cfg.Store.SetSetting(ctx, settingNamespace, 0, []byte(NewID())); err == nil || errors.Is(err, store.ErrConflict) {
			id, _, err = s.cfg.Store.Setting(ctx, settingNamespace)
		}
	}
	if err != nil {
		return fmt.Errorf("read the namespace's id: %w", err)
	}
	s.marks.Store(&Marks{Namespace: string(id), file: map[string]string{"Filer": string(id)},
		object: map[string]string{"Filer": string(id) + objectMark}})
	return nil
}
