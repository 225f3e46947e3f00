package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/filer"
	"weed/internal/cluster/trustedtime"
	"weed/internal/meta/capability"

	"weed/cmd/internal/consul"
	"weed/cmd/internal/memlimit"
	filerstore "weed/filer/store"
	"weed/internal/blob"
	"weed/internal/meta/paused"
	"weed/internal/wire"
	"weed/s3"
)

// filerFlags are the flags of a filer without those of nodeFlags. Their names begin with prefix: nothing, or "filer."
// within `weed server`.
type filerFlags struct {
	prefix             string
	port               int
	dataCenter         string
	collection         string
	defaultReplication string
	maxMB              int
	uploadMemoryMB     int
	redirectOnRead     bool
	disableDirListing  bool
	dirListLimit       int
	claimTime          time.Duration
}

func (f *filerFlags) register(flags *pflag.FlagSet, prefix string) {
	f.prefix = prefix
	flags.IntVar(&f.port, prefix+"port", 8888, "The `port` to listen on.")
	f.registerCore(flags, prefix)
	flags.BoolVar(&f.redirectOnRead, prefix+"redirectOnRead", false, "Redirect reads of a file with one chunk to the volume "+
		"server that has the chunk.")
	flags.BoolVar(&f.disableDirListing, prefix+"disableDirListing", false, "Refuse to list directories.")
	flags.IntVar(&f.dirListLimit, prefix+"dirListLimit", filerstore.MaxListLimit, "The maximum number of `entries` on one page of a listing.")
}

// registerCore makes the flags that also count where a filer has no port.
func (f *filerFlags) registerCore(flags *pflag.FlagSet, prefix string) {
	f.prefix = prefix
	flags.StringVar(&f.collection, prefix+"collection", "", "The `name` of the default collection for files. A "+
		"request or a rule can name another.")
	flags.StringVar(&f.defaultReplication, prefix+"defaultReplicaPlacement", "", "The default replication of files, as three `digits` xyz. A "+
		"request or a rule can ask for another. Without this flag the masters' default applies.")
	flags.StringVar(&f.dataCenter, prefix+"dataCenter", "", "The `name` of this server's data center. Reads try the copies there first, and writes "+
		"prefer volumes that have a copy there. In weed server, the default is the data center of the volume server.")
	flags.IntVar(&f.maxMB, prefix+"maxMB", 4, "Split files into chunks of this size in `MB`.")
	flags.IntVar(&f.uploadMemoryMB, prefix+"uploadMemoryMB", 0, "The most memory for the data of uploads, in `MB`: at least 48. With more, slow uploads get longer "+
		"stripes. The default is a sixteenth of the machine's memory, up to 2048.")
	flags.DurationVar(&f.claimTime, prefix+"claimTime", 15*time.Minute, "If a filer has crashed or hangs, the other filers of its store "+
		"delete its unfinished uploads after this `time`.")
}

// config checks the flags and turns them into a filer.Config.
func (f *filerFlags) config(n node, masters []string) (filer.Config, error) {
	cfg := filer.Config{
		Bind: n.listen(f.port), Masters: masters, DataCenter: f.dataCenter, Collection: f.collection, Replication: f.defaultReplication,
		RedirectOnRead: f.redirectOnRead, DisableDirListing: f.disableDirListing || n.settings.NoListing, DirListLimit: f.dirListLimit,
		IdleTimeout: n.idle, SeaweedAnswers: n.seaweed, Version: n.version,
	}
	errs := []error{cli.CheckPort(f.prefix+"port", f.port)}
	check := func(name string, err error) {
		if err != nil {
			errs = append(errs, cli.BadValue(f.prefix+name, err))
		}
	}
	if f.dataCenter != "" {
		errs = append(errs, cli.CheckLabel(f.prefix+"dataCenter", f.dataCenter))
	}
	check("collection", blob.CheckCollection(f.collection))
	_, err := blob.ParsePlacement(f.defaultReplication)
	check("defaultReplicaPlacement", err)
	cfg.ChunkBytes, err = cli.Megabytes(f.prefix+"maxMB", f.maxMB, 256)
	errs = append(errs, err)
	cfg.UploadBytes = int64(f.uploadMemoryMB) << 20
	if least := max(leastUploadMemoryMB, 5*f.maxMB); f.uploadMemoryMB != 0 && (f.uploadMemoryMB < least || f.uploadMemoryMB > mostUploadMemoryMB) {
		check("uploadMemoryMB", fmt.Errorf("give a number from %d to %d, or leave the flag out", least, mostUploadMemoryMB))
	}
	if f.dirListLimit < 1 || f.dirListLimit > filerstore.MaxListLimit {
		check("dirListLimit", errors.New("give a number from 1 to 10000"))
	}
	if cfg.ClaimTime = f.claimTime; f.claimTime < time.Second {
		check("claimTime", fmt.Errorf("%v is too short: give 1s or more", f.claimTime))
	}
	return cfg, errors.Join(errs...)
}

// Filer gives a command the flags of a filer, and the code that runs it.
func Filer(version string, command *cobra.Command) *cobra.Command {
	var (
		common  nodeFlags
		own     filerFlags
		s3      s3Flags
		stores  storeFlags
		masters string
		peers   peersFlag
	)
	common.version, stores.mayLeaveDir = version, true
	command.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := common.chooseIP(cmd, masters); err != nil {
			return err
		}
		n, nodeErr := common.parse("filer")
		list, mastersErr := cli.ParseMasters(masters)
		cfg, err := own.config(n, list)
		g, s3Err := s3.parse(n)
		if err := errors.Join(nodeErr, mastersErr, err, s3Err, stores.check(), peers.forGateway(cmd.Context(), n, own.port, cfg.Bind, &stores)); err != nil {
			return err
		}
		g.dir = stores.dir
		listed := []consul.Service{filerService(n, own.port)}
		if s3.on {
			listed = append(listed, s3.service(n))
		}
		return serve(cmd, &common, common.consul.announced(func(ctx context.Context, logger *slog.Logger) error {
			if err := n.join(ctx, list, g.keys, logger); err != nil {
				return err
			}
			return n.withReports(ctx, list, stores.disks(wire.RoleFiler, n.advertise(own.port)), func() error {
				return n.withMetadataReports(ctx, stores.own(n.advertise(own.port), list), func() error {
					return stores.group.during(ctx, logger, func(ctx context.Context) error { return runFiler(ctx, n, cfg, &stores, g, cmd.OutOrStdout(), logger) })
				})
			})
		}, listed...))
	}
	common.register(command.Flags())
	common.registerAcceptStore(command.Flags())
	common.registerHTTP(command.Flags())
	own.register(command.Flags(), "")
	peers.register(command.Flags(), gatewayPeersUsage)
	s3.register(command.Flags(), "s3.")
	stores.register(command.Flags(), "", "./filer", "The `directory` for the metadata, unless a "+
		"database stores it. It is created if needed.")
	cli.MastersFlag(command.Flags(), &masters, "")
	return command
}

// runFiler opens the store and runs a filer, an S3 gateway or both on it, until ctx ends.
func runFiler(ctx context.Context, n node, cfg filer.Config, stores *storeFlags, g *gateway, out io.Writer, logger *slog.Logger) error {
	stores.trackCertificates(n.guard.Certificates)
	if stores.group == nil && !stores.isExternal() {
		warnOfSeaweedFS(stores.dir, logger)
	}
	s, alone, err := stores.open(ctx, logger)
	if err != nil {
		return err
	}
	if stores.group == nil { // a group hands its metadata over itself
		if err := checkDetachedMetadata(ctx, g.dir, s); err != nil {
			return errors.Join(err, s.Close())
		}
	}
	if err := stores.checkFence(ctx, s); err != nil {
		return errors.Join(err, s.Close())
	}
	if err := stores.beginFormat(ctx, s, logger); err != nil {
		return errors.Join(err, s.Close())
	}
	if g.serves {
		cfg.UploadTime, cfg.LifecycleDay, cfg.Gateway = g.uploadTime, g.cfg.LifecycleDay, g.cfg.Bind
		cfg.BufferBytes = max(cfg.BufferBytes, gatewayBuffers(MemoryLimit(), n.memoryShare))
		defer holdHeapRoom(n.memoryShare)()
	}
	fitUploads(&cfg, memlimit.ForUploads(os.DirFS("/")))
	cfg.Alone, g.masters, g.trust = alone, cfg.Masters, n.guard.Peers()
	cfg.Guard, g.cfg.Guard = n.guardOf("filer"), n.guardOf("s3")
	g.cfg.Origins, g.cfg.Guard.Origins = cmp.Or(g.origins, g.cfg.Guard.Origins).List(), nil // a bucket's own rules come first
	keys, err := g.openKeys(!alone, out, logger)
	if err != nil {
		return errors.Join(err, s.Close())
	}
	own := wire.Front{Role: wire.RoleFiler}
	if _, port, _ := net.SplitHostPort(cfg.Bind); !g.alone {
		own.Address = net.JoinHostPort(n.ip, port)
	}
	toConsole, leave, err := n.announce(ctx, cfg.Masters, s, own, wire.Front{Role: wire.RoleGateway, Address: g.address})
	if err != nil {
		return errors.Join(err, s.Close())
	}
	registry := prometheus.NewRegistry()
	if measured := capability.Of(s).Metrics; measured != nil {
		measured.Register(registry)
	}
	deps := filer.Deps{Store: s, Logger: logger, Registry: registry, Keys: keys.rights(), Secret: keys.secret, Console: toConsole,
		Clock: trustedtime.NewAwaiting()}
	if users := keys.stored(); users != nil {
		deps.Users = users
	}
	gatewayDeps := s3.Deps{Logger: logger, Registry: registry, Console: toConsole, MayStop: g.mayStop, BucketsCreated: g.bucketsCreated}
	gatewayDeps.Paused = func(ctx context.Context) (string, error) { return paused.Reason(ctx, s) }
	if g.alone {
		gatewayDeps.Listener = stores.group.portAt(g.cfg.Bind, registry)
	} else {
		deps.Listener = stores.group.portAt(cfg.Bind, registry)
	}
	if !g.alone {
		n.start.fronts = append(n.start.fronts, cfg.Bind)
	}
	if g.serves {
		n.start.fronts = append(n.start.fronts, g.cfg.Bind)
	}
	n.start.watch()
	var sites lateSites
	enrollment := stores.enrollment(n.ip, cmp.Or(own.Address, g.address))
	enrollment.Sites = &sites
	if keys.ring != nil {
		enrollment.Keys = keys.ring
	}
	err = enrollment.Run(ctx, cfg, deps, func(ctx context.Context) error {
		if g.alone {
			b, err := filer.NewBackend(cfg, deps)
			if err != nil {
				return err
			}
			gatewayDeps.Filer = b.GatewayPort()
			sites.Store(new(b.Sites()))
			return g.run(ctx, b, keys, gatewayDeps)
		}
		server, err := filer.New(cfg, deps)
		if err != nil {
			return err
		}
		if sites.Store(new(server.Sites())); g.serves {
			return g.run(ctx, server, keys, gatewayDeps)
		}
		return keys.serve(ctx, server.Run)
	})
	return errors.Join(err, leave(), s.Close())
}

// lateSites has no trouble until the server exists: the reports to the masters begin before that.
type lateSites struct{ atomic.Pointer[filer.SitePort] }

func (s *lateSites) Trouble() string {
	if port := s.Load(); port != nil {
		return port.Trouble()
	}
	return ""
}
