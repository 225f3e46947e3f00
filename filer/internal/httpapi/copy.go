package httpapi

import (
	"errors"
	"fmt"
	"net/http"

	"weed/client"
	"weed/filer/internal/chunks"
	"weed/filer/internal/tree"
	"weed/filer/store"
)

// copyTo serves POST /new?cp.from=/old. The new file has the same content and attributes, and its own chunks.
func (a writeRoutes) copyTo(r *call, path store.Path, dir bool, text string) {
	from, to, err := fromTo(text, path, dir)
	if err == nil {
		err = a.copyOnce(r, from, to)
		if errors.Is(err, client.ErrNotFound) { // the source was replaced and its chunks are gone: copy the new version
			err = a.copyOnce(r, from, to)
		}
		if errors.Is(err, client.ErrNotFound) {
			err = fmt.Errorf("%w: %s: %w", chunks.ErrMismatch, from, err)
		}
	}
	if err != nil {
		a.fail(r, err)
		return
	}
	r.status(http.StatusNoContent)
}

func (a writeRoutes) copyOnce(r *call, from, to store.Path) error {
	q := &request{Write: tree.Write{Path: to, Started: a.Now()}}
	if err := a.parse(q, r); err != nil {
		return err
	}
	if q.Kind != tree.Replaces {
		return fmt.Errorf("%w: only whole files are copied: leave out op and offset", tree.ErrParameter)
	}
	if in, _, err := a.Buckets.BucketAt(r.ctx, from); in != nil || err != nil {
		return errors.Join(err, fmt.Errorf("%w cp.from: S3 objects are copied at the S3 gateway", tree.ErrParameter))
	}
	a.Rules.Place(&q.Write, nil)
	return a.Files.Copy(r.ctx, from, &q.Write, isTrue(r.query.Get("overwrite")))
}
