package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/http/httpx"
	"weed/internal/security/trust"
	"weed/internal/wire"
	"weed/master/internal/leadership"
	"weed/master/internal/node"
	"weed/master/state"
)

// serveS3Keys answers GET /internal/s3/keys. Gateways poll every second, and get only the records that have changed.
func (h internalRoutes) serveS3Keys(ctx *fasthttp.RequestCtx) {
	args, cluster := ctx.QueryArgs(), h.Term.ClusterID().String()
	revision, err := strconv.ParseUint(string(args.Peek("revision")), 10, 64)
	isKnown := err == nil && string(args.Peek("cluster")) == cluster
	now, history, changed, complete := h.api.keys.since(h.Term.Machine.S3Keys, revision)
	answer := wire.S3KeysUpdate{S3Keys: wire.S3Keys{Cluster: cluster, Revision: now.Revision}}
	if args.Has("history") {
		answer.History, answer.Partial = history, isKnown && complete && string(args.Peek("history")) == history
	}
	switch {
	case answer.Partial:
		for _, name := range changed {
			if k := now.Key(name); k != nil {
				answer.Keys = append(answer.Keys, wire.S3Key(*k))
			} else {
				answer.Removed = append(answer.Removed, name)
			}
		}
	case answer.History != "" || !isKnown || revision != now.Revision:
		answer.Keys = make([]wire.S3Key, len(now.Keys))
		for i, k := range now.Keys {
			answer.Keys[i] = wire.S3Key(*k)
		}
	}
	httpx.JSON(ctx, fasthttp.StatusOK, answer)
}

// serveS3KeyPut answers POST /internal/s3/keys/put.
func (h internalRoutes) serveS3KeyPut(ctx *fasthttp.RequestCtx) {
	h.changeS3Keys(ctx, func(c *wire.S3KeyChange) state.Command[uint64] { return state.PutS3Key(c.Revision, state.S3Key(c.Key)) })
}

// serveS3KeyRemove answers POST /internal/s3/keys/remove.
func (h internalRoutes) serveS3KeyRemove(ctx *fasthttp.RequestCtx) {
	h.changeS3Keys(ctx, func(c *wire.S3KeyChange) state.Command[uint64] { return state.RemoveS3Key(c.Revision, c.Key.AccessKey) })
}

func keysNeedSecret(g *httpx.Guard) string {
	const text = "changing keys and users needs the secret of the cluster, also in an open store"
	if g.Secret() == nil {
		return text + ", and this master has none: start the masters with -secretFile, and add -secretOptional to keep the store open"
	}
	return text + ": give -secretFile, or use an administrator's key in the console or with aws iam"
}

// withOwnProof forwards a request with the secret only if its sender has proved the secret. The usual client of an open master would
// prove it for every sender, or for none.
var withOwnProof = passing{by: passWithOwnProof}

func passWithOwnProof(api *Server, ctx *fasthttp.RequestCtx, to *leadership.Allegiance) {
	cfg := client.Config{Store: api.cfg.Guard.Store().Send}
	if httpx.Trusted(ctx) {
		cfg.Trust = api.cfg.Guard.Secret()
		// An optional secret is left out after a slow handshake, and the leader would then refuse every change but the first.
		if !cfg.Trust.Closed() && api.node.Machine.S3Keys().Revision > 0 {
			cfg.Trust = trust.New(cfg.Trust.Secret(), trust.Required)
		}
	}
	body, err := httpx.ReadBody(ctx, api.beats, formLimit)
	if err != nil {
		api.fail(ctx, err)
		return
	}
	defer body.Release()
	own, err := client.New(cfg)
	if err != nil {
		api.fail(ctx, err)
		return
	}
	defer func() { _ = own.Close() }()
	call, cancel := to.ForThis(0)
	defer cancel()
	api.askLeader(call, own, ctx, leaderRequest(to, ctx, body.Bytes))
}

func (h internalRoutes) changeS3Keys(ctx *fasthttp.RequestCtx, command func(*wire.S3KeyChange) state.Command[uint64]) {
	// The other routes of an open store are open. But a disabled key must stay disabled, and the port of a master is no proof of anything.
	// The first key is exempt, so that a gateway can start beside masters that have no secret yet.
	if !httpx.Trusted(ctx) && h.Term.Machine.S3Keys().Revision > 0 {
		httpx.Error(ctx, fasthttp.StatusUnauthorized, keysNeedSecret(h.api.cfg.Guard))
		return
	}
	body, err := httpx.ReadBody(ctx, h.api.beats, formLimit)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	var change wire.S3KeyChange
	err = json.Unmarshal(body.Bytes, &change)
	body.Release()
	if err != nil {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "malformed change of S3 keys: "+err.Error())
		return
	}
	httpx.Concerns(ctx, change.Key.AccessKey)
	if k := &change.Key; k.Identity != "" {
		httpx.Concerns(ctx, fmt.Sprintf("name=%s actions=%s disabled=%v", k.Identity, strings.Join(k.Actions, ","), k.Disabled))
	}
	if h.Term.Machine.S3Keys().Revision == 0 { // else all masters knew the command when it was first used
		if lacking := h.Term.MastersLacking(state.S3KeyKind); len(lacking) > 0 {
			h.api.fail(ctx, fmt.Errorf("%w yet: the masters %s don't support S3 keys: upgrade them, or remove them with cluster.remove if they are gone", node.ErrRefused, strings.Join(lacking, ", ")))
			return
		}
	}
	revision, err := node.Propose(h.Term.Ctx, h.Term.Store, command(&change))
	if errors.Is(err, state.ErrExhausted) {
		err = fmt.Errorf("%w for another record: users, groups, policies, providers, mappings and keys share %d records, so delete some first", node.ErrNoSpace, state.MaxS3Keys)
	}
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, wire.S3Keys{Cluster: h.Term.ClusterID().String(), Revision: revision})
}
