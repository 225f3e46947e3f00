package httpapi

import (
	"encoding/gob"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"weed/filer/internal/chunks"
	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/http/httpx"
	"weed/internal/meta/kv/raw"
	"weed/internal/text/unpack"
)

var (
	errSecretNeeded = errors.New("backups, restores and imports need the secret of the cluster, also in an open cluster: give -secretFile to the tool and to this server")
	errNoSnapshot   = errors.New("Redis and Cassandra have no snapshot") //nolint:staticcheck // names
)

// withSecret serves a page only to holders of the secret. Such a page bypasses all rights and locks.
func withSecret(serve func(adminRoutes, *call) error) func(adminRoutes, *call) {
	return func(a adminRoutes, r *call) {
		err := errSecretNeeded
		if httpx.Trusted(r.http) {
			err = r.wantsBody()
		}
		if err == nil {
			err = serve(a, r)
		}
		if err != nil {
			a.fail(r, err)
		}
	}
}

// serveRaw answers wire.PathRawRows.
func (a adminRoutes) serveRaw(r *call) error {
	rows := a.can.Raw
	if rows == nil {
		return errNoSnapshot
	}
	var request raw.Request
	if err := unpack.OwnGob(r.body(), &request); err != nil {
		return fmt.Errorf("%w: %w", tree.ErrBody, err)
	}
	id, err := chunks.Namespace(r.ctx, a.Store)
	if err != nil {
		return err
	}
	if request.Store != "" && request.Store != id {
		httpx.Error(r.http, http.StatusMisdirectedRequest, "this server has another metadata store, "+id)
		return nil
	}
	response, err := rows.Raw(r.ctx, request)
	if errors.Is(err, store.ErrConflict) {
		httpx.Error(r.http, http.StatusConflict, strings.TrimPrefix(err.Error(), store.ErrConflict.Error()+": "))
		return nil
	}
	if errors.Is(err, raw.ErrName) || errors.Is(err, raw.ErrRows) {
		return fmt.Errorf("%w: %w", tree.ErrBody, err)
	}
	if err != nil {
		return err
	}
	response.Store = id
	return gob.NewEncoder(r.http).Encode(&response)
}
