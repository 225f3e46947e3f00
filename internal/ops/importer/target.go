package importer

import (
	"bytes"
	"context"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"

	"weed/client"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/meta/format"
	"weed/internal/ops/remote"
	"weed/internal/wire"
)

// Target carries out one call in the cluster. content is nil except for a put.
type Target func(ctx context.Context, call *objects.ImportCall, content io.Reader) (objects.ImportResult, error)

// TargetIn returns the Target for a metadata store.
func TargetIn(s *remote.Store) Target {
	return func(ctx context.Context, call *objects.ImportCall, content io.Reader) (r objects.ImportResult, err error) {
		var head bytes.Buffer
		if err := gob.NewEncoder(&head).Encode(call); err != nil {
			return r, err
		}
		ctx, w := watch(ctx, fmt.Errorf("%w: %s has not responded for %v", client.ErrUnavailable, s.Server(), stallTime))
		defer w.end()
		body, size := io.Reader(&head), int64(head.Len())
		if content != nil { // a slow source is not the cluster's fault
			body, size = io.MultiReader(&head, hooked{content, w.rest, w.wait}), size+call.Version.Size
		}
		err = s.Post(ctx, wire.PathImport, body, size, func(in io.Reader) error { return gob.NewDecoder(in).Decode(&r) })
		return r, err
	}
}

// Obstacle returns why a store can't hold imported buckets, or "".
func Obstacle(ctx context.Context, s *remote.Store) (string, error) {
	var now wire.StoreFormat
	read := func(in io.Reader) error { return json.NewDecoder(in).Decode(&now) }
	switch err := s.Get(ctx, wire.PathFormat, read); {
	case remote.StatusOf(err) == http.StatusNotFound || remote.StatusOf(err) == http.StatusBadRequest:
		return "", fmt.Errorf("%s can't import: upgrade all servers", s.Server())
	case err != nil || format.Number(now.Format) >= format.Fields:
		return "", err
	case now.Obstacle != "":
		return now.Obstacle, nil
	}
	return format.ErrOld.Error(), nil
}

// ask repeats a call without content while the cluster is unavailable.
func (t Target) ask(ctx context.Context, call *objects.ImportCall) (r objects.ImportResult, err error) {
	err = remote.Persist(ctx, remote.Patience, func() (err error) {
		r, err = t(ctx, call, nil)
		return err
	})
	return r, err
}

// insist is ask for a call that must not be refused.
func (t Target) insist(ctx context.Context, call *objects.ImportCall) error {
	r, err := t.ask(ctx, call)
	if err == nil && r.Refusal != "" {
		err = errors.New(r.Refusal)
	}
	return err
}

// stored yields the pages of the versions that the cluster has, of all keys or of one.
func (b *bucket) stored(ctx context.Context, onlyKey string) iter.Seq2[[]version, error] {
	return func(yield func([]version, error) bool) {
		call := b.call(objects.ImportList)
		call.Version.Key = onlyKey
		for more := b.exists; more; {
			r, err := b.Target.ask(ctx, call)
			page := make([]version, len(r.Versions))
			for i := range page {
				page[i].Foreign = r.Versions[i]
			}
			call.From = r.Next
			more = yield(page, err) && err == nil && r.Next != store.Name{}
		}
	}
}
