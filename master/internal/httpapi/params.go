package httpapi

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/http/unserved"
	"weed/master/internal/allocate"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// readWish reads a wish from the query, and from the form of a POST unless its body is the blob. The
// collection is not checked.
func (api *Server) readWish(ctx *fasthttp.RequestCtx, bodyIsBlob bool) (allocate.Wish, error) {
	w := allocate.Wish{Count: 1, Key: topology.LayoutKey{Placement: api.node.DefaultPlacement()}}
	if !bodyIsBlob && ctx.IsPost() {
		if err := api.readForm(ctx); err != nil {
			return w, err
		}
		if err := readWishArgs(&w, httpx.Form(ctx)); err != nil {
			return w, err
		}
	}
	if len(ctx.URI().QueryString()) > 0 {
		if err := readWishArgs(&w, ctx.QueryArgs()); err != nil {
			return w, err
		}
	}
	if w.Pref.DataNode != "" {
		w.Pref.DataNode = api.node.MeantAddress(w.Pref.DataNode)
	}
	return w, nil
}

// readForm reads the form for httpx.Form.
func (api *Server) readForm(ctx *fasthttp.RequestCtx) error {
	return httpx.ReadForm(ctx, api.beats, formLimit)
}

// readWishArgs overwrites the fields of w for which args has a value.
func readWishArgs(w *allocate.Wish, args *fasthttp.Args) (err error) {
	if args.Len() == 0 {
		return nil
	}
	if err = unserved.Check(unserved.Assign, func(name string) (string, bool) { return httpx.View(args.Peek(name)), args.Has(name) }, nil); err != nil {
		return err
	}
	if v := args.Peek("count"); len(v) > 0 {
		if w.Count, err = parseCount(httpx.View(v)); err != nil {
			return err
		}
	}
	if v := args.Peek("replication"); len(v) > 0 {
		if w.Key.Placement, err = blob.ParsePlacement(httpx.View(v)); err != nil {
			return err
		}
	}
	if v := args.Peek("ttl"); len(v) > 0 {
		if w.Key.TTL, err = blob.ParseTTL(httpx.View(v)); err != nil {
			return err
		}
	}
	set(&w.Key.Collection, args.Peek("collection"))
	set(&w.Pref.DataCenter, args.Peek("dataCenter"))
	set(&w.Pref.Rack, args.Peek("rack"))
	set(&w.Pref.DataNode, args.Peek("dataNode"))
	set(&w.Near.Name, args.Peek("near"))
	set(&w.NearDataCenter, args.Peek("nearDataCenter"))
	w.Near.Streams = w.Near.Streams || args.GetBool("streams")
	return nil
}

func set(field *string, value []byte) {
	if len(value) > 0 {
		*field = httpx.View(value)
	}
}

// parseCount reads a number of fids or volumes, 1 to maxCount.
func parseCount(s string) (uint64, error) {
	n, err := strconv.ParseUint(s, 10, 32)
	if err != nil && !errors.Is(err, strconv.ErrRange) || n == 0 {
		return 0, fmt.Errorf("%w count %.32q: give a number from 1 to %d", node.ErrMalformed, s, maxCount)
	}
	if n > maxCount {
		return 0, fmt.Errorf("%w count: %.32s is more than the %d that one request may ask for", node.ErrMalformed, s, maxCount)
	}
	return n, nil
}

// param returns a parameter of the query, or else of the form if the route has read one. "" when absent.
func param(ctx *fasthttp.RequestCtx, name string) string {
	if v := ctx.QueryArgs().Peek(name); len(v) > 0 {
		return string(v)
	}
	return string(httpx.Form(ctx).Peek(name))
}

// params returns all values of a parameter: first from the query, then from the form.
func params(ctx *fasthttp.RequestCtx, name string) []string {
	var values []string
	for _, args := range []*fasthttp.Args{ctx.QueryArgs(), httpx.Form(ctx)} {
		for _, v := range args.PeekMulti(name) {
			values = append(values, string(v))
		}
	}
	return values
}

// serverParam returns the volume server whose address a parameter gives, "" when it is absent.
func (api *Server) serverParam(ctx *fasthttp.RequestCtx, name string) state.ServerID {
	typed := param(ctx, name)
	if typed == "" {
		return ""
	}
	return api.node.MeantServer(typed)
}
