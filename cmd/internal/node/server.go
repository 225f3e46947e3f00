package node

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/internal/http/httpx"
	"weed/internal/security/secret"
	"weed/internal/wire"
)

// serverFlags are the flags of `weed server`.
type serverFlags struct {
	common  nodeFlags
	masters masterFlags
	volumes volumeFlags
	filers  filerFlags
	stores  storeFlags
	s3      s3Flags
	peers   peersFlag
	backups backupFlags
	disks   disksFlags
	dirs    string
	isFiler bool
	ports   portMover

	takesBucketDirs bool
}

// Server gives a command the flags of all servers of one machine, and the code that runs it.
func Server(version string, command *cobra.Command) *cobra.Command {
	var (
		all   = serverFlags{common: nodeFlags{wholeStore: true}}
		state stateDir
	)
	common, masters, volumes, filers, stores, s3, peers := &all.common, &all.masters, &all.volumes, &all.filers, &all.stores, &all.s3, &all.peers
	common.version = version
	var findState func()
	// These defaults depend on other settings. "weed config" shows them, too.
	command.PreRun = func(cmd *cobra.Command, _ []string) {
		if (peers.isSet() || all.disks.isSet()) && !cmd.Flags().Changed("master.defaultReplication") {
			masters.defaultReplication = "001"
		}
		if all.disks.isSet() {
			all.shareMemory()
			return
		}
		masterDir, storeDir := masters.mdir, stores.dir
		needed := masterDir == "" || storeDir == "" && all.hasFront() && !stores.isExternal() || !common.secret.isGiven() && !peers.isSet()
		findState = func() {
			if state.find(cli.SplitList(all.dirs), needed, peers.isSet(), common.secret.isGiven()); peers.isSet() && state.missing == nil {
				common.secret.requireOwn(state.path)
			}
			masters.mdir = cmp.Or(masterDir, filepath.Join(state.path, "master"))
			stores.dir = cmp.Or(storeDir, filepath.Join(state.path, "filer"))
		}
		findState()
		volumes.fitMemory(MemoryLimit())
	}
	command.RunE = func(cmd *cobra.Command, _ []string) error {
		defer all.ports.chooser.Close()
		if all.disks.isSet() {
			return runDisks(cmd, &all)
		}
		if err := all.disks.checkWithout(cli.SplitList(all.dirs)); err != nil {
			return err
		}
		if err := all.movePortsOfDir(cmd, &state); err != nil {
			return err
		}
		for ; ; findState() {
			if err := runDirs(cmd, &all, &state); !errors.Is(err, errStateIsBack) {
				return err
			}
		}
	}
	state.register(command.Flags())
	all.disks.register(command.Flags())
	common.register(command.Flags())
	common.registerAcceptStore(command.Flags())
	common.registerHTTP(command.Flags())
	masters.register(command.Flags(), "master.", "", "The master's data `directory`. The default is \"master\" in the directory of -dir that holds the state: the first, at the first start. It is created "+
		"if needed.")
	volumes.register(command.Flags(), "volume.")
	filers.register(command.Flags(), "filer.")
	stores.register(command.Flags(), "filer.", "", "The `directory` for the metadata, unless a database stores it. The default is \"filer\" in the "+
		"directory of -dir that holds the state. It is created if needed.")
	s3.register(command.Flags(), "s3.")
	all.backups.register(command.Flags())
	peers.register(command.Flags(), serverPeersUsage)
	cli.Spelled.Set(command.Flags(), "peers", "peers master.peers")
	command.Flags().BoolVar(&all.isFiler, "filer", false, "Also run a filer, on -filer.port.")
	command.Flags().BoolVar(&all.ports.on, movePortsFlag, false, "Take another port when a default port is in use, and keep it. The port of -s3 never moves.")
	command.Flags().BoolVar(&all.takesBucketDirs, "s3.bucketDirs", false, "At a store's first start, create a bucket for each empty directory in -dir or -disks.")
	command.Flags().StringVar(&all.dirs, "dir", "./data", dirUsage)
	return command
}

// runDirs runs `weed server -dir`, which has all servers in one process.
func runDirs(cmd *cobra.Command, f *serverFlags, state *stateDir) error {
	common, stores := &f.common, &f.stores
	if err := state.check(f.peers.isSet(), common.secret.isGiven()); err != nil {
		return err
	}
	p, err := f.plan(cmd, f.dirs)
	if err != nil {
		return err
	}
	m, v := &p.master, &p.volume
	services := p.services(*v)
	m.MaxConns = httpx.DefaultMaxConns() / len(services) // they share the limit of open files
	v.MaxConns, p.filer.MaxConns, m.VolumeServer = m.MaxConns, m.MaxConns, v.URL
	disks := []*stateDisk{masterDisk(m.Address, m.MetaDir)}
	switch {
	case m.NeverVotes: // it keeps no metadata
	case f.isFiler:
		disks = append(disks, stores.disks(wire.RoleFiler, p.advertise(f.filers.port))...)
	case f.s3.on:
		disks = append(disks, stores.disks(wire.RoleGateway, p.gateway.address)...)
	}
	if f.peers.isSet() {
		state.checkDisks(disks)
	}
	disks = outside(disks, state.dirs)
	common.skipDirs = state.skipped()
	if state.missing != nil || len(state.broken) > 0 {
		return serve(cmd, common, common.consul.announced(func(ctx context.Context, logger *slog.Logger) error {
			if err := p.join(ctx, p.peers, p.gateway.keys, logger); err != nil {
				return err
			}
			return state.serveVolumesOnly(ctx, logger, func(ctx context.Context) error { return p.run(ctx, logger, &servers{volume: v, stateDisks: disks}) })
		}, volumeService(p.node, v)))
	}
	v.StateDir, v.StatePaths = state.inUse(), []string{m.MetaDir}
	var metadata *ownMetadata
	if f.hasFront() && !stores.isExternal() {
		v.StatePaths = append(v.StatePaths, stores.dir)
		metadata = &ownMetadata{dir: stores.dir, server: m.Address, copies: 1, flag: "-filer.dir"}
	}
	return serve(cmd, common, common.consul.announced(func(ctx context.Context, logger *slog.Logger) error {
		state.warn(logger)
		if !state.isUsed() {
			p.firstBuckets = f.bucketDirs(state.usable, logger)
		}
		own, err := common.secret.ofServer(state.path, len(m.Peers) == 0, logger)
		if err == nil {
			err = p.protect(own, p.peers, logger)
		}
		if err == nil && len(m.Peers) > 0 {
			here := machine{dirs: state.usable, masterDir: m.MetaDir, storeDir: stores.dir, storeOptions: stores.options(), secret: own, log: logger}
			stores.group, err = here.join(p.node, m, v, stores.isExternal())
		}
		if err != nil {
			return err
		}
		return p.run(ctx, logger, &servers{master: m, metadata: stores.group, volume: v, dirs: state.dirs, stateDisks: disks, ownMetadata: metadata,
			front: &front{dir: state.path, volume: *v, secret: func() (*secret.Secret, error) { return own, nil }}})
	}, services...))
}

// hasFront reports whether a filer or a gateway runs.
func (f *serverFlags) hasFront() bool { return f.isFiler || f.s3.on }

func (f *serverFlags) warnOfUnused(flags *pflag.FlagSet, logger *slog.Logger) {
	if f.s3.on {
		return
	}
	for _, name := range setWithPrefix(flags, "s3.") {
		if name != "s3.config" || !f.isFiler { // which asks for keys below buckets
			logger.Warn("a flag has no effect, because no S3 gateway runs without -s3", "flag", "-"+name)
		}
	}
	for _, name := range setWithPrefix(flags, "filer.") {
		if !f.isFiler {
			logger.Warn("a flag has no effect, because no filer runs without -filer", "flag", "-"+name)
		}
	}
}

// setWithPrefix returns the names of the flags that were given and begin so.
func setWithPrefix(flags *pflag.FlagSet, prefix string) (names []string) {
	flags.Visit(func(f *pflag.Flag) {
		if strings.HasPrefix(f.Name, prefix) {
			names = append(names, f.Name)
		}
	})
	return names
}
