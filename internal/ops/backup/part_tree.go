package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"weed/filer"
	"weed/filer/store"
	"weed/internal/wire"
)

// planTree creates the missing directories, and lists the files.
func (r *partRestore) planTree(ctx context.Context, saved store.Store, p *plan) (unit, error) {
	root := path.Clean(r.Path)
	if rows, _ := saved.Buckets(); store.BucketPlace(store.Path(root)) != "" {
		if b, err := rows.Bucket(ctx, store.BucketPlace(store.Path(root))); err == nil {
			return nil, fmt.Errorf("%s is in a bucket: give -bucket=%s", root, b.Name)
		}
	}
	itemOf := func(at string, rec *store.Record) *wire.RestoreItem {
		return &wire.RestoreItem{Path: path.Join(cmp.Or(r.As, root), strings.TrimPrefix(at, root)), Value: rec.Value}
	}
	err := filer.EachSaved(ctx, saved, store.Path(root), func(at store.Path, rec *store.Record, e *filer.Entry) error {
		if rec.Dir {
			_, err := r.send(ctx, itemOf(string(at), rec), nil)
			return err
		}
		p.bytes += e.Size()
		return p.add(string(at), e.Chunks)
	})
	if errors.Is(err, store.ErrNotFound) {
		return nil, errNotSaved
	}
	return func(ctx context.Context, name string) error {
		return filer.EachSaved(ctx, saved, store.Path(name), func(_ store.Path, rec *store.Record, e *filer.Entry) error {
			item := itemOf(name, rec)
			item.Overwrite = r.Overwrite
			outcome, err := r.offer(ctx, item, e.Chunks)
			return r.count(name, item, outcome, err)
		})
	}, err
}
