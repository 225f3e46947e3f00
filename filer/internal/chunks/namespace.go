package chunks

import (
	"context"
	"errors"
	"fmt"

	"weed/filer/store"
	"weed/internal/meta/kv/raw"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// Marks are the name-value pairs that are stored with each chunk, to identify its owner.
type Marks struct {
	Namespace    string
	file, object map[string]string
}

// objectMark gives the chunks of S3 objects a separate namespace. Filers without bucket support may share the store. They see such a chunk as
// foreign, and so do not count it as leaked.
const objectMark = wire.ObjectChunkSuffix

// Marks returns the pairs of this filer's chunks.
func (s *Store) Marks(ctx context.Context) (*Marks, error) {
	if m := s.marks.Load(); m != nil {
		return m, nil
	}
	if err := s.LoadNamespace(ctx); err != nil {
		return nil, err
	}
	return s.marks.Load(), nil
}

// Owns reports whether a chunk with this pair belongs to the namespace.
func (m *Marks) Owns(pair string) bool { return pair == m.Namespace || pair == m.Namespace+objectMark }

// LoadNamespace reads the namespace id again. A restore into an empty store replaces it.
func (s *Store) LoadNamespace(ctx context.Context) error {
	id, err := Namespace(ctx, s.cfg.Store)
	if err == nil {
		s.marks.Store(&Marks{Namespace: id, file: map[string]string{wire.ChunkOwnerPair: id},
			object: map[string]string{wire.ChunkOwnerPair: id + objectMark}})
	}
	return err
}

// Namespace reads the namespace id from a store, and creates the id if it is missing.
func Namespace(ctx context.Context, s store.Store) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, pause.Limit)
	defer cancel()
	id, version, err := s.Setting(ctx, raw.SettingID)
	if err == nil && version == 0 {
		if _, err = s.SetSetting(ctx, raw.SettingID, 0, []byte(NewID())); err == nil || errors.Is(err, store.ErrConflict) {
			id, _, err = s.Setting(ctx, raw.SettingID)
		}
	}
	if err != nil {
		return "", fmt.Errorf("read the namespace's id: %w", err)
	}
	return string(id), nil
}
