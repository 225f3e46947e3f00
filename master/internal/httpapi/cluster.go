package httpapi

import (
	"context"
	"errors"
	"net/url"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/http/httpx"
	"weed/master/internal/leadership"
	"weed/master/internal/node"
	"weed/raftstore"
)

// serveCluster answers /cluster/status, on every master and without a leader too.
func (api *Server) serveCluster(ctx *fasthttp.RequestCtx) {
	if !httpx.Allow(ctx, fasthttp.MethodGet) {
		return
	}
	leader, _ := api.node.Store.Leader()
	members, peers := api.leadership.Members(), []string{}
	advice := leadership.Advise(members, leader != "")
	if err := api.node.Lineage.Objected(); err != nil {
		advice = []string{err.Error()}
	}
	for _, member := range members {
		if member.Address != api.node.Cfg.Address {
			peers = append(peers, member.Address)
		}
	}
	httpx.JSON(ctx, fasthttp.StatusOK, struct {
		IsLeader bool
		Leader   string
		Peers    []string // the other members
		Members  []leadership.MemberReport
		Advice   []string `json:",omitempty"`
	}{api.leadership.Leading() != nil, leader, peers, members, advice})
}

// serveRemove answers POST /cluster/remove: it takes a master out of the cluster.
func (h adminRoutes) serveRemove(ctx *fasthttp.RequestCtx) {
	asked := param(ctx, "peer")
	if asked == "" {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "the parameter peer is missing: give the host:port of the master to remove")
		return
	}
	// The term's context would end when this master transfers leadership in order to remove itself.
	within, cancel := context.WithTimeout(h.Term.Calls, node.RaftTimeout)
	defer cancel()
	peer, err := h.api.leadership.FindMember(within, asked)
	if err == nil && peer.Address == h.Term.Cfg.Address {
		h.removeSelf(within, ctx)
		return
	}
	if err == nil {
		err = h.Term.Store.RemoveServer(within, peer.Address)
	}
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	h.Registry.Fronts.Retire(peer.Address)
	h.Term.Log.Info("master removed from the cluster", "master", peer.Address)
	httpx.JSON(ctx, fasthttp.StatusOK, map[string]string{"removed": peer.Address})
}

// removeSelf transfers leadership, and asks the new leader to remove this master. Otherwise the others would have
// no leader until their election timeout.
func (h adminRoutes) removeSelf(within context.Context, ctx *fasthttp.RequestCtx) {
	leader, err := h.api.leadership.HandOver(within, h.Leader, "")
	switch {
	case errors.Is(err, raftstore.ErrConfig):
		httpx.Error(ctx, fasthttp.StatusConflict, h.Term.Cfg.Address+" is the only master: the cluster can't be without one")
	case err != nil:
		h.api.fail(ctx, err)
	default:
		h.api.askLeader(within, h.api.node.Client, ctx, &client.Request{Host: leader, Path: "/cluster/remove?peer=" + url.QueryEscape(h.Term.Cfg.Address)})
	}
}

// serveTransfer answers POST /cluster/transfer: it transfers leadership, and responds when the other master leads.
func (h adminRoutes) serveTransfer(ctx *fasthttp.RequestCtx) {
	within, cancel := context.WithTimeout(h.Term.Calls, node.RaftTimeout)
	defer cancel()
	leader, err := h.api.leadership.HandOver(within, h.Leader, param(ctx, "peer"))
	switch {
	case errors.Is(err, raftstore.ErrConfig):
		httpx.Error(ctx, fasthttp.StatusConflict, "there is no other master that could lead")
	case err != nil:
		h.api.fail(ctx, err)
	default:
		httpx.JSON(ctx, fasthttp.StatusOK, map[string]string{"leader": leader})
	}
}
