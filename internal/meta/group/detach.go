package group

import (
	"context"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"weed/filer/store"
	"weed/internal/cluster/clusterid"
	"weed/internal/meta/format"
	"weed/internal/meta/kv/boltkv"
	"weed/raftstore"
)

// handoverTimeout bounds one attempt of a handover. The next attempt continues the work.
const handoverTimeout = 10 * time.Second

// Detach makes a stopped member part of the group of another store: see raftstore.DetachOnDisk. It does not change the metadata, because the
// copies of the members may be at different commits. The new group does that at its first start: see Handover.
//
// Errors: those of raftstore.DetachOnDisk, boltkv.ErrInUse, store.ErrDamaged.
func Detach(dir string, log *slog.Logger, to clusterid.Line) error {
	return withStopped(dir, log, func(m *machine) error {
		return raftstore.DetachOnDisk(filepath.Join(dir, boltkv.GroupDir), log, m, to.Cluster())
	})
}

// A Handover gives the metadata of a detached group to its new store. No member serves before that.
type Handover struct {
	// From are the stores that the directory was detached from.
	From []clusterid.Line
	// Run is called by the leader while the metadata belongs to one of these stores. Its last change must be the new store id.
	Run func(context.Context, store.Store) error
}

// withCensus shows that a store can have the later formats, as the client of a group does.
type withCensus struct {
	store.Store
	format.Census
}

// completeHandover takes a step of the handover, and reports whether the member may serve.
func (r *replica) completeHandover(ctx context.Context) bool {
	h := r.cfg.Handover
	isDue := func() bool { return h != nil && slices.Contains(h.From, clusterid.Line(r.machine.line.Load())) }
	if !isDue() {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, handoverTimeout)
	defer cancel()
	// The log may have commits that this copy has not applied yet.
	if !r.raft.IsLeader() || r.raft.Ready(ctx) != nil || !isDue() {
		return false
	}
	if err := h.Run(ctx, withCensus{r.machine.files.Load().backend.Store, r}); err != nil && !r.handoverFailed {
		r.handoverFailed = true
		r.cfg.Log.Warn("the metadata of this detached copy is not served until it has been handed over to the new store", "error", err)
	}
	return !isDue()
}
