package httpapi

import (
	"cmp"
	"encoding/gob"
	"fmt"
	"io"
	"net/http"

	"weed/filer/internal/buckets"
	"weed/filer/internal/tree"
	"weed/filer/objects"
	"weed/internal/http/httpx"
	"weed/internal/text/unpack"
	"weed/internal/wire"
)

// serveRestore answers wire.PathRestoreItem.
func (a adminRoutes) serveRestore(r *call) error {
	var item wire.RestoreItem
	body := r.body()
	if err := unpack.OwnGob(body, &item); err != nil {
		return fmt.Errorf("%w: %w", tree.ErrBody, err)
	}
	restore := a.restoreEntry
	if item.Bucket != "" {
		restore = a.restoreInBucket
	}
	outcome, err := restore(r, &item, body)
	if err == nil {
		httpx.JSON(r.http, http.StatusOK, outcome)
	}
	return err
}

func (a adminRoutes) restoreInBucket(r *call, item *wire.RestoreItem, content io.Reader) (wire.RestoreOutcome, error) {
	all, err := a.Buckets.Objects()
	if err = cmp.Or(err, buckets.CheckName(item.Bucket)); err != nil {
		return "", err
	}
	if item.Key == "" {
		return objects.NewRestorer(all).Bucket(r.ctx, item)
	}
	return objects.NewRestorer(all).Version(r.ctx, item, content)
}

func (a adminRoutes) restoreEntry(r *call, item *wire.RestoreItem, content io.Reader) (wire.RestoreOutcome, error) {
	path, _, err := tree.ParsePath(item.Path)
	if err == nil && tree.IsReserved(path) {
		err = tree.ErrReserved
	}
	if err != nil {
		return "", err
	}
	saved, err := tree.Decode(item.Value)
	if err != nil { // the request is damaged, and the store is not
		return "", fmt.Errorf("%w: %v", tree.ErrBody, err)
	}
	q := &tree.Write{Path: path, Started: a.Now(), ChunkBytes: a.cfg.ChunkBytes}
	q.Place.Collection = saved.Collection // not its replication: this cluster may have another shape
	a.Rules.Place(q, nil)
	return a.Files.Restore(r.ctx, q, saved, item, content)
}

// serveImport answers wire.PathImport.
func (a adminRoutes) serveImport(r *call) error {
	var asked objects.ImportCall
	body := r.body()
	if err := unpack.OwnGob(body, &asked); err != nil {
		return fmt.Errorf("%w: %w", tree.ErrBody, err)
	}
	all, err := a.Buckets.Objects()
	if err == nil && asked.Op == objects.ImportConfigure {
		err = buckets.CheckName(asked.Bucket)
	}
	if err != nil {
		return err
	}
	asked.Settings.Owner = buckets.DefaultOwner
	result, err := asked.Serve(r.ctx, all, body)
	if err != nil {
		return err
	}
	if result.Refusal != "" { // the sender hears the reason only after it has sent the content
		_, _ = io.Copy(io.Discard, body)
	}
	return gob.NewEncoder(r.http).Encode(&result)
}
