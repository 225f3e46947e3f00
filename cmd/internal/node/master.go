package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/local"
	"weed/internal/blob"
	"weed/internal/security/trust"
	"weed/master"
	"weed/master/state"
)

// masterFlags are the flags of a master without those of nodeFlags. Their names begin with prefix: nothing, or
// "master." within `weed server`.
type masterFlags struct {
	prefix             string
	port               int
	mdir               string
	volumeSizeLimitMB  int
	defaultReplication string
	repairDelay        time.Duration
	garbageThreshold   float64
	tokenLife          time.Duration
	erasure            string
	erasureAfter       time.Duration
	stripes            bool
	survive            int
	flags              *pflag.FlagSet
}

// maxVolumeSizeMB leaves room for the uploads that are under way when a volume reaches its limit: its format
// ends at 32 GiB.
const maxVolumeSizeMB = 32000

func (f *masterFlags) register(flags *pflag.FlagSet, prefix, mdir, mdirUsage string) {
	f.prefix, f.flags = prefix, flags
	flags.IntVar(&f.port, prefix+"port", 9333, "The `port` to listen on.")
	flags.StringVar(&f.mdir, prefix+"mdir", mdir, mdirUsage)
	flags.IntVar(&f.volumeSizeLimitMB, prefix+"volumeSizeLimitMB", 30000, "Stop writing new files to a volume when it reaches this size in `MB`.")
	flags.StringVar(&f.defaultReplication, prefix+"defaultReplication", "000", "The default replication, as three digits `xyz`: x more copies in other data "+
		"centers, y in other racks, and z on other servers of the same rack.")
	flags.DurationVar(&f.repairDelay, prefix+"repairDelay", 10*time.Minute, "Replace a missing copy of a volume on another server after this `time`, such as "+
		"90s, 10m or 2h.")
	flags.Float64Var(&f.garbageThreshold, prefix+"garbageThreshold", 0.3, "Compact a volume when deleted files take this `share` of it: above 0, and at most "+
		"1. Without this flag, a busy disk waits for 0.75, or until it needs the space.")
	flags.DurationVar(&f.tokenLife, prefix+"tokenLife", trust.Life, "The `time` within which a client must start an upload after it has asked for a file id. "+
		"This applies to a cluster with a secret.")
	// These have no prefix: they describe the whole cluster.
	flags.IntVar(&f.survive, "survive", 0, "The `number` of disks that may fail at the same moment, 1 or 2. With -peers it counts machines. The store chooses "+
		"its copies and its erasure coding for that. 2 needs five disks or machines. Once the store has a number, only weed disk survive changes it.")
	flags.StringVar(&f.erasure, "erasure", "off", "Replace the copies of full and quiet volumes by erasure-coded shards. The `scheme` is off, auto, or "+
		"data and parity shards such as 4+2. Each shard needs a volume server of its own. Give all masters the same value.")
	flags.DurationVar(&f.erasureAfter, "erasure.after", 7*24*time.Hour, "Encode a volume that is not full after this `time` without a write, such as 24h.")
	flags.BoolVar(&f.stripes, "erasure.stripes", true, "In a store with erasure coding, encode large S3 objects while they are written. With false, new "+
		"objects are written as copies and encoded later, and existing stripes stay. Give all masters the same value.")
}

// config checks the flags and turns them into a master.Config.
func (f *masterFlags) config(n node) (master.Config, error) {
	cfg := master.Config{
		Address: n.advertise(f.port), Bind: n.listen(f.port), MetaDir: f.mdir,
		Pulse: n.pulse, IdleTimeout: n.idle, SeaweedAnswers: n.seaweed, Version: n.version, NoStripes: !f.stripes,
	}
	var errs [10]error
	errs[0] = cli.CheckPort(f.prefix+"port", f.port)
	if f.mdir == "" {
		errs[1] = fmt.Errorf("-%smdir: a directory is needed", f.prefix)
	}
	size, err := cli.Megabytes(f.prefix+"volumeSizeLimitMB", f.volumeSizeLimitMB, maxVolumeSizeMB)
	cfg.VolumeSizeLimitBytes, errs[2] = uint64(size), err
	if cfg.DefaultReplication, err = blob.ParsePlacement(f.defaultReplication); err != nil {
		errs[3] = fmt.Errorf("-%sdefaultReplication: %w", f.prefix, err)
	}
	if cfg.RepairDelay = f.repairDelay; f.repairDelay <= 0 {
		errs[4] = fmt.Errorf("-%srepairDelay: %v is too short: give more than 0", f.prefix, f.repairDelay)
	}
	if !(f.garbageThreshold > 0 && f.garbageThreshold <= 1) {
		errs[5] = fmt.Errorf("-%sgarbageThreshold: %v is not a share above 0 and up to 1", f.prefix, f.garbageThreshold)
	} else if f.flags.Changed(f.prefix + "garbageThreshold") {
		cfg.GarbageThreshold = f.garbageThreshold
	}
	if cfg.TokenLife = f.tokenLife; f.tokenLife < time.Second {
		errs[6] = fmt.Errorf("-%stokenLife: %v is too short: give 1s or more", f.prefix, f.tokenLife)
	}
	if cfg.Erasure, err = state.ParsePolicy(f.erasure); err != nil {
		errs[7] = fmt.Errorf("-erasure takes off, auto or a scheme: %w", err)
	} else if cfg.Erasure.Mode != state.Off && !cfg.Erasure.Encodes() {
		errs[7] = fmt.Errorf("-erasure: %s is only for a collection or a volume: give off, auto, or a scheme such as 4+2", cfg.Erasure)
	}
	if cfg.ErasureAfter = f.erasureAfter; f.erasureAfter <= 0 {
		errs[8] = fmt.Errorf("-erasure.after: %v is too short: give more than 0", f.erasureAfter)
	}
	if !f.flags.Changed("erasure") { // it follows from the losses to survive
		cfg.Erasure = state.Policy{}
	}
	cfg.Survive, errs[9] = f.survive, f.checkSurvive(&cfg)
	if f.tokenLife == trust.Life {
		cfg.TokenLife = cmp.Or(n.settings.TokenLife, trust.Life)
	}
	return cfg, errors.Join(errs[:]...)
}

// Master gives a command the flags of a master, and the code that runs it.
func Master(version string, command *cobra.Command) *cobra.Command {
	var (
		common  nodeFlags
		own     masterFlags
		peers   string
		conf    string
		backups backupFlags
	)
	common.version = version
	command.RunE = func(cmd *cobra.Command, _ []string) error {
		n, nodeErr := common.parse("master")
		cfg, err := own.config(n)
		var peersErr error
		cfg.Peers, peersErr = cli.ParseAddresses("peers", peers)
		schedule, backupErr := backups.schedule(cmd.Flags(), own.mdir)
		if err := errors.Join(nodeErr, err, peersErr, backupErr); err != nil {
			return err
		}
		listed := masterService(n, &cfg)
		return serve(cmd, &common, common.consul.announced(func(ctx context.Context, logger *slog.Logger) error {
			if conf != "" {
				logger.Warn("-conf is ignored: data centers and racks come from the volume servers", "conf", conf)
			}
			if err := checkDetachedBackups(ctx, cfg.MetaDir, schedule); err != nil {
				return err
			}
			masters := append([]string{reachable(cfg.Bind)}, cfg.Peers...)
			if err := n.open(masters, nil, logger); err != nil {
				return err
			}
			cfg.Guard = n.guardOf("master")
			defer n.beFindable(&cfg, local.Store{Dirs: absolute(cfg.MetaDir)}, logger)()
			disks := []*stateDisk{masterDisk(cfg.Address, cfg.MetaDir)}
			cfg.OwnDirs = absolutePaths(nil, disks)
			return withConsole(ctx, &cfg, nil, schedule != nil, logger, func() error {
				return withBackups(ctx, schedule, &cfg, logger, func() error {
					server, err := master.New(cfg, master.Deps{Logger: logger})
					if err != nil {
						return err
					}
					n.start.servers = []string{cfg.Bind}
					n.start.watch()
					return n.withReports(ctx, masters, disks, func() error { return server.Run(ctx) })
				})
			})
		}, listed))
	}
	common.register(command.Flags())
	common.registerHTTP(command.Flags())
	backups.register(command.Flags())
	own.register(command.Flags(), "", "./data/master", "The master's data `directory`, for its Raft log and snapshots. It is created if needed.")
	command.Flags().StringVar(&peers, "peers", "", "A comma `list` of all masters of the cluster, including this one, each as host:port. Without it the "+
		"master runs alone.")
	command.Flags().StringVar(&conf, "conf", "", "A `file` that older setups name. It is ignored with a warning, because volume servers report their own data "+
		"centers and racks.")
	return command
}
