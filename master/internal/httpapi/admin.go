package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/state"
)

// decides checks that the caller may change something, and reads the form. It returns false if it has sent an error response.
func (api *Server) decides(ctx *fasthttp.RequestCtx) bool {
	if !api.cfg.Guard.Permit(ctx) {
		return false
	}
	if err := api.readForm(ctx); err != nil {
		api.fail(ctx, err)
		return false
	}
	return true
}

// serveGrow answers /vol/grow: it creates the requested number of volumes.
func (h adminRoutes) serveGrow(ctx *fasthttp.RequestCtx) {
	w, err := h.api.readWish(ctx, false)
	if err == nil {
		err = blob.CheckCollection(w.Key.Collection)
	}
	if err == nil && param(ctx, "count") == "" {
		err = fmt.Errorf("%w count: say how many volumes to create", node.ErrMalformed)
	}
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	w = w.Clone()
	h.Term.AwaitServers()
	free, err := h.Term.Tree.Free(w.Pref)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	if fit := free / w.Key.Placement.Copies(); int(w.Count) > fit {
		httpx.Error(ctx, fasthttp.StatusNotAcceptable, fmt.Sprintf("Only %d volumes left! Not enough for %d", fit, w.Count))
		return
	}
	made, err := h.Allocate.Grow(w.Key, w.Pref, int(w.Count))
	if err != nil {
		h.api.fail(ctx, h.Allocate.Explain(err, w.Key.Placement, w.Pref))
		return
	}
	h.Term.Log.Info("created volumes on request", "layout", w.Key.String(), "volumes", made, "asked", w.Count)
	httpx.JSON(ctx, fasthttp.StatusOK, map[string]int{"count": made})
}

// serveCollectionDelete answers /col/delete.
func (h adminRoutes) serveCollectionDelete(ctx *fasthttp.RequestCtx) {
	name := param(ctx, "collection")
	if name == "" {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "the parameter collection is missing: name the collection to delete")
		return
	}
	var ids []blob.VolumeID
	var sets int
	err := h.Stores.UnlessLocked(name, func() (err error) {
		if sets, err = h.Redundancy.Sets.DeleteIn(name); err == nil {
			ids, err = h.Cleanup.Retire(name)
		}
		return err
	})
	switch {
	case err != nil:
		h.api.fail(ctx, err)
		return
	case len(ids)+sets == 0:
		httpx.Error(ctx, fasthttp.StatusBadRequest, "collection "+name+" does not exist")
		return
	}
	var left atomic.Int64
	async.Each(h.Term.Clock, len(ids), func(i int) {
		if h.Cleanup.DeleteVolume(ids[i]) != nil {
			left.Add(1)
		}
	})
	h.Term.Log.Info("collection deleted", "collection", name, "volumes", len(ids), "left", left.Load())
	httpx.JSON(ctx, fasthttp.StatusOK, struct {
		Left int64 `json:"left,omitempty"` // volumes with copies that are deleted only when their servers return
	}{left.Load()})
}

// deleted is the result for one fid of /delete.
type deleted struct {
	FID    string `json:"fid"`
	Size   int64  `json:"size"`
	Status int    `json:"status"`
	Error  string `json:"error,omitempty"`
}

// serveDelete answers POST /delete: it sends a delete for each fid to the primary of its volume.
func (h blobRoutes) serveDelete(ctx *fasthttp.RequestCtx) {
	fids := params(ctx, "fid")
	results := make([]deleted, len(fids))
	async.Each(h.Term.Clock, len(fids), func(i int) { results[i] = h.deleteBlob(fids[i]) })
	httpx.JSON(ctx, fasthttp.StatusAccepted, results)
}

func (h blobRoutes) deleteBlob(text string) deleted {
	d := deleted{FID: text}
	fid, err := blob.ParseFileID(text)
	if err != nil {
		d.Status, d.Error = fasthttp.StatusBadRequest, err.Error()
		return d
	}
	if err := h.Term.RefuseColumn(fid.Volume); err != nil {
		d.Status, d.Error = fasthttp.StatusConflict, err.Error()
		return d
	}
	var buf [8]*state.Server
	at, err := h.api.holders(fid.Volume, "", buf[:0])
	if err != nil {
		d.Status, d.Error = fasthttp.StatusNotFound, err.Error()
		if errors.Is(err, node.ErrNoLeader) {
			d.Status = fasthttp.StatusServiceUnavailable
		}
		return d
	}
	request := client.Request{Method: fasthttp.MethodDelete, Host: h.Term.AddressOf(at[0].ID), Path: "/" + fid.String(), Idempotent: true}
	status, body, err := h.Term.Client.Forward(h.Term.Calls, &request, nil)
	if err != nil {
		d.Status, d.Error = fasthttp.StatusServiceUnavailable, "the volume server can't be reached: try again"
		return d
	}
	var answer struct {
		Size  int64  `json:"size"`
		Error string `json:"error"`
	}
	if err := json.Unmarshal(body, &answer); err != nil && status < 300 {
		answer.Error = "the volume server's response is invalid"
	}
	d.Status, d.Size, d.Error = status, answer.Size, answer.Error
	if status >= 300 && d.Error == "" {
		d.Error = fasthttp.StatusMessage(status)
	}
	return d
}
