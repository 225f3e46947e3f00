package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/cmd/internal/child"
	"weed/cmd/internal/cli"
	"weed/cmd/internal/diskset"
	"weed/cmd/internal/moveport"
	"weed/cmd/internal/supervisor"
	"weed/internal/http/httpx"
	"weed/internal/meta/group"
	"weed/internal/security/secret"
	"weed/volume"
)

const (
	sameDeviceFlag = "disks.sameDevice"
	fastFlag       = "disks.metadata"
	seatPortFlag   = "disks.masterPort"
	// LoneSeats is the least number of masters, and of copies of the metadata, on a machine without peers.
	LoneSeats = diskset.FewSeats
)

// disksFlags make each directory of `weed server` a failure domain.
type disksFlags struct {
	list, fast string
	sameDevice bool
	seatPort   int
}

func (f *disksFlags) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.list, "disks", "", "Instead of -dir: a comma `list` of directories on separate disks, of which any one may fail. It takes ranges such as "+
		"'/mnt/d{1...4}'. One machine needs three disks or more. The flag changes the default replication to 001.")
	flags.StringVar(&f.fast, fastFlag, "", "A comma `list` of directories on SSDs, for the metadata of a store with -disks. Each gets one copy of the metadata, "+
		"and no volumes. One is enough for fast reads. The copies of an existing store move while it serves.")
	flags.IntVar(&f.seatPort, seatPortFlag, 0, "The first `port` of the three or five masters of -disks. By default they follow -master.port.")
	flags.BoolVar(&f.sameDevice, sameDeviceFlag, false, "Count directories of -disks as separate disks although they are on one device. Only for trials and "+
		"tests: the loss of that device loses data.")
}

func (f *disksFlags) isSet() bool { return f.list != "" }

// paths returns the directories for volumes, and the fast directories.
func (f *disksFlags) paths() (paths, fast []string, err error) {
	if paths, err = diskset.Expand(cli.SplitList(f.list)); err != nil {
		return nil, nil, cli.BadValue("disks", err)
	}
	all, err := diskset.Expand(cli.SplitList(f.list + "," + f.fast)) // no directory may be in both lists
	if err != nil {
		return nil, nil, cli.BadValue(fastFlag, err)
	}
	return paths, all[len(paths):], nil
}

// checkWithout is for a start with -dir.
func (f *disksFlags) checkWithout(dirs []string) error {
	if f.sameDevice {
		return errors.New("-" + sameDeviceFlag + " needs -disks")
	}
	if f.seatPort != 0 {
		return errors.New("-" + seatPortFlag + " needs -disks")
	}
	if f.fast != "" {
		return errors.New("-" + fastFlag + " needs -disks: with -dir, give -filer.dir")
	}
	if dir := diskset.HasLayout(dirs); dir != "" {
		return fmt.Errorf("-dir: %s is one disk of a store that was started with -disks: give -disks with all its disks", dir)
	}
	return nil
}

// A diskPlan is what the flags of a machine with -disks mean. The first process and each of its children work out the same plan.
type diskPlan struct {
	*serverPlan
	paths, fast []string
}

func (f *serverFlags) planDisks(cmd *cobra.Command, paths, fast []string) (*diskPlan, error) {
	p, err := f.plan(cmd, strings.Join(paths, ","))
	return &diskPlan{p, paths, fast}, err
}

// pathAt takes an ordinal of diskset.Set.
func (p *diskPlan) pathAt(i int) string { return slices.Concat(p.paths, p.fast)[i] }

func (p *diskPlan) isLone() bool { return len(p.master.Peers) == 0 }

// seatPort returns the port of a seat. The seats of a lone machine follow -master.port, so that this port outlives each of them.
func (p *diskPlan) seatPort(seat int) int {
	if seat == 0 && !p.isLone() {
		return p.flags.masters.port
	}
	return FirstSeatPort(p.command.Flags()) + seat
}

// FirstSeatPort returns the port of a lone machine's first seat, by the flags of `weed server`.
func FirstSeatPort(flags *pflag.FlagSet) int {
	own, _ := flags.GetInt(seatPortFlag) // the command has it
	return cmp.Or(own, PortOf(flags, flags.Lookup("master.port"))+1)
}

// masters returns the addresses of all masters that a machine with so many seats knows of, its own first.
func (p *diskPlan) masters(seats int) (all []string) {
	for seat := range seats {
		all = append(all, p.advertise(p.seatPort(seat)))
	}
	return append(all, p.peers[1:]...)
}

// volumeAt returns the configuration of the volume server of a disk, without its file system.
func (p *diskPlan) volumeAt(i, seats int) volume.Config {
	v, port := p.volume, p.flags.volumes.port+i
	v.Dirs, v.Bind, v.URL, v.Masters = v.Dirs[i:i+1], p.listen(port), p.advertise(port), p.masters(seats)
	if public, err := p.flags.volumes.public(); err == nil {
		public.Port += i
		v.PublicURL = public.String()
	}
	return v
}

// checkFlags refuses what does not go together with -disks.
func (f *serverFlags) checkFlags(flags *pflag.FlagSet, paths []string) error {
	for _, name := range []string{"master.mdir", "filer.dir", "volume.dir.idx", "volume.machine", newStateFlag} {
		if flags.Changed(name) {
			return fmt.Errorf("-%s does not go together with -disks, which chooses the place of everything: leave it out. -%s puts the metadata on an SSD", name, fastFlag)
		}
	}
	if f.disks.seatPort != 0 {
		if err := cli.CheckPort(seatPortFlag, f.disks.seatPort); err != nil {
			return err
		}
	}
	switch alone := !f.peers.isSet(); {
	case alone && len(paths) < LoneSeats:
		return fmt.Errorf("-disks: one machine needs %d disks to survive the loss of one, and the list has %d: add disks, or use three machines with -peers. "+
			"With two disks, let the operating system mirror them (RAID 1, ZFS or btrfs), and give the mirror to -dir", LoneSeats, len(paths))
	case len(paths) < 2:
		return errors.New("-disks: the list has only one directory: give it to -dir")
	case !alone && len(cli.SplitList(f.peers.text)) == 1:
		return errors.New("-peers has only one machine: leave the flag out, and -disks keeps three copies of the metadata on this machine")
	}
	// The package and the image set -dir. It may only be ignored if nothing would be missed.
	for _, dir := range cli.SplitList(f.dirs) {
		abs, _ := filepath.Abs(dir) // it is only compared
		if flags.Changed("dir") && !slices.Contains(paths, abs) && holdsData(dir) {
			return fmt.Errorf("-dir: %s holds a store, and -disks does not list it: add it to -disks to convert that store, or leave -dir out", dir)
		}
	}
	return f.volumes.checkPublicPorts(len(paths))
}

func holdsData(dir string) bool {
	names, _ := group.HoldsNames(filepath.Join(dir, "filer")) // a store that can't be read has volumes too, as a rule
	return names || machine{dirs: []string{dir}}.hasVolumes()
}

// checkCopies refuses a replication that a lone machine could not write any more after it has lost a disk.
func (p *diskPlan) checkCopies() error {
	wanted := p.master.DefaultReplication
	if need := int(wanted.Servers) + 2; p.isLone() && len(p.paths) < need {
		return fmt.Errorf("-master.defaultReplication: %s needs %d disks, because a write needs all its copies after a disk is lost: add disks, or give 001", wanted, need)
	}
	return nil
}

// checkPorts tries the ports that no flag names. serve tries the others.
func (p *diskPlan) checkPorts(flags *pflag.FlagSet, seats int) error {
	users := map[int]string{}
	flags.VisitAll(func(f *pflag.Flag) { users[PortOf(flags, f)] = "-" + f.Name })
	try := func(flag string, first, count int) error {
		need := fmt.Sprintf("-disks also needs the %d ports after -%s, up to %d", count, flag, first+count)
		if flag == seatPortFlag {
			need = fmt.Sprintf("-%s needs %d ports, up to %d", flag, count, first+count)
		}
		for port := first + 1; port <= first+count; port++ {
			if other := users[port]; other != "" || port > 65535 {
				return fmt.Errorf("%s: choose a port that is further from %s", need, max(other, "the last port"))
			}
			users[port] = "-" + flag
			ln, err := httpx.Listen(p.listen(port))
			if err != nil {
				return fmt.Errorf("%s: %w", need, withPortFlag(err, flag))
			}
			_ = ln.Close() // nobody has connected
		}
		return nil
	}
	err := try("volume.port", p.flags.volumes.port, len(p.paths)-1)
	switch {
	case err != nil || seats == 1:
		return err
	case p.flags.disks.seatPort != 0:
		return try(seatPortFlag, p.flags.disks.seatPort-1, seats)
	}
	return try("master.port", p.flags.masters.port, seats)
}

// runDisks runs `weed server -disks`, or the part of it that this process is.
func runDisks(cmd *cobra.Command, f *serverFlags) error {
	paths, fast, err := f.disks.paths()
	if err != nil {
		return err
	}
	f.masters.mdir, f.stores.dir = "unused", "unused" // each seat has its own
	if _, isChild := os.LookupEnv(child.Variable); isChild {
		if err := moveport.Parse(os.Getenv(movedVariable)).Apply(cmd.Flags()); err != nil {
			return err
		}
		return runPart(cmd, f, paths, fast)
	}
	if err := f.checkFlags(cmd.Flags(), paths); err != nil {
		return err
	}
	set, err := diskset.Survey(diskset.Config{Paths: paths, Fast: fast, SameDevice: f.disks.sameDevice, Log: cli.NewLogger()})
	if err != nil {
		return cli.BadValue("disks", err)
	}
	defer set.Close()
	if err := set.CheckFast(); err != nil {
		return cli.BadValue(fastFlag, err)
	}
	if err := f.movePortsOfDisks(cmd, set, paths); err != nil {
		return err
	}
	var own *secret.Secret // the disks keep it
	if !f.common.secret.isGiven() {
		// Not by the name of its file, which is read again and again, and whose disk may hang.
		if own = set.Secret(); own != nil && f.peers.isSet() {
			err = os.Setenv(secretVariable, diskset.SecretText(own))
		}
	}
	p, planErr := f.planDisks(cmd, paths, fast)
	if err = errors.Join(err, planErr); err != nil {
		return err
	}
	seats := max(len(set.Seats), 1)
	if p.isLone() {
		seats = p.loneSeats(set)
	}
	if err := errors.Join(p.checkCopies(), p.checkPorts(cmd.Flags(), seats)); err != nil {
		return err
	}
	f.common.skipDirs = cli.SplitList(f.dirs)
	var volumes []volume.Config
	for i := range paths {
		volumes = append(volumes, p.volumeAt(i, seats))
	}
	return serve(cmd, &f.common, f.common.consul.announced(func(ctx context.Context, logger *slog.Logger) error {
		if own, err = p.openDisks(ctx, set, seats, own, logger); errors.Is(err, diskset.ErrSameDevice) {
			return fmt.Errorf("-disks: %w: check that all disks are mounted, and list one directory for each. For a trial, add -%s", err, sameDeviceFlag)
		} else if err != nil {
			return err
		}
		return p.runFirst(ctx, set, own, logger)
	}, p.services(volumes...)...))
}

// loneSeats returns the number of seats with which a machine without peers starts. The supervisor then follows the masters' record.
func (p *diskPlan) loneSeats(set *diskset.Set) int {
	if set.IsNew() && len(set.Seats) == 0 && p.master.Survive > 1 {
		return diskset.ManySeats
	}
	return max(len(set.Seats), LoneSeats)
}

// runFirst runs the first process: the supervisor of the children, the filer and the gateway. None of them needs a disk.
func (p *diskPlan) runFirst(ctx context.Context, set *diskset.Set, own *secret.Secret, logger *slog.Logger) error {
	masters := p.masters(len(set.Seats))
	if err := p.protect(own, masters, logger); err != nil {
		return err
	}
	cfg := supervisor.Config{Disks: set, Master: supervisor.Port{Bind: p.master.Bind, Address: p.master.Address}, Peers: p.peers[1:], Trust: p.guard.Peers(), Log: logger,
		Pin:       &p.pins.master,
		MoveAfter: min(p.master.RepairDelay, 30*time.Second)} // a disk that is mounted late should not cost a copy of all metadata
	var present []string
	for i := range p.paths {
		v := p.volumeAt(i, len(set.Seats))
		cfg.Volumes = append(cfg.Volumes, supervisor.Port{Bind: v.Bind, Address: v.URL})
		if set.At(i) != "" {
			present = append(present, p.paths[i])
		}
	}
	// This comes before the seats take their new addresses, because they could not go back while a disk is missing.
	p.flags.ports.record(present, logger)
	for seat := range diskset.ManySeats {
		cfg.Seats = append(cfg.Seats, supervisor.Port{Bind: p.listen(p.seatPort(seat)), Address: p.advertise(p.seatPort(seat))})
	}
	p.start.children = childPortsOf(&cfg)
	if own != nil {
		cfg.Secret = diskset.SecretText(own)
	}
	if stores := &p.flags.stores; !stores.isExternal() {
		if stores.group = (&metadataGroup{trust: p.guard.Trust, cfg: group.Config{Peers: masters}}); !p.master.NeverVotes {
			cfg.DialMetadata = stores.group.dial
		}
	}
	if p.isLone() {
		p.console = p.master.Address
	}
	// The disk for the files of a first key. A converted store may have such a file beside its state.
	first := set.Ordinal(set.Seats[0].Disk)
	if first < 0 || set.IsFast(first) {
		first = 0
	}
	for tries := len(p.paths); set.At(first) == "" && tries > 0; tries-- {
		first = (first + 1) % len(p.paths)
	}
	p.filer.Masters, p.filer.MaxConns, p.filer.Near = masters, httpx.DefaultMaxConns()/2, set.Machine
	p.filer.BufferBytes = diskBuffers(MemoryLimit(), len(p.paths))
	return p.run(ctx, logger, &servers{
		front:     &front{dir: p.paths[first], volume: p.volumeAt(first, len(set.Seats)), secret: func() (*secret.Secret, error) { return p.guard.Trust.Secret(), nil }},
		supervise: func(ctx context.Context) error { return supervisor.Run(ctx, cfg) }})
}
