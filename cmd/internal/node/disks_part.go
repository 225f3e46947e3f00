package node

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"

	"weed/cmd/internal/child"
	"weed/cmd/internal/cli"
	"weed/cmd/internal/diskset"
	"weed/internal/meta/group"
	"weed/internal/security/secret"
	"weed/master"
	"weed/raftstore"
	"weed/volume"
)

// A part is what one child of `weed server -disks` runs: the volume server of a disk, or a seat.
type part struct {
	Machine string
	Secret  string // "" if the flags give it
	Seats   int    // of the machine
	Ordinal int    // of the disk's path
	Disk    string
	Seat    *seatPart
}

type seatPart struct {
	diskset.Seat
	Number int
}

// What a seat says to its parent.
const (
	seatRetired = iota + 1 // another directory has taken its place, so the seat needs an empty one
	seatHasLeft            // the parent has poked it, and the metadata group goes on without it
)

// readPart returns the part that this process is, if it is a child.
func readPart() (me part, isChild bool) {
	return me, json.Unmarshal([]byte(os.Getenv(child.Variable)), &me) == nil && me.Seats > 0
}

func runPart(cmd *cobra.Command, f *serverFlags, paths []string) (err error) {
	parent, err := child.Attach()
	me, valid := readPart()
	if err != nil || !valid || me.Ordinal >= len(paths) {
		return errors.Join(err, errors.New("the configuration has changed since the start: restart weed server"))
	}
	p, err := f.planDisks(cmd, paths)
	if err != nil {
		return err
	}
	if err := diskset.Check(paths[me.Ordinal], me.Disk); err != nil {
		return err
	}
	var own *secret.Secret
	if me.Secret != "" {
		if own, err = secret.Parse(me.Secret); err != nil {
			return err
		}
	}
	logger, quiet := cli.NewLogger().With("disk", paths[me.Ordinal]), slog.New(slog.DiscardHandler)
	RaiseFileLimit(quiet, enoughFiles) // the parent has logged all this
	respectMemoryLimit(f.common.memoryShare, quiet)
	if err := p.adopt(own); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.close()) }()
	if err := p.open(p.masters(me.Seats), p.gateway.keys, logger); err != nil {
		return err
	}
	if me.Seat != nil {
		return p.runSeat(cmd.Context(), &me, parent, logger)
	}
	v := p.volumeAt(me.Ordinal, me.Seats)
	v.Logger, v.Guard, v.Disk, v.Machine, v.Machines = logger, p.guardOf("volume"), true, me.Machine, len(p.master.Peers)
	server, err := volume.New(v)
	if err != nil {
		return err
	}
	return server.Run(cmd.Context())
}

// runSeat runs a master and a member of the metadata group.
func (p *diskPlan) runSeat(ctx context.Context, me *part, parent *child.Parent, logger *slog.Logger) error {
	ln, err := parent.Listen()
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	seat := raftstore.Seat{Machine: me.Machine, Contacts: p.masters(me.Seats)[:me.Seats], Retired: sync.OnceFunc(func() {
		parent.Say(seatRetired)
		stop()
	})}
	m, port, dir := p.master, p.seatPort(me.Seat.Number), filepath.Join(p.paths[me.Ordinal], me.Seat.Dir)
	if !m.NeverVotes {
		seat.Name = me.Seat.Name
	}
	if p.isLone() {
		m.Peers, m.WaitForPeers = p.masters(me.Seats), true
	}
	m.Address, m.Bind, m.MetaDir, m.Seat, m.Guard = p.advertise(port), p.listen(port), filepath.Join(dir, "master"), seat, p.guardOf("master")
	var metadata *metadataGroup
	if !p.flags.stores.isExternal() && !m.NeverVotes {
		metadata = &metadataGroup{trust: p.guard.Trust, idle: p.idle, bind: m.Bind, listener: ln, cfg: group.Config{Dir: filepath.Join(dir, "filer"),
			Address: m.Address, Peers: m.Peers, DataCenter: p.volume.DataCenter, Rack: p.volume.Rack, Seat: seat,
			Seed: p.isLone() && me.Seat.Dir == diskset.ConvertedDir}}
	}
	return withConsole(ctx, &m, p.gateway.keys, logger, func() error {
		return withBackups(ctx, p.schedule, &m, logger, func() error {
			return metadata.during(ctx, logger, func(ctx context.Context) error {
				deps := master.Deps{Logger: logger, Listener: ln, Registry: prometheus.NewRegistry()}
				if metadata != nil {
					deps.Listener, m.MetadataSynced = metadata.portAt(m.Bind, deps.Registry), metadata.member.CheckSynced
				}
				server, err := master.New(m, deps)
				if err != nil {
					return err
				}
				go leaveWhenPoked(ctx, parent, metadata)
				return server.Run(ctx)
			})
		})
	})
}

// leaveWhenPoked tries once for each poke, until ctx ends. metadata may be nil.
func leaveWhenPoked(ctx context.Context, parent *child.Parent, metadata *metadataGroup) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-parent.Poked:
		}
		if metadata == nil || metadata.member.Leave(ctx) == nil {
			parent.Say(seatHasLeft)
		}
	}
}
