package heartbeat

import (
	"context"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
	"weed/volume/report"
)

// Leader returns the master that answered last.
func (h *Reporter) Leader() string { return *h.current.Load() }

// Watched returns the context for a request to a master. If there are several masters, the request fails early when its master is silent.
// The servers of a large cluster wait instead: their probes would add to the load of a master that is busy.
func (h *Reporter) Watched(ctx context.Context) context.Context {
	if h.hasChoice.Load() {
		return client.UnlessSilent(ctx)
	}
	return ctx
}

// ReportReadOnly asks for a heartbeat unless the master knows already that a volume takes no puts.
func (h *Reporter) ReportReadOnly(id blob.VolumeID) {
	if !h.knownReadOnly(id) {
		h.Kick()
	}
}

// knownReadOnly reports whether the leader knows that a volume takes no puts.
func (h *Reporter) knownReadOnly(id blob.VolumeID) bool {
	info, ok := report.Find(h.Known(), uint32(id))
	return ok && info.ReadOnly
}

// AwaitKnown waits until the master knows that a volume takes no puts. A refused client that asks for another fid then gets
// another volume.
func (h *Reporter) AwaitKnown(id blob.VolumeID) {
	h.await(func() bool { return h.knownReadOnly(id) })
}

// await waits until the master has learned something, or all that is here now. It does not wait for a master that is
// away, and not for long.
func (h *Reporter) await(learnedIt func() bool) {
	ctx, cancel := context.WithTimeout(context.Background(), knownTimeout)
	defer cancel()
	for range 2 { // the first accepted heartbeat may have been composed before the change
		h.mu.Lock()
		learned := h.learned
		h.mu.Unlock()
		if learnedIt() || !h.accepted.Load() {
			return
		}
		h.Kick()
		select {
		case <-learned:
		case <-ctx.Done():
			return
		}
	}
}

// Flush waits until the master has learned all that is here now. See await for the limits.
func (h *Reporter) Flush() { h.await(func() bool { return false }) }

// Known returns the volumes as the leader knows them, in order of ids. The caller must not change them.
func (h *Reporter) Known() []wire.VolumeInfo { return *h.taken.Load() }

// LastKey returns the highest key that masters give out, 0 if none has said so.
func (h *Reporter) LastKey() uint64 { return h.highestKey.Load() }

// Registered reports whether a leader has accepted the last heartbeat.
func (h *Reporter) Registered() bool { return h.accepted.Load() }

// Refusal returns why the masters refuse this server, nil if none does.
func (h *Reporter) Refusal() *string { return h.refused.Load() }

// Judged returns a channel that is closed when this server may connect to other volume servers.
func (h *Reporter) Judged() <-chan struct{} { return h.judgement }

// Identity returns the name, the id and the incarnation of this server.
func (h *Reporter) Identity() wire.ServerIdentity {
	return wire.ServerIdentity{Name: h.node.Self.Name, Identity: h.node.Self.ID, Cluster: h.Cluster(), Incarnation: h.incarnation, SetsPlacement: true,
		KnowsDisks: true}
}

// Cluster returns the id of the cluster that this server belongs to, "" while it knows none.
func (h *Reporter) Cluster() string { return h.cluster.cluster().String() }

// Lines returns the server's store, and the line of its masters' cluster id, which other servers may still name if the masters are an heir.
func (h *Reporter) Lines() (store, cluster clusterid.Line) {
	cluster = h.cluster.cluster().Line() // first, because it reads the pin from the directories
	return h.cfg.Pin.Line(), cluster
}

// CheckCommand refuses a command from masters of another cluster. The error is ErrOtherMasters.
func (h *Reporter) CheckCommand(cluster string) error { return h.cluster.checkOrder(cluster) }

// Outcome returns why the masters have stopped the server, after run has returned. They have another name for it, or its
// directories are a copy of the directories of the running server copyOf. Both are "" otherwise.
func (h *Reporter) Outcome() (otherName, copyOf string) { return h.otherName, h.copyOf }
