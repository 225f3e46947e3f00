package node

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"weed/cmd/internal/child"
	"weed/cmd/internal/cli"
	"weed/cmd/internal/diskset"
	"weed/cmd/internal/supervisor"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	"weed/internal/meta/group"
	opsgateway "weed/internal/ops/gateway"
	"weed/internal/security/secret"
	"weed/raftstore"
	"weed/takeover/view"
)

// runPart runs one child of `weed server -disks`.
func runPart(cmd *cobra.Command, f *serverFlags, paths, fast []string) (err error) {
	parent, err := child.Attach()
	me, valid := supervisor.ReadPart()
	if err != nil || !valid || me.Ordinal >= len(paths) && (me.Seat == nil || me.Ordinal >= len(paths)+len(fast)) {
		return errors.Join(err, errors.New("the configuration has changed since the start: restart weed server"))
	}
	defer child.HangUp()
	p, err := f.planDisks(cmd, paths, fast)
	if err != nil {
		return err
	}
	role, _, _ := strings.Cut(me.Role(), " ") // the kernel keeps 15 bytes of a name
	child.SetName("weed-" + role + " " + filepath.Base(p.pathAt(me.Ordinal)))
	if err := diskset.Check(p.pathAt(me.Ordinal), me.Disk); err != nil {
		return err
	}
	var own *secret.Secret
	if me.Secret != "" {
		if own, err = secret.Parse(me.Secret); err != nil {
			return err
		}
	}
	logger, quiet := cli.NewLogger().With("disk", p.pathAt(me.Ordinal)), slog.New(slog.DiscardHandler)
	defer p.files.watch(parent.Reloads, logger)()
	RaiseFileLimit(quiet, enoughFiles) // the parent has logged all this
	respectMemoryLimit(f.common.memoryShare, quiet)
	defer func() { err = errors.Join(err, p.close()) }()
	if err := p.protect(own, p.masters(me.Seats), logger); err != nil {
		return err
	}
	if me.Seat != nil {
		err := p.runSeat(cmd.Context(), &me, parent, logger)
		supervisor.SayIfRefused(parent, err)
		return err
	}
	v, path := p.volumeAt(me.Ordinal, me.Seats), paths[me.Ordinal]
	roster.EmptyUnreadable(vfs.OS, path)
	v.FS = view.FS{FS: diskset.OwnDisk{FS: &diskset.Headroom{FS: vfs.OS, Path: path}, Path: path, ID: me.Disk}, Dirs: []string{path}}
	v.Disk, v.Machine, v.Machines, v.SharedDevice = true, me.Machine, len(p.master.Peers), me.SharedDevice
	v.Listen = parent.Listen
	return p.run(cmd.Context(), logger, &servers{volume: &v})
}

// runSeat runs a master and a member of the metadata group.
func (p *diskPlan) runSeat(ctx context.Context, me *supervisor.Part, parent *child.Parent, logger *slog.Logger) error {
	ln, err := parent.Listen()
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	seat := raftstore.Seat{Machine: me.Machine, Fast: me.Ordinal >= len(p.paths), Contacts: p.masters(me.Seats)[:me.Seats], Retired: sync.OnceFunc(func() {
		supervisor.SayRetired(parent)
		stop()
	})}
	for number := range diskset.ManySeats { // weed recover renumbers the seats, and -peers gives the first seat another port
		seat.Addresses = append(seat.Addresses, p.advertise(FirstSeatPort(p.command.Flags())+number))
	}
	m, port, dir := p.master, p.seatPort(me.Seat.Number), filepath.Join(p.pathAt(me.Ordinal), me.Seat.Dir)
	if !m.NeverVotes {
		seat.Name = me.Seat.Name
	}
	if p.isLone() {
		m.Peers, m.WaitForPeers = p.masters(me.Seats), true
	}
	m.Address, m.Bind, m.MetaDir, m.Seat = p.advertise(port), p.listen(port), filepath.Join(dir, "master"), seat
	var volumes []string
	for i := range p.paths {
		volumes = append(volumes, p.volumeAt(i, me.Seats).URL)
	}
	m.VolumeServer = strings.Join(volumes, ",")
	transport := opsgateway.NewTransport(toolTrust(p.guard))
	defer transport.CloseIdleConnections()
	m.MachineMetrics = p.machineMetrics(me, transport).serve
	s := &servers{master: &m, masterPort: ln, dirs: slices.Concat(p.paths, p.fast)}
	leave := func(context.Context) error { return nil }
	if !p.flags.stores.isExternal() && !m.NeverVotes {
		s.metadata = &metadataGroup{trust: p.guard.Trust, idle: p.idle, bind: m.Bind, listener: ln, cfg: group.Config{Dir: filepath.Join(dir, "filer"),
			Address: m.Address, Peers: m.Peers, DataCenter: p.volume.DataCenter, Rack: p.volume.Rack, Seat: seat,
			Options: p.flags.stores.options(), Seed: p.isLone() && me.Seat.Dir == diskset.ConvertedDir}}
		s.ownMetadata = &ownMetadata{dir: s.metadata.cfg.Dir, server: m.Address}
		if len(p.fast) == 0 {
			s.ownMetadata.copies, s.ownMetadata.flag = me.Seats, "-"+fastFlag
		}
		leave = func(ctx context.Context) error { return s.metadata.member.Leave(ctx) }
	}
	s.supervise = func(ctx context.Context) error {
		supervisor.LeaveWhenAsked(ctx, parent, leave)
		return nil
	}
	return p.run(ctx, logger, s)
}
