package keyring

import (
	"context"
	"slices"
	"strings"

	"weed/internal/wire"
)

// Batch returns Records for many changes in a row, by one goroutine. The masters send all records again only if somebody else has
// changed one meanwhile.
func (r *Records) Batch() *Records {
	return &Records{Masters: &batchMasters{Masters: r.Masters}, Secret: r.Secret, imports: r.imports}
}

// batchMasters applies its own changes to the last answer of the masters.
type batchMasters struct {
	Masters
	last wire.S3Keys
}

func (m *batchMasters) S3Keys(ctx context.Context, _ wire.S3Keys) (wire.S3Keys, error) {
	now, err := m.Masters.S3Keys(ctx, m.last)
	if err == nil && !now.Same(&m.last) {
		m.last = now
	}
	return m.last, err
}

func (m *batchMasters) PutS3Key(ctx context.Context, revision uint64, key wire.S3Key) error {
	err := m.Masters.PutS3Key(ctx, revision, key)
	// The masters accept a record that they have already at any revision, and do not count that. A new seal makes each record differ,
	// but Disable may keep the seal.
	old, missing := find(&m.last, key.AccessKey)
	if err != nil || revision != m.last.Revision || missing == nil && slices.Equal(old.Secret, key.Secret) {
		m.last = wire.S3Keys{}
		return err
	}
	keys := slices.Clone(m.last.Keys)
	if i, found := slices.BinarySearchFunc(keys, key, func(a, b wire.S3Key) int { return strings.Compare(a.AccessKey, b.AccessKey) }); found {
		keys[i] = key
	} else {
		keys = slices.Insert(keys, i, key)
	}
	m.last.Revision, m.last.Keys = revision+1, keys
	return nil
}
