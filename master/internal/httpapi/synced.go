package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/master/internal/node"
)

const (
	syncedTimeout = 3 * time.Second
	// syncedPatience ends the wait of ?once=true. A machine that can't catch up, such as one with a full disk, may still be needed to serve.
	syncedPatience = 10 * time.Minute
)

// syncCheck is the state of /cluster/synced.
type syncCheck struct {
	began   time.Time
	passed  atomic.Bool   // this machine has been in sync since it started
	running chan struct{} // holds a token during a check: the route is open, and a check lists all volumes
}

// serveSynced answers /cluster/synced: another machine may be stopped, as far as this one is concerned. With ?once=true it asks only
// whether this machine has caught up since its start. That suits a readiness probe, which must not fail because another machine is down.
// With ?seat=true it asks only about this master and its copy of the metadata.
func (api *Server) serveSynced(ctx *fasthttp.RequestCtx) {
	if !httpx.Allow(ctx, fasthttp.MethodGet) {
		return
	}
	once, seat, c := param(ctx, "once") == "true", param(ctx, "seat") == "true", &api.synced
	if !once || !c.passed.Load() && time.Since(c.began) < syncedPatience {
		if err := api.checkSynced(once, seat); err != nil {
			ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, "1")
			httpx.Error(ctx, fasthttp.StatusServiceUnavailable, err.Error())
			return
		}
		if !seat {
			c.passed.Store(true)
		}
	}
	var synced wire.Synced
	if masters := len(api.node.Store.Members()); masters > 3 {
		synced.Masters = masters
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &synced)
}

func (api *Server) checkSynced(ownOnly, seatOnly bool) error {
	ctx, cancel := api.node.Clock.WithTimeout(api.node.Calls, "", syncedTimeout)
	defer cancel()
	select {
	case api.synced.running <- struct{}{}:
		defer func() { <-api.synced.running }()
	case <-ctx.Done():
		return fmt.Errorf("other checks are running: %w", ctx.Err())
	}
	if err := api.node.Store.CheckSynced(ctx); err != nil {
		return fmt.Errorf("this master %w", err)
	}
	// The next master may lose its directory as soon as this one is in sync.
	if leader, _ := api.node.Store.Leader(); leader != api.node.Cfg.Address {
		if err := api.node.Shared.CatchUp(ctx, leader); err != nil {
			return fmt.Errorf("this master has not fetched the leader's %w", err)
		}
	}
	if check := api.cfg.MetadataSynced; check != nil {
		if err := check(ctx); err != nil {
			return fmt.Errorf("this copy of the metadata %w", err)
		}
	}
	if seatOnly {
		return nil
	}
	// Until the volume server has reported, the leader knows only its copies from before the restart.
	own, err := ownVolumeServers(ctx, api.node, api.cfg.VolumeServer)
	if err != nil {
		return err
	}
	for _, server := range own {
		if err := api.node.Client.GetJSON(ctx, server, "/readyz", nil); err != nil {
			return fmt.Errorf("this volume server is not ready: %w", err)
		}
	}
	if err := api.checkCopies(ctx, own, ownOnly); err != nil || ownOnly { // a server that is ready serves its own shards
		return err
	}
	leader, _ := api.node.Store.Leader()
	if err := checkShards(ctx, api.node.Client, leader); err != nil {
		return err
	}
	return checkSafe(ctx, api.node.Client, leader)
}

// ownVolumeServers returns the volume servers of this machine. With a server for each disk, it leaves out those of broken disks: they never catch up.
func ownVolumeServers(ctx context.Context, n *node.Node, addresses string) ([]string, error) {
	own := strings.FieldsFunc(addresses, func(r rune) bool { return r == ',' })
	if len(own) < 2 {
		return own, nil
	}
	var list wire.DiskList
	leader, _ := n.Store.Leader()
	if err := n.Client.GetJSON(ctx, leader, wire.PathDisks, &list); err != nil {
		return nil, fmt.Errorf("the leader does not list the disks: %w", err)
	}
	return slices.DeleteFunc(own, func(server string) bool {
		return slices.ContainsFunc(list.Disks, func(d wire.ServerDisk) bool {
			return d.Server == server && (d.IsBroken() || d.Use == wire.DiskForgotten)
		})
	}), nil
}

// checkShards returns an error if a coded volume lacks a shard, or a holder has not reported its shard yet.
func checkShards(ctx context.Context, c *client.Client, leader string) error {
	for from := uint32(1); from != 0; {
		var page client.ErasureStatus
		// A leader without that route has no coded volumes.
		if err := c.GetJSON(ctx, leader, fmt.Sprint("/vol/erasure?from=", from), &page); err != nil && !errors.Is(err, client.ErrNotFound) {
			return fmt.Errorf("the leader does not list the shards: %w", err)
		}
		for i := range page.Volumes {
			for _, s := range page.Volumes[i].Shards {
				if s.State != "intact" {
					return fmt.Errorf("shard %d of volume %d is %s: erasure.status in the shell says why", s.Number, page.Volumes[i].VolumeID, s.State)
				}
			}
		}
		from = page.Next
	}
	return nil
}

// checkCopies uses /vol/status, because a leader of an earlier release has that route, too.
func (api *Server) checkCopies(ctx context.Context, own []string, ownOnly bool) error {
	leader, _ := api.node.Store.Leader()
	var cluster wire.Overview
	if !ownOnly && api.node.Machine.View().NamesMachines() {
		if err := api.node.Client.GetJSON(ctx, leader, wire.PathOverview, &cluster); err != nil {
			return fmt.Errorf("the leader does not list the machines: %w", err)
		}
	}
	machines := machinesWithNeighbors(cluster.Servers)
	for from := uint32(0); ; {
		var page struct{ Volumes copiesPage }
		if err := api.node.Client.GetJSON(ctx, leader, fmt.Sprintf("/vol/status?from=%d&limit=%d", from, maxPage/5), &page); err != nil {
			return fmt.Errorf("the leader does not list the volumes: %w", err)
		}
		if err := cmp.Or(page.Volumes.check(own, ownOnly), page.Volumes.checkSpread(machines)); err != nil || page.Volumes.Next == 0 {
			return err
		}
		from = page.Volumes.Next
	}
}

// machinesWithNeighbors returns the machine of each volume server whose rack has another machine that takes copies.
func machinesWithNeighbors(servers []wire.ServerOverview) map[string]string {
	type rack struct{ dataCenter, name string }
	takers, machines := map[rack]map[string]bool{}, map[string]string{}
	for i := range servers {
		if s := &servers[i]; s.Role == wire.RoleVolume && s.DownSince == 0 && !s.Draining {
			r := rack{s.DataCenter, s.Rack}
			if takers[r] == nil {
				takers[r] = map[string]bool{}
			}
			takers[r][cmp.Or(s.Machine, s.Address)] = true
		}
	}
	for i := range servers {
		if s := &servers[i]; s.Machine != "" && len(takers[rack{s.DataCenter, s.Rack}]) > 1 {
			machines[s.Address] = s.Machine
		}
	}
	return machines
}

// copiesPage is a page of /vol/status.
type copiesPage struct {
	DataCenters map[string]map[string]map[string][]CopyReport
	Away        []CopyReport
	Next        uint32
}

// check returns an error if a volume lacks a copy that is in sync. With ownOnly that has to be a copy of a server in own, and another copy
// has to be there to catch up from.
func (p *copiesPage) check(own []string, ownOnly bool) error {
	type count struct {
		wanted, inSync int
		ownLags        bool
	}
	volumes := map[uint32]count{}
	for _, away := range p.Away {
		volumes[away.ID] = count{wanted: away.Copies}
	}
	for _, racks := range p.DataCenters {
		for _, servers := range racks {
			for server, copies := range servers {
				for _, c := range copies {
					if c.Copies == 0 || c.State == "creating" || c.State == "deleting" || c.State == "stray" && len(c.Members) >= c.Copies {
						continue
					}
					v := volumes[c.ID]
					v.wanted = c.Copies
					if c.State != "stray" && slices.Contains(c.Members, server) && (c.Copies == 1 || c.Epoch == 0 || c.InSync && c.CopyEpoch == c.Epoch) {
						v.inSync++
					} else if slices.Contains(own, server) {
						v.ownLags = true
					}
					volumes[c.ID] = v
				}
			}
		}
	}
	var lacking []uint32
	for id, v := range volumes {
		if v.inSync < v.wanted && (!ownOnly || v.ownLags && v.inSync > 0) {
			lacking = append(lacking, id)
		}
	}
	if len(lacking) == 0 {
		return nil
	}
	slices.Sort(lacking)
	return fmt.Errorf("volumes lack a copy that is in sync, such as %v: volume.list in the shell says why", lacking[:min(len(lacking), 5)])
}

// checkSpread returns an error if one machine has all copies of a volume, as after the growth from one machine, or after the loss of a disk.
func (p *copiesPage) checkSpread(machines map[string]string) error {
	for _, racks := range p.DataCenters {
		for _, servers := range racks {
			for server, copies := range servers {
				machine := machines[server]
				for _, c := range copies {
					if machine != "" && c.Copies > 1 && c.State != "deleting" && len(c.Members) > 1 &&
						!slices.ContainsFunc(c.Members, func(member string) bool { return machines[member] != machine }) {
						return fmt.Errorf("volume %d has all its copies on the machine of %s: the masters move one to another machine that has space", c.ID, c.Members[0])
					}
				}
			}
		}
	}
	return nil
}
