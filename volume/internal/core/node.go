package core

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/cluster/trustedtime"
	"weed/internal/disk/iosched"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/internal/http/httpx"
	"weed/internal/security/trust"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/replica"
	"weed/replica/link"
	"weed/replication"
	"weed/storage"
)

// A Node is the state that all parts of a volume server share: its volumes, and the ways to other servers.
type Node struct {
	Log    *slog.Logger
	Guard  *httpx.Guard
	Client *client.Client
	Clock  *trustedtime.Clock
	// Troubles logs the failures that requests meet again and again.
	Troubles *outage.Set
	// Changed asks for a heartbeat at once. The owner sets it before anything runs.
	Changed func()
	// Cluster returns the id of the server's cluster, "" while the server knows none. The owner sets it, too.
	Cluster func() string
	// Disks describes the directories. AnyDiskOut reports whether one is out of service. The owner sets them, too.
	Disks      func() []wire.Disk
	AnyDiskOut func() bool
	// Gaps returns what a column is known to lack. The owner sets it, too.
	Gaps func(*replica.Volume) wire.ColumnGaps
	// OldLogs opens the earlier copies of a volume in other directories, which the caller closes. The owner sets it, too.
	OldLogs func(blob.VolumeID) []vfs.File
	// Turn waits until the disk of a directory has time for so many bytes of background work: see iosched. The owner sets it, too.
	Turn func(ctx context.Context, dir string, class iosched.Class, bytes int) error
	// Runs is Turn for a job that goes through a whole file. The owner sets it, too.
	Runs func(ctx context.Context, dir string, class iosched.Class) vfs.Runs

	// The owner sets these each time that it opens the store, while no part runs.
	Self  storage.Identity
	Store *replica.Set
	Links *link.Links
	Shelf *erasure.Shelf

	Places atomic.Pointer[wire.Places] // of other servers, as the masters say
	// Isolated is set while the server may be a copy of another server. No other server has an address then.
	Isolated atomic.Bool
}

// New returns a node without a store.
func New(log *slog.Logger, guard *httpx.Guard, c *client.Client) *Node {
	n := &Node{Log: log, Guard: guard, Client: c, Clock: trustedtime.New(), Troubles: outage.NewSet(log)}
	n.Places.Store(&wire.Places{})
	return n
}

// Dial connects to another server by its name.
func (n *Node) Dial(ctx context.Context, server string) (net.Conn, error) {
	return n.Guard.Peers().Dial(ctx, &net.Dialer{}, n.AddressOf(replication.Server(server)), trust.HTTP)
}

// Volume returns a volume; the error is storage.ErrNoVolume.
func (n *Node) Volume(id blob.VolumeID) (*replica.Volume, error) {
	if v, ok := n.Store.Volume(id); ok {
		return v, nil
	}
	return nil, fmt.Errorf("volume %d: %w", id, storage.ErrNoVolume)
}

// TurnsOf returns Turn for one job.
func (n *Node) TurnsOf(ctx context.Context, dir string, class iosched.Class) storage.Pace {
	return func(bytes int) error { return n.Turn(ctx, dir, class, bytes) }
}

// AddressOf returns the host:port of another server. Configurations identify servers by name.
func (n *Node) AddressOf(server replication.Server) string {
	if n.Isolated.Load() {
		return roster.NoAddress
	}
	if address, moved := n.Places.Load().Addresses[string(server)]; moved {
		return address
	}
	return string(server)
}

// Tell posts a command to another volume server, which it identifies by name.
func (n *Node) Tell(ctx context.Context, server, path string, order, answer any) error {
	return n.Client.PostJSON(ctx, n.AddressOf(replication.Server(server)), wire.CommandPath(path, server, n.Cluster()), order, answer)
}

// VolumeInfo puts a volume's status in the form that masters and clients read.
func (n *Node) VolumeInfo(v storage.PlacedStatus) wire.VolumeInfo {
	causes := readOnlyCauses(v.ReadOnly, v.LostEnd)
	if v.UnknownWrites {
		causes |= wire.ReadOnlyUnknownWrites
	}
	info := wire.VolumeInfo{
		ID:         uint32(v.ID),
		SizeBytes:  uint64(v.SizeBytes),
		Collection: v.Collection,
		ReplicaPlacement: wire.ReplicaPlacement{
			SameRackCount:       int(v.Placement.Servers),
			DiffRackCount:       int(v.Placement.Racks),
			DiffDataCenterCount: int(v.Placement.DataCenters),
		},
		TTL:              v.TTL.String(),
		Version:          int(v.Version),
		FileCount:        uint64(v.Live),
		DeleteCount:      v.DeletedCount,
		DeletedByteCount: v.DeletedBytes,
		ReadOnly:         v.ReadOnly != 0,
		ReadOnlyReason:   causes.String(),
		ReadOnlyCauses:   causes,
		CompactRevision:  v.Revision,
		MaxKey:           uint64(v.MaxKey),
		Disk:             v.Directory,
	}
	if !v.ModifiedAt.IsZero() {
		info.ModifiedAtSecond = v.ModifiedAt.Unix()
	}
	// The length is read after the state. The masters take the length of a copy that is in sync for committed.
	info.CopyEpoch, info.WholeIn, info.InSync = n.epochOf(v.ID)
	if held, ok := n.Store.Volume(v.ID); ok {
		info.CompactFloor, info.LogLength = held.Origin().Floor, uint64(held.LogLength())
		info.Column, info.Gaps = held.Column(), n.Gaps(held)
		// The origin is taken from the code, so that a report that spans a compaction never pairs a code with another origin.
		if coding, coded := held.Coding(); coded {
			code := coding.Code()
			info.Code, info.ShardedBytes, info.Holders = code.ID, uint64(code.End()-code.Begin), wire.HashHolders(coding.Holders())
			info.CompactFloor, info.CompactRevision = code.Origin.Floor, code.Origin.Revision
		}
	}
	return info
}

// readOnlyCauses says why a copy takes no blobs. A lost end is reported in place of damage, because it needs a different remedy.
func readOnlyCauses(stored storage.ReadOnlyCause, lostEnd bool) wire.ReadOnlyCauses {
	causes := wire.ReadOnlyCauses(stored) // a test checks that the bits are the same
	if lostEnd && causes.Has(wire.ReadOnlyDamaged) {
		return causes&^wire.ReadOnlyDamaged | wire.ReadOnlyLostEnd
	}
	return causes
}
