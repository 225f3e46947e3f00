package volume

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/replica"
	"weed/replica/link"
	"weed/replication"
	"weed/storage"
	"weed/volume/configure"
	"weed/volume/internal/core"
	"weed/volume/internal/scrub"
)

// receiveBytes is more than two volumes ship before an acknowledgement. A gateway streams to two volumes of its server, and leases must
// not wait behind their bytes while the disk here is slow.
const receiveBytes = 12 << 20

// serveVolumes creates the set that gives volumes their writers, and their part in their groups.
func (s *Server) serveVolumes(store *storage.Store) {
	self := replication.Server(s.node.Self.Name)
	source := logSource{s.node, s.scrub, new(sync.Map)}
	s.node.Links = link.New(link.Config{Self: self, Source: source, Handler: frames{s.node}, Dial: s.dial, Logger: s.cfg.Logger,
		ReceiveBytes: receiveBytes, Cluster: s.node.Cluster})
	s.catchUp = &catchUp{Links: s.node.Links, copies: source}
	s.node.Store = replica.NewSet(store, replica.Config{
		Self: self, Life: s.nextLife(store), Links: s.catchUp, Masters: configurator{s, configure.New(s.reporting)}, Logger: s.cfg.Logger,
		Former: replication.Server(s.node.Self.Former), Lease: s.cfg.Lease, Changed: func(blob.VolumeID) { s.beat.Kick() },
		Cluster: s.node.Cluster,
		MoveTurn: func(ctx context.Context, dir string, bytes int) error {
			return s.node.Turn(ctx, dir, iosched.Upkeep, bytes)
		},
	})
}

func (s *Server) dial(ctx context.Context, server string) (net.Conn, error) {
	select {
	case <-s.beat.Judged():
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	return s.node.Dial(ctx, server)
}

// logSource reads the bytes that are shipped.
type logSource struct {
	node  *core.Node
	scrub *scrub.Scrubber
	// overdue has the directories of broken disks in which a read was given up and has not returned.
	overdue *sync.Map
}

var _ link.Lender = logSource{}

func (l logSource) ReadLog(id blob.VolumeID, offset int64, p []byte, of *replication.Origin) (int, error) {
	v, ok := l.node.Store.Volume(id)
	if !ok {
		return 0, storage.ErrNoVolume
	}
	if offset >= v.LogLength() { // it was written just now, so the page cache has it
		return v.ReadLogOf(offset, p, of)
	}
	// A copy that catches up needs the disk. The link also carries the leases and all other volumes, so it must not hang with that disk.
	dir := v.Directory()
	if _, hangs := l.overdue.Load(dir); hangs && isOnBrokenDisk(v) {
		return 0, v.Unwritable()
	}
	var readErr error
	own, done := make([]byte, len(p)), make(chan struct{})
	go func() {
		defer close(done)
		readErr = l.readOld(v, offset, own, of)
	}()
	look := time.NewTicker(100 * time.Millisecond)
	defer look.Stop()
	for {
		select {
		case <-done:
			if readErr != nil {
				return 0, readErr
			}
			return copy(p, own), nil
		case <-look.C:
		}
		if isOnBrokenDisk(v) { // if the disk is only slow, the next attempt finds the bytes in the page cache
			l.overdue.Store(dir, true)
			go func() {
				<-done
				l.overdue.Delete(dir)
			}()
			return 0, v.Unwritable()
		}
	}
}

func isOnBrokenDisk(v *replica.Volume) bool { return v.ReadOnly()&storage.CauseDisk != 0 }

// readOld reads bytes that have been on the disk for a while, and so may be damaged. The protocol repeats a read that fails.
func (l logSource) readOld(v *replica.Volume, offset int64, p []byte, of *replication.Origin) error {
	if isOnBrokenDisk(v) { // its errors may pass, so no record is given up as lost
		_, err := v.ReadLogOf(offset, p, of)
		return err
	}
	marked, err := v.SalvageLogOf(offset, p, of)
	if !l.scrub.MayMark(v, marked) {
		return storage.ErrWait
	}
	return err
}

func (l logSource) LendLog(id blob.VolumeID, offset, size int64, dst [][]byte) (pieces [][]byte, giveBack func()) {
	if v, ok := l.node.Store.Volume(id); ok {
		return v.LendLog(offset, size, dst)
	}
	return dst, nil
}

// frames takes what other servers send.
type frames struct{ node *core.Node }

func (f frames) Receive(from replication.Server, frame link.Frame) {
	if frame.Lease == nil && frame.Message.Kind == replication.MsgSync && f.node.Store.Member(frame.Volume) == nil {
		f.node.JoinGroup(frame.Volume)
	}
	f.node.Store.Receive(from, frame)
}

func (f frames) Flush(from replication.Server) { f.node.Store.Flush(from) }

// configurator asks the masters.
type configurator struct {
	s     *Server
	asker *configure.Asker
}

var notConfigured = outage.Kind{Began: "masters did not change the members of a volume: trying again", Over: "masters change the members of volumes again"}

func (c configurator) Configure(ctx context.Context, id blob.VolumeID, config replication.Config) (replication.Config, error) {
	wish := core.WireConfig(id, config)
	wish.By = c.s.node.Self.Name
	if m := c.s.node.Store.Member(id); m != nil {
		status := m.Status()
		wish.Log = &wire.OwnLog{Length: uint64(status.Length), InSync: status.InSync}
	}
	inForce, err := c.asker.Ask(c.s.beat.Watched(ctx), c.s.beat.Leader(), wish)
	if errors.Is(err, client.ErrUnavailable) {
		c.s.beat.Kick() // a heartbeat finds the new leader, and reads wait for this change
	}
	if !errors.Is(err, context.Canceled) {
		c.s.node.Troubles.Note(&notConfigured, nil, err, "volume", id, "epoch", config.Epoch)
	}
	return core.ConfigOf(inForce), err
}
