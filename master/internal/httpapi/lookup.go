package httpapi

import (
	"errors"
	"fmt"
	"strings"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/cluster/address"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// A Location is a server in the response to a lookup.
type Location struct {
	URL        string `json:"url"`
	PublicURL  string `json:"publicUrl"`
	DataCenter string `json:"dataCenter"`
}

// Found is the response to one lookup.
type Found struct {
	VolumeID       string     `json:"volumeId"`
	VolumeOrFileID string     `json:"volumeOrFileId"`
	Locations      []Location `json:"locations,omitempty"`
	Error          string     `json:"error,omitempty"`
	// Set is nil unless the volume is a column.
	Set *wire.SetLocation `json:"set,omitempty"`

	isOpen bool // from the same record as Set, because a reopening changes the epochs
}

// maxLookups bounds the volumes of one /vol/lookup.
const maxLookups = 10_000

// holders appends the servers of a volume to dst, the primary first. It includes servers that are down, so that all masters return the same
// list. It takes no lock. The errors are ErrUnreachable and ErrNotFound, also for a volume that is being created or deleted.
func (api *Server) holders(id blob.VolumeID, collection string, dst []*state.Server) ([]*state.Server, error) {
	v, ok := api.node.VolumeOrColumn(id)
	if t := api.leadership.Latest(); !ok && t != nil {
		if err := t.Reconcile.Withholds(id); err != nil {
			return nil, err
		}
		if t.Term.Tree.InReportedSet(id) && !api.node.Machine.View().Removed(id) {
			return nil, fmt.Errorf("volume %d %w; the masters have not recorded its set yet", id, node.ErrUnreachable)
		}
		if api.node.Restore.IsUnfinished() {
			return nil, fmt.Errorf("%w: volume %d %w", node.ErrRestoring, id, node.ErrUnreachable)
		}
	}
	if !ok && api.awaitsVolumes(id) {
		return nil, fmt.Errorf("volume %d %w; no volume server has reported a volume yet", id, node.ErrUnreachable)
	}
	if !ok || !node.Served(v) || collection != "" && collection != v.Collection {
		return nil, fmt.Errorf("volume %d %w", id, node.ErrNotFound)
	}
	places := api.node.Machine.Places()
	for _, member := range v.Members {
		if s, ok := api.node.Machine.Server(member); ok && places.AddressOf(member) != state.Nowhere && node.LossIn(s) == node.NotLost {
			dst = append(dst, s)
		}
	}
	if len(dst) == 0 { // other servers have taken over the addresses of all members
		return nil, fmt.Errorf("volume %d %w", id, node.ErrUnreachable)
	}
	return dst, nil
}

// awaitsVolumes reports whether an id was given out although no volume is on record. A restored master begins so, and must not call the volume missing.
func (api *Server) awaitsVolumes(id blob.VolumeID) bool {
	if id > api.node.Machine.LastVolumeID() {
		return false
	}
	view := api.node.Machine.View()
	return view.VolumeCount()+view.SetCount() == 0 && !view.Removed(id)
}

// locate is like holders, but returns locations of the topology. It refuses a column.
func (h adminRoutes) locate(id blob.VolumeID, collection string, dst []*topology.Location) ([]*topology.Location, error) {
	if err := h.Term.RefuseColumn(id); err != nil {
		return nil, err
	}
	var buf [8]*state.Server
	servers, err := h.api.holders(id, collection, buf[:0])
	for _, s := range servers {
		at := h.Term.LocationOf(s)
		dst = append(dst, &at)
	}
	return dst, err
}

// lookUp answers for a volume id, or for the volume of a fid.
func (api *Server) lookUp(asked, collection string) (Found, error) {
	text, _, _ := strings.Cut(asked, ",")
	answer := Found{VolumeID: text, VolumeOrFileID: asked}
	id, err := blob.ParseVolumeID(text)
	if err != nil {
		answer.Error = err.Error()
		return answer, err
	}
	var buf [8]*state.Server
	at, err := api.holders(id, collection, buf[:0])
	if set := api.node.Machine.View().SetOf(id); set != nil && !errors.Is(err, node.ErrNotFound) {
		answer.Set, err = api.node.LocateSet(set), nil // a reader of a column without a holder needs the other columns
		answer.isOpen = set.State == state.Writable
	}
	if err != nil {
		answer.Error = err.Error()
		return answer, err
	}
	for _, s := range at {
		answer.Locations = append(answer.Locations, Location{api.node.AddressOf(s.ID), s.PublicURL, s.DataCenter})
	}
	return answer, nil
}

// misses forwards a lookup that failed with ErrNotFound to the leader, and then returns true. This master may lag by a moment, so only the
// leader can say that something does not exist.
func (api *Server) misses(ctx *fasthttp.RequestCtx, err error, how *passing) bool {
	if _, led := api.leadership.OtherLeader(); led && api.node.Store.Trouble() != "" { // the records here may be far behind
		api.passOn(ctx, how)
		return true
	}
	// The records of a master that has moved may have the addresses of another store's servers.
	if !errors.Is(err, node.ErrNotFound) && !api.node.Store.Moved() || api.leadership.Leading() != nil {
		return false
	}
	api.passOn(ctx, how)
	return true
}

// asks checks the method of a lookup, and reads the form. It returns false if it has sent an error response.
func (api *Server) asks(ctx *fasthttp.RequestCtx) bool {
	if !httpx.Allow(ctx, fasthttp.MethodGet, fasthttp.MethodPost) {
		return false
	}
	if err := api.readForm(ctx); err != nil {
		api.fail(ctx, err)
		return false
	}
	return true
}

// serveLookup answers /dir/lookup.
func (api *Server) serveLookup(ctx *fasthttp.RequestCtx) {
	if !api.asks(ctx) {
		return
	}
	asked := param(ctx, "volumeId")
	if asked == "" {
		asked = param(ctx, "fileId")
	}
	if asked == "" {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "the parameter volumeId is missing: give a volume id or a fid")
		return
	}
	onlyOpen := param(ctx, wire.ParamOpenSet) == "true"
	if onlyOpen && api.leadership.Leading() == nil {
		api.passOn(ctx, &asIs)
		return
	}
	answer, err := api.lookUp(asked, param(ctx, "collection"))
	if onlyOpen && !answer.isOpen {
		answer.Set = nil
	}
	if api.misses(ctx, err, &asIs) {
		return
	}
	if err == nil {
		api.grantAgain(ctx)
	} else if errors.Is(err, node.ErrRestoring) {
		ctx.Response.Header.Set(wire.HeaderRefusal, string(wire.RefusedRestoring))
	}
	if t := api.leadership.Latest(); t != nil && err == nil && !t.Term.Tree.AllReadable() {
		blobRoutes{api, t}.giveReason(ctx, answer.VolumeID)
	}
	httpx.JSON(ctx, lookupStatus(err), &answer)
}

// reasonHeader says why a volume can't be read now. Only the leader knows the reason. It is a header so that the body of a lookup's response
// is the same from all masters.
const reasonHeader = "Weed-Reason"

func (h blobRoutes) giveReason(ctx *fasthttp.RequestCtx, volume string) {
	id, err := blob.ParseVolumeID(volume)
	if err != nil || !h.Term.Tree.Unreadable(id) {
		return
	}
	if v, ok := h.Term.Machine.Volume(id); ok {
		ctx.Response.Header.Set(reasonHeader, h.Health.ReasonOf(v))
	}
}

// lookupStatus returns the status for the outcome of a lookup.
func lookupStatus(err error) int {
	switch {
	case err == nil:
		return fasthttp.StatusOK
	case errors.Is(err, blob.ErrMalformed):
		return fasthttp.StatusBadRequest
	case errors.Is(err, node.ErrUnreachable):
		return fasthttp.StatusServiceUnavailable
	}
	return fasthttp.StatusNotFound
}

// serveVolumeLookup answers /vol/lookup with a map from each requested id to the result of its lookup.
func (api *Server) serveVolumeLookup(ctx *fasthttp.RequestCtx) {
	if !api.asks(ctx) {
		return
	}
	asked := params(ctx, "volumeId")
	if len(asked) == 0 || len(asked) > maxLookups {
		httpx.Error(ctx, fasthttp.StatusBadRequest,
			fmt.Sprintf("give the parameter volumeId, at least once and at most %d times", maxLookups))
		return
	}
	collection := param(ctx, "collection")
	answers := make(map[string]Found, len(asked))
	for _, id := range asked {
		answer, err := api.lookUp(id, collection)
		if api.misses(ctx, err, &asIs) {
			return
		}
		answers[id] = answer // includes the error, if there is one
	}
	httpx.JSON(ctx, fasthttp.StatusOK, answers)
}

// serveRedirect sends a request for a blob to a server that has it.
func (api *Server) serveRedirect(ctx *fasthttp.RequestCtx) {
	id, ok := blobPath(ctx)
	if !ok {
		return
	}
	var buf [8]*state.Server
	at, err := api.holders(id, "", buf[:0])
	if api.misses(ctx, err, &passing{by: (*Server).redirectByLeader}) {
		return
	}
	if err == nil {
		at, err = api.reachable(id, at)
	}
	if err != nil {
		api.fail(ctx, api.explain(id, err))
		return
	}
	api.redirect(ctx, len(at), func(i int) string { return at[i].PublicURL })
}

// explain adds the reason to an ErrUnreachable. Only the leader knows that reason.
func (api *Server) explain(id blob.VolumeID, err error) error {
	t := api.leadership.Latest()
	v, known := api.node.Machine.Volume(id)
	if t == nil || !known || !errors.Is(err, node.ErrUnreachable) || !t.Term.Tree.Unreadable(id) {
		return err
	}
	return fmt.Errorf("%w; %s", err, t.Health.ReasonOf(v))
}

// reachable filters a volume's servers down to the servers that are up. Only the leader knows that, so a follower
// returns all servers. The error is ErrUnreachable.
func (api *Server) reachable(id blob.VolumeID, at []*state.Server) ([]*state.Server, error) {
	t := api.leadership.Leading()
	if t == nil {
		return at, nil
	}
	up := at[:0]
	for _, s := range at {
		if t.Term.Tree.Serves(string(s.ID)) {
			up = append(up, s)
		}
	}
	if len(up) == 0 {
		return nil, fmt.Errorf("volume %d %w", id, node.ErrUnreachable)
	}
	return up, nil
}

// blobPath returns the volume of a request for a blob. It returns false if it has sent an error response.
func blobPath(ctx *fasthttp.RequestCtx) (blob.VolumeID, bool) {
	path, err := blob.ParsePath(ctx.Path())
	if err != nil {
		httpx.Error(ctx, fasthttp.StatusNotFound, "there is nothing at this path: it is not a fid and no path of the master")
		httpx.SetRefusal(ctx, wire.RefusedNoRoute)
		return 0, false
	}
	return path.Volume, httpx.Allow(ctx, fasthttp.MethodGet, fasthttp.MethodPost, fasthttp.MethodPut, fasthttp.MethodDelete)
}

// redirect sends a client to one of n servers, of which the first is the primary. Reads go round robin, and all
// other requests go to the primary.
func (api *Server) redirect(ctx *fasthttp.RequestCtx, n int, publicURL func(i int) string) {
	to, status := 0, fasthttp.StatusTemporaryRedirect
	if ctx.IsGet() || ctx.IsHead() {
		to, status = int(api.turn.Add(1)%uint32(n)), fasthttp.StatusMovedPermanently
	}
	uri := ctx.URI()
	b := address.AppendBase(make([]byte, 0, 128), httpx.Scheme(ctx), publicURL(to))
	b = append(b, uri.PathOriginal()...)
	sep := byte('?')
	if query := uri.QueryString(); len(query) > 0 {
		b, sep = append(append(b, '?'), query...), '&'
	}
	if token := api.readToken(ctx); token != "" {
		b = append(append(append(b, sep), "jwt="...), token...)
	}
	httpx.Redirect(ctx, status, b)
}
