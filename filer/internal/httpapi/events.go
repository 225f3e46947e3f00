package httpapi

import (
	"errors"
	"net/http"

	"weed/internal/bucket/events"
	"weed/internal/http/httpx"
	"weed/internal/security/auth"
	"weed/internal/wire"
)

var errTargetsNeedAdmin = errors.New("event targets need the secret of the cluster (-secretFile), or the key of a user with the action Admin")

// serveTargets answers wire.PathTargets. It wants an administrator in an open cluster, too: a target makes the servers call a URL.
func (a adminRoutes) serveTargets(r *call) {
	caller := a.cfg.Guard.Caller(r.http)
	if caller.Proof != httpx.BySecret && (caller.Proof == httpx.NoProof || !caller.May(auth.Administer, "")) {
		a.fail(r, errTargetsNeedAdmin)
		return
	}
	if r.method != http.MethodPost {
		list, err := a.Targets.List(r.ctx)
		answerOrFail(a.Server, r, &list, err)
		return
	}
	var order wire.TargetOrder
	var result wire.TargetResult
	err := readJSON(r, &order)
	if err == nil {
		httpx.Concerns(r.http, order.Do+" target "+order.Name)
		result, err = a.Targets.Do(r.ctx, &order)
	}
	answerOrFail(a.Server, r, &result, err)
}

func answerOrFail[T any](a *Server, r *call, result *T, err error) {
	if err != nil {
		a.fail(r, err)
		return
	}
	httpx.JSON(r.http, http.StatusOK, result)
}

// noteOrigin gives the changes of an authenticated request their origin, for events.
func (c *bucketCall) noteOrigin() {
	if isRead(c.method) {
		return
	}
	origin := events.Origin{Who: c.api.cfg.Guard.Caller(c.http).Name, Addr: httpx.ClientOf(c.http).Addr}
	if c.query.Has("tagging") {
		if origin.Intent = events.TagsPut; c.method == http.MethodDelete {
			origin.Intent = events.TagsDeleted
		}
	}
	c.ctx = events.With(c.ctx, origin)
}
