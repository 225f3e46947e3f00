package httpapi

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"weed/internal/http/httpx"
	"weed/internal/security/auth"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

var errSitesNeedAdmin = errors.New("links with other sites need the secret of the cluster (-secretFile), or the key of a user with the action Admin")

// serveSites answers wire.PathSites. GET is the order for the status. It wants an administrator in an open cluster, too: a link sends buckets away.
func (a adminRoutes) serveSites(r *call) {
	order := wire.SiteOrder{Do: wire.SiteStatus}
	var err error
	if caller := a.cfg.Guard.Caller(r.http); caller.Proof != httpx.BySecret && (caller.Proof == httpx.NoProof || !caller.May(auth.Administer, "")) {
		err = errSitesNeedAdmin
	} else if r.method == http.MethodPost {
		err = readJSON(r, &order)
		httpx.Concerns(r.http, strings.TrimSpace("site."+order.Do+" "+order.Site+" "+order.Bucket))
	}
	if err != nil {
		a.fail(r, err)
		return
	}
	a.answerLines(r, func(ctx context.Context, emit emitter) {
		var background sync.WaitGroup
		working, stop := context.WithCancel(ctx)
		background.Go(func() {
			for pause.For(working, time.Second) {
				emit(&wire.SiteResult{}, true)
			}
		})
		result, err := a.Sites.Do(ctx, &order)
		stop()
		background.Wait()
		if result.Done = err == nil; err != nil {
			result.Failure = err.Error()
		}
		emit(&result, true)
	})
}
