package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"weed/filer/internal/tree"
	"weed/internal/http/httpx"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// serveEncryption serves wire.PathEncryptionKeys.
func (a adminRoutes) serveEncryption(r *call) {
	keys, err := a.Buckets.Keys.List(r.ctx)
	if err == nil && (len(keys) > 0 || r.method == http.MethodPost) { // a filer without users can still say that it has no keys
		err = a.rights.requireAdmin(r)
	}
	if err == nil && r.method == http.MethodPost {
		err = a.changeKeys(r)
	} else if err == nil {
		list := make([]wire.EncryptionKey, len(keys))
		for i, k := range keys {
			list[i] = wire.EncryptionKey{Name: k.Name, Versions: len(k.Versions), Unreadable: k.Unreadable, Created: k.Created, Rotated: k.Rotated, Deleting: k.Deleting}
		}
		httpx.JSON(r.http, http.StatusOK, list)
	}
	if err != nil {
		a.fail(r, err)
	}
}

// changeKeys responds with lines, because a deletion reads all buckets.
func (a adminRoutes) changeKeys(r *call) error {
	all, err := a.Buckets.Objects()
	if err != nil {
		return fmt.Errorf("%w: %w", tree.ErrParameter, err)
	}
	ring, name, secret, force := a.Buckets.Keys, strings.Clone(r.query.Get("name")), strings.Clone(r.query.Get("secret")), isTrue(r.query.Get("force"))
	var done wire.KeyChange
	change := map[string]func(context.Context) error{
		"create": func(ctx context.Context) error { return ring.Create(ctx, name) },
		"rotate": func(ctx context.Context) error { return ring.Rotate(ctx, name, force) },
		"reseal": func(ctx context.Context) (err error) { done.Resealed, err = ring.Reseal(ctx, secret); return err },
		"delete": func(ctx context.Context) error {
			use, err := all.Keys().Delete(ctx, name, force)
			done.Orphaned = use.Versions
			return err
		},
	}[r.query.Get("do")]
	if change == nil {
		return fmt.Errorf("%w do: give create, rotate, delete or reseal", tree.ErrParameter)
	}
	a.answerLines(r, func(ctx context.Context, emit emitter) {
		var background sync.WaitGroup
		working, stop := context.WithCancel(ctx)
		background.Go(func() {
			for pause.For(working, time.Second) {
				emit(&wire.KeyChange{}, true)
			}
		})
		err := change(ctx)
		stop()
		background.Wait()
		if done.Done = true; err != nil {
			done = wire.KeyChange{Failure: err.Error()}
		}
		emit(&done, true)
	})
	return nil
}
