package node

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/consul"
	"weed/internal/http/httpx"
	"weed/internal/security/secret"
	"weed/internal/wire"
	"weed/master"
	"weed/shell"
	"weed/volume"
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
		needed := masterDir == "" || storeDir == "" && (all.isFiler || s3.on) && !stores.isExternal() || !common.secret.isGiven() && !peers.isSet()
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
	start := func(cmd *cobra.Command) error {
		if err := state.check(peers.isSet(), common.secret.isGiven()); err != nil {
			return err
		}
		n, nodeErr := common.parse("master", "volume", "filer")
		m, masterErr := masters.config(n)
		allMasters, peersErr := peers.forMaster(cmd.Context(), n, &m)
		v, volumeErr := volumes.config(n, all.dirs, allMasters)
		f, filerErr := filers.config(n, allMasters)
		g, s3Err := s3.parse(n)
		if filerErr == nil && (all.isFiler || s3.on) {
			filerErr = stores.check()
		}
		schedule, backupErr := all.backups.schedule(cmd.Flags(), cli.SplitList(all.dirs)...)
		if err := errors.Join(nodeErr, masterErr, peersErr, volumeErr, filerErr, s3Err, backupErr); err != nil {
			return err
		}
		// They share the limit of open files.
		parts := []consul.Service{masterService(n, &m), volumeService(n, &v)}
		if all.isFiler {
			parts = append(parts, filerService(n, filers.port))
		}
		if s3.on {
			parts = append(parts, s3.service(n))
		}
		m.MaxConns = httpx.DefaultMaxConns() / len(parts)
		v.MaxConns, f.MaxConns, m.VolumeServer = m.MaxConns, m.MaxConns, v.URL
		g.alone = !all.isFiler
		f.MastersReplication = m.DefaultReplication.String()
		g.cfg.MaxConns, g.dir = m.MaxConns, state.path
		disks := []*stateDisk{masterDisk(m.Address, m.MetaDir)}
		switch {
		case m.NeverVotes: // it keeps no metadata
		case all.isFiler:
			disks = append(disks, stores.disks(wire.RoleFiler, n.advertise(filers.port))...)
		case s3.on:
			disks = append(disks, stores.disks(wire.RoleGateway, g.address)...)
		}
		if peers.isSet() {
			state.checkDisks(disks)
		}
		disks = outside(disks, state.dirs)
		common.skipDirs = state.skipped()
		if state.missing != nil || len(state.broken) > 0 {
			return serve(cmd, common, common.consul.announced(func(ctx context.Context, logger *slog.Logger) error {
				if err := n.join(ctx, allMasters, g.keys, logger); err != nil {
					return err
				}
				v.Logger, v.Guard = logger, n.guardOf("volume")
				return n.withDisks(ctx, allMasters, disks, func() error { return state.serveVolumesOnly(ctx, v, logger) })
			}, volumeService(n, &v)))
		}
		v.StateDir, v.StatePaths = state.inUse(), []string{m.MetaDir}
		if (all.isFiler || s3.on) && !stores.isExternal() {
			v.StatePaths = append(v.StatePaths, stores.dir)
		}
		return serve(cmd, common, common.consul.announced(func(ctx context.Context, logger *slog.Logger) error {
			v.Logger = logger
			state.warn(logger)
			own, err := common.secret.ofServer(state.path, len(m.Peers) == 0, logger)
			if err != nil {
				return err
			}
			if err = n.adopt(own); err == nil {
				err = n.open(f.Masters, g.keys, logger)
			}
			if err != nil {
				return err
			}
			if len(m.Peers) > 0 {
				here := machine{dirs: state.usable, masterDir: m.MetaDir, storeDir: stores.dir, secret: own, log: logger}
				if stores.group, err = here.join(n, &m, &v, stores.isExternal()); err != nil {
					return err
				}
			}
			m.Guard, v.Guard = n.guardOf("master"), n.guardOf("volume")
			g.secret = func() (*secret.Secret, error) { return own, nil }
			all.warnOfUnused(cmd.Flags(), logger)
			volumeServer, err := volume.New(v)
			if err != nil {
				return err
			}
			f.Local, f.Near = volumeServer, v.URL
			runOthers := func(ctx context.Context) error { return runBoth(ctx, m, stores.group, volumeServer, logger) }
			run := func(ctx context.Context) error {
				return runWithFiler(ctx, runOthers, func(ctx context.Context) error { return runFiler(ctx, n, f, stores, g, cmd.OutOrStdout(), logger) })
			}
			if !all.isFiler && !s3.on {
				run = runOthers
			}
			if shell.IsTerminal() && !cli.LogsJSON() {
				g.welcome = newWelcome(n, &m, &v, f.Bind, g, state.path)
			}
			return g.welcome.during(ctx, cmd.OutOrStdout(), func() error {
				return withConsole(ctx, &m, g.keys, logger, func() error {
					return withBackups(ctx, schedule, &m, logger, func() error {
						return n.withDisks(ctx, allMasters, disks, func() error { return stores.group.during(ctx, logger, run) })
					})
				})
			})
		}, parts...))
	}
	command.RunE = func(cmd *cobra.Command, _ []string) error {
		if all.disks.isSet() {
			return runDisks(cmd, &all)
		}
		if err := all.disks.checkWithout(cli.SplitList(all.dirs)); err != nil {
			return err
		}
		for ; ; findState() {
			if err := start(cmd); !errors.Is(err, errStateIsBack) {
				return err
			}
		}
	}
	state.register(command.Flags())
	all.disks.register(command.Flags())
	common.register(command.Flags())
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
	command.Flags().StringVar(&all.dirs, "dir", "./data", dirUsage)
	return command
}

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

// runBoth runs a master and a volume server until ctx ends or one of them fails. The master drains first,
// because what it has accepted still needs the volumes.
func runBoth(ctx context.Context, m master.Config, metadata *metadataGroup, volumeServer *volume.Server, logger *slog.Logger) (err error) {
	// The volume server may call the master before that is ready: the connection waits in the listener.
	registry := prometheus.NewRegistry()
	ln := metadata.portAt(m.Bind, registry)
	if ln == nil {
		if ln, err = httpx.Listen(m.Bind); err != nil {
			return err
		}
	}
	if metadata != nil && metadata.member != nil {
		m.MetadataSynced = metadata.member.CheckSynced
	}
	masterServer, err := master.New(m, master.Deps{Logger: logger, Listener: ln, Registry: registry})
	if err != nil {
		return errors.Join(err, ln.Close())
	}
	masterCtx, stopMaster := context.WithCancel(ctx)
	defer stopMaster()
	volumeCtx, stopVolume := context.WithCancel(context.WithoutCancel(ctx))
	defer stopVolume()

	volumeDone := make(chan error, 1)
	go func() {
		volumeDone <- volumeServer.Run(volumeCtx)
		stopMaster()
	}()
	err = masterServer.Run(masterCtx)
	stopVolume()
	return errors.Join(err, <-volumeDone)
}

// runWithFiler runs a master, a volume server and a filer until ctx ends or one of them fails. The filer drains first.
func runWithFiler(ctx context.Context, runOthers, runFiler func(context.Context) error) error {
	filerCtx, stopFiler := context.WithCancel(ctx)
	defer stopFiler()
	othersCtx, stopOthers := context.WithCancel(context.WithoutCancel(ctx))
	defer stopOthers()

	othersDone := make(chan error, 1)
	go func() {
		othersDone <- runOthers(othersCtx)
		stopFiler()
	}()
	err := runFiler(filerCtx)
	stopOthers()
	return errors.Join(err, <-othersDone)
}
