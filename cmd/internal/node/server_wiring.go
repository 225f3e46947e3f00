package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/consul"
	"weed/filer"
	"weed/internal/http/httpx"
	"weed/internal/ops/backup"
	"weed/internal/security/secret"
	"weed/master"
	"weed/shell"
	"weed/volume"
)

// A serverPlan is what the flags of `weed server` mean, with -dir and with -disks.
type serverPlan struct {
	node
	command  *cobra.Command
	flags    *serverFlags
	master   master.Config // with the addresses of -master.port and -peers
	peers    []string      // the masters of -peers, this machine's first
	volume   volume.Config // with all directories, and the addresses of -volume.port
	filer    filer.Config
	gateway  *gateway
	schedule *backup.Schedule
	// firstBuckets are the result of bucketDirs, in a store's first start.
	firstBuckets []string
}

// plan checks the flags. dirs is the comma list of the directories for volumes.
func (f *serverFlags) plan(cmd *cobra.Command, dirs string) (*serverPlan, error) {
	p := &serverPlan{command: cmd, flags: f}
	var errs [9]error
	p.node, errs[0] = f.common.parse("master", "volume", "filer")
	p.master, errs[1] = f.masters.config(p.node)
	p.peers, errs[2] = f.peers.forMaster(cmd.Context(), p.node, &p.master)
	p.volume, errs[3] = f.volumes.config(p.node, dirs, p.peers)
	p.filer, errs[4] = f.filers.config(p.node, p.peers)
	f.common.onlyFronts = f.hasFront() && f.common.readTokens && !f.peers.isSet()
	if p.filer.DataCenter == "" && cmd.Flags().Changed("volume.dataCenter") {
		p.filer.DataCenter = p.volume.DataCenter
	}
	if f.hasFront() {
		errs[5] = f.stores.check()
	}
	p.gateway, errs[6] = f.s3.parse(p.node)
	p.schedule, errs[7] = f.backups.schedule(cmd.Flags(), cli.SplitList(dirs)...)
	errs[8] = p.checkSurvive(len(cli.SplitList(dirs)))
	return p, errors.Join(errs[:]...)
}

// services lists the servers of a machine with these volume servers.
func (p *serverPlan) services(volumes ...volume.Config) []consul.Service {
	all := []consul.Service{masterService(p.node, &p.master)}
	for i := range volumes {
		all = append(all, volumeService(p.node, &volumes[i]))
	}
	if p.flags.isFiler {
		all = append(all, filerService(p.node, p.flags.filers.port))
	}
	if p.flags.s3.on {
		all = append(all, p.flags.s3.service(p.node))
	}
	return all
}

// protect prepares the guards of the process. own is the secret that the directories keep, or nil.
func (p *serverPlan) protect(own *secret.Secret, masters []string, logger *slog.Logger) error {
	if err := p.adopt(own); err != nil {
		return err
	}
	return p.open(masters, p.gateway.keys, logger)
}

// servers are what one process of `weed server` runs. With -dir that is everything, and with -disks each process has a part. Each may be nil.
type servers struct {
	front       *front
	master      *master.Config
	masterPort  net.Listener   // if the process has got the master's port from its parent
	metadata    *metadataGroup // with a member that shares the master's port
	volume      *volume.Config
	dirs        []string // of -dir, or of -disks and -disks.metadata; only a master needs them
	stateDisks  []*stateDisk
	ownMetadata *ownMetadata // nil if this process keeps no metadata
	// supervise is the part of the process in the supervision of -disks. It runs until its context ends.
	supervise func(context.Context) error
}

// front is for the process that the operator has started. It greets the operator, and runs the filer and the gateway if the flags ask for them.
type front struct {
	dir    string        // for the files of a first key
	volume volume.Config // of the volume server that the greeting names
	secret func() (*secret.Secret, error)
}

// run wires the servers of a process, after protect, and runs them until ctx ends or one of them fails.
func (p *serverPlan) run(ctx context.Context, logger *slog.Logger, s *servers) (err error) {
	if s.front != nil {
		if err := checkDetachedBackups(ctx, s.front.dir, p.schedule); err != nil {
			return err
		}
	}
	if s.metadata != nil {
		s.metadata.cfg.MoveTimeout = p.moveTimeout()
	}
	var volumeServer *volume.Server
	if !p.flags.stores.isExternal() {
		p.pins.front.Beside = p.filer.Masters[0]
	}
	if s.volume != nil {
		p.pins.volume.Beside = s.volume.Masters[0]
		s.volume.Logger, s.volume.Guard = logger, p.guardOf("volume")
		if volumeServer, err = volume.New(*s.volume); err != nil {
			return err
		}
		p.filer.Local, p.filer.Near = volumeServer, s.volume.URL
	}
	if s.master != nil {
		s.master.OwnDirs = absolutePaths(s.dirs, s.stateDisks)
	}
	g := p.gateway
	var ready *welcome
	if s.front != nil {
		p.flags.warnOfUnused(p.command.Flags(), logger)
		p.filer.MastersReplication = p.master.DefaultReplication.String()
		g.alone, g.dir, g.secret, g.cfg.MaxConns = !p.flags.isFiler, s.front.dir, s.front.secret, p.filer.MaxConns
		if p.flags.takesBucketDirs {
			if err := g.addPendingBuckets(p.firstBuckets, logger); err != nil {
				return err
			}
		}
		defer p.beFindable(&p.master, p.localStore(g.dir), logger)()
		ready = newWelcome(p.node, &p.master, &s.front.volume, p.filer.Bind, g, g.dir)
		if shell.IsTerminal() && !cli.LogsJSON() {
			g.welcome = ready
		}
	}
	announce := func() {
		if !p.flags.disks.isSet() { // only now is it sure that no other process has the directory
			p.flags.ports.record([]string{g.dir}, logger)
		}
		if g.welcome != nil {
			fmt.Fprint(p.command.OutOrStdout(), ready.text())
		} else {
			ready.log(logger)
		}
	}
	return ready.during(ctx, announce, func() error {
		return p.besideMaster(ctx, s.master, logger, func() error {
			return p.withReports(ctx, p.peers, s.stateDisks, func() error {
				return p.withMetadataReports(ctx, s.ownMetadata, func() error {
					return s.metadata.during(ctx, logger, func(ctx context.Context) error { return p.serveAll(ctx, logger, s, volumeServer) })
				})
			})
		})
	})
}

// besideMaster gives a master its guard, its console and its backups while run runs. m may be nil.
func (p *serverPlan) besideMaster(ctx context.Context, m *master.Config, logger *slog.Logger, run func() error) error {
	if m == nil {
		return run()
	}
	m.Guard = p.guardOf("master")
	return withConsole(ctx, m, p.gateway.keys, p.schedule != nil, logger, func() error { return withBackups(ctx, p.schedule, m, logger, run) })
}

// serveAll lists the servers in the order in which they drain: what each has accepted still needs the later ones.
func (p *serverPlan) serveAll(ctx context.Context, logger *slog.Logger, s *servers, volumeServer *volume.Server) error {
	if s.master != nil {
		p.start.servers = append(p.start.servers, s.master.Bind)
	}
	if s.volume != nil {
		p.start.servers = append(p.start.servers, s.volume.Bind)
	}
	p.start.needsNobody = len(p.master.Peers) == 0 && !p.flags.stores.isExternal()
	var all []func(context.Context) error
	if s.front != nil && p.flags.hasFront() {
		all = append(all, func(ctx context.Context) error {
			return runFiler(ctx, p.node, p.filer, &p.flags.stores, p.gateway, p.command.OutOrStdout(), logger)
		})
	} else {
		p.start.watch()
	}
	if s.master != nil {
		masterServer, err := s.newMaster(logger)
		if err != nil {
			return err
		}
		all = append(all, masterServer.Run)
	}
	if volumeServer != nil {
		all = append(all, volumeServer.Run)
	}
	if s.supervise != nil {
		all = append(all, s.supervise)
	}
	return runInOrder(ctx, all)
}

// newMaster opens the master's port at once. The other servers may call the master before it is ready, and their connections then wait.
func (s *servers) newMaster(logger *slog.Logger) (_ *master.Master, err error) {
	m, deps := *s.master, master.Deps{Logger: logger, Listener: s.masterPort, Registry: prometheus.NewRegistry()}
	if shared := s.metadata.portAt(m.Bind, deps.Registry); shared != nil {
		deps.Listener, m.MetadataSynced = shared, s.metadata.member.CheckSynced
	} else if deps.Listener == nil {
		if deps.Listener, err = httpx.Listen(m.Bind); err != nil {
			return nil, err
		}
	}
	server, err := master.New(m, deps)
	if err != nil {
		return nil, errors.Join(err, deps.Listener.Close())
	}
	return server, nil
}

// runInOrder runs servers until ctx ends or one of them ends. Each is stopped only when those before it have ended.
func runInOrder(ctx context.Context, all []func(context.Context) error) error {
	if len(all) == 1 {
		return all[0](ctx)
	}
	firstCtx, stopFirst := context.WithCancel(ctx)
	defer stopFirst()
	restCtx, stopRest := context.WithCancel(context.WithoutCancel(ctx))
	defer stopRest()

	restDone := make(chan error, 1)
	go func() {
		restDone <- runInOrder(restCtx, all[1:])
		stopFirst()
	}()
	err := all[0](firstCtx)
	stopRest()
	return errors.Join(err, <-restDone)
}
