package httpapi

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"weed/internal/cluster/clusterid"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/master/internal/leadership"
	"weed/master/internal/node"
	"weed/topology"
)

// maxConfiguredMasters bounds the names that an appeal makes the leader resolve.
const maxConfiguredMasters = 64

// serveAppeal answers wire.PathAppeal.
func (h internalRoutes) serveAppeal(ctx *fasthttp.RequestCtx) {
	var a wire.Appeal
	if !h.api.readJSON(ctx, "appeal", &a) {
		return
	}
	if a.Store == 0 || !isAddress(a.Server) || a.Configured != nil && len(*a.Configured) > maxConfiguredMasters {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "malformed appeal: it needs a store id and the server's host:port, and may name up to 64 masters")
	} else if verdict, err := h.Stores.Strangers.Appeal(&a); err != nil {
		h.api.fail(ctx, err)
	} else {
		httpx.JSON(ctx, fasthttp.StatusOK, &verdict)
	}
}

func isAddress(text string) bool {
	_, _, err := net.SplitHostPort(text)
	return err == nil && isShortLine(text) && !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' })
}

// admitOlder checks the store of a volume server of a release up to 0.7.0, before its report has any effect. Such a server names only its
// cluster, and its heartbeat counts as an appeal. t is nil on a follower.
func (api *Server) admitOlder(t *leadership.Leader, hb *wire.Heartbeat) error {
	a := wire.Appeal{Store: clusterid.LineOf(hb.Cluster), Server: cmp.Or(hb.Address, hb.URL), OlderName: hb.URL, OlderIdentity: hb.Identity,
		Empty: hb.Held == 0 && len(hb.Volumes) == 0 && !slices.ContainsFunc(hb.Disks, func(d wire.Disk) bool { return d.Shards > 0 })}
	switch {
	case !api.node.Lineage.IsStranger(a.Store):
		return nil
	case !isAddress(a.Server):
		return fmt.Errorf("%w: address %.300q", topology.ErrBadHeartbeat, a.Server)
	}
	var verdict wire.AppealVerdict
	err := node.ErrNoLeader
	if t != nil {
		verdict, err = t.Stores.Strangers.Appeal(&a)
	} else if to, ok := api.leadership.OtherLeader(); ok && api.node.Client.PostJSON(to.Ctx, to.Leader, wire.PathAppeal, &a, &verdict) == nil {
		err = nil // a follower has to ask, because its response would already make the server change its cluster
	}
	if err == nil && verdict.Refusal != "" {
		err = fmt.Errorf("%w: %s", node.ErrRefused, verdict.Refusal)
	}
	return err
}
