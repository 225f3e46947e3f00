package adminapi

import (
	"errors"
	"fmt"
	"net"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/cluster/clusterid"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/replica/link"
	"weed/replication"
	"weed/storage"
	"weed/volume/internal/core"
)

// getReplicate begins a connection on which another server sends.
func (s *handler) getReplicate(ctx *fasthttp.RequestCtx) {
	h := &ctx.Request.Header
	from, err := s.node.Links.Accept(string(h.Peek(fasthttp.HeaderUpgrade)), string(ctx.Host()), string(h.Peek(fasthttp.HeaderFrom)))
	if err != nil {
		httpx.Error(ctx, fasthttp.StatusBadRequest, err.Error())
		return
	}
	// A server that has moved calls the former addresses of its peers until a master tells it better. Another store may run there, with the
	// same names and volume ids.
	if clusterid.Unrelated(string(ctx.QueryArgs().Peek(wire.ClusterParam)), s.node.Cluster()) {
		s.fail(ctx, core.ErrOtherMasters)
		return
	}
	httpx.Hijack(ctx, link.Protocol, func(conn net.Conn) {
		if err := s.node.Links.Serve(conn, from); err != nil && !errors.Is(err, link.ErrReplaced) && !errors.Is(err, link.ErrClosed) {
			s.node.Log.Warn("replication connection ended", "from", from, "err", err)
		}
	})
}

// postCopies runs a command that changes which servers hold a volume.
func (s *handler) postCopies(ctx *fasthttp.RequestCtx) {
	var order wire.ChangeCopies
	if err := s.readCommand(ctx, &order); err != nil {
		s.fail(ctx, err)
		return
	}
	id := blob.VolumeID(order.ID)
	v, err := s.node.Volume(id)
	if err != nil {
		s.fail(ctx, err)
		return
	}
	if err := v.CheckOrdinary(); err != nil {
		s.fail(ctx, err)
		return
	}
	if order.Add != "" {
		if p, err := s.cfg.Preparations.Prepare(v, replication.Server(order.Add), order.Compare); err != nil {
			s.fail(ctx, err)
			return
		} else if p != nil { // the master waits as long as this number grows
			httpx.JSON(ctx, fasthttp.StatusOK, &wire.ReplicationStatus{Length: v.SizeBytes(), Learners: map[string]int64{order.Add: p.Progress()}})
			return
		}
		if seeding, err := s.cfg.Shards.Prepare(v, order); err != nil {
			httpx.Error(ctx, fasthttp.StatusServiceUnavailable, err.Error())
			return
		} else if seeding.Running {
			httpx.JSON(ctx, fasthttp.StatusOK, &wire.ReplicationStatus{Length: v.SizeBytes(), Learners: map[string]int64{order.Add: seeding.Bytes}})
			return
		}
	}
	r := s.node.Store.Member(id)
	if config := v.Record(); r == nil && config.Epoch > 0 {
		if r, err = s.node.Store.Join(v, &config); err != nil {
			s.fail(ctx, err)
			return
		}
	}
	if r == nil {
		s.fail(ctx, replication.ErrNotPrimary)
		return
	}
	err = r.Change(replication.Server(order.Add), replication.Server(order.Forget), replication.Server(order.Drop), replication.Server(order.Lead))
	if err != nil {
		s.fail(ctx, err)
		return
	}
	s.answerReplication(ctx, id)
}

// getReplication reports the state of a copy.
func (s *handler) getReplication(ctx *fasthttp.RequestCtx) {
	id, err := ctx.QueryArgs().GetUint("volumeId")
	if err != nil {
		s.fail(ctx, fmt.Errorf("%w volumeId: give the number of a volume", core.ErrParameter))
		return
	}
	s.answerReplication(ctx, blob.VolumeID(id))
}

var roleNames = map[replication.Role]string{replication.Primary: "primary", replication.Follower: "follower", replication.Outside: "outside"}

func (s *handler) answerReplication(ctx *fasthttp.RequestCtx, id blob.VolumeID) {
	v, err := s.node.Volume(id)
	if err != nil {
		s.fail(ctx, err)
		return
	}
	length, of := core.ExtentOf(v)
	answer := wire.ReplicationStatus{VolumeConfig: wire.VolumeConfig{ID: uint32(id)}, Role: roleNames[replication.Primary], InSync: true,
		Length: length, Committed: length, Generation: of, NoSpace: v.ReadOnly()&storage.CauseNoSpace != 0}
	if r := s.node.Store.Member(id); r != nil {
		status := r.Look()
		answer.VolumeConfig = core.WireConfig(id, status.Config)
		answer.Followed = v.HasHistory()
		answer.Role, answer.InSync = roleNames[status.Role], status.InSync
		answer.Length, answer.Committed = core.LengthIn(status), core.CommittedIn(status)
		answer.Generation = core.Generation(storage.Origin(status.Origin))
		for _, l := range status.Learners {
			if answer.Learners == nil {
				answer.Learners = map[string]int64{}
			}
			answer.Learners[string(l.Server)] = max(l.Length-status.Origin.Skipped, 0)
		}
	} else if c := v.Record(); c.Epoch > 0 {
		answer.VolumeConfig = core.WireConfig(id, c)
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &answer)
}
