package httpapi

import (
	"context"
	"errors"
	"net/http"
	"time"

	"weed/client"
	"weed/filer/internal/tree"
	"weed/internal/http/httpx"
	"weed/internal/meta/paused"
	"weed/internal/meta/unready"
)

// serveHealth says that the process is up.
func (a adminRoutes) serveHealth(r *call) {
	answerJSON(r, http.StatusOK, []byte(`{}`))
}

// serveReady says whether the store and a master answer.
func (a adminRoutes) serveReady(r *call) {
	ctx, cancel := context.WithTimeout(r.ctx, 2*time.Second)
	defer cancel()
	text := unready.Why(ctx, a.Store)
	if text == "" && FindLeader(ctx, a.Client) != nil {
		text = "no master responds, or there is no leader"
	}
	if text == "" { // a leader may respond to everybody, and still refuse this server's reports
		if err := a.cfg.Guard.Store().AwaitConfirmation(ctx); err != nil {
			text = err.Error()
		}
	}
	if text != "" {
		r.set("Retry-After", "2")
		httpx.Error(r.http, http.StatusServiceUnavailable, text)
		return
	}
	answerJSON(r, http.StatusOK, []byte(`{}`))
}

// serveConsole serves the console, to which the HTML listings link.
func (a adminRoutes) serveConsole(r *call) {
	if a.cfg.Console == nil {
		a.fail(r, tree.ErrNothing)
		return
	}
	a.cfg.Console(r.http)
}

// status is the response of /.weed/status.
type status struct {
	Version   string
	Namespace string // id that every chunk carries
	Paused    string `json:",omitempty"` // why events and lifecycle rules are paused
	Drops     struct {
		Deleted int64 // chunks, since the start
		Failed  int64 // tries that failed, since the start
		Waiting int64 // after the last pass
	}
	Sweep struct {
		Running bool
		Records int64 // records of removed directories that were swept since the start
	}
	Claims struct {
		Open    int
		Pending int // fids that are being uploaded to
	}
}

func (a adminRoutes) serveStatus(r *call) {
	var s status
	s.Version = a.cfg.Version
	m, err := a.Chunks.Marks(r.ctx)
	if err == nil {
		s.Paused, err = paused.Reason(r.ctx, a.Store)
	}
	if err != nil {
		a.fail(r, err)
		return
	}
	s.Namespace = m.Namespace
	now := a.Chunks.Stats()
	s.Drops.Deleted, s.Drops.Failed, s.Drops.Waiting = now.Deleted, now.Failed, now.Waiting
	s.Sweep.Running, s.Sweep.Records = now.Sweeping, now.Swept
	s.Claims.Open, s.Claims.Pending = now.Claims, now.Pending
	httpx.JSON(r.http, http.StatusOK, &s)
}

var errNoLeader = errors.New("the masters have no leader")

// FindLeader returns nil if a master responds and knows a leader. Without a leader nothing can be stored.
func FindLeader(ctx context.Context, masters *client.Client) error {
	s, err := masters.ClusterStatus(ctx)
	if err == nil && s.Leader == "" {
		return errNoLeader
	}
	return err
}
