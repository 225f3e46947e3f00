package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"weed/client"
	"weed/cmd/internal/cli"
	"weed/cmd/internal/diskset"
	"weed/internal/disk/vfs"
	"weed/internal/meta/group"
	"weed/internal/ops/backup"
	"weed/internal/ops/split"
	"weed/internal/security/secret"
	"weed/master"
	"weed/raftstore"
	"weed/storage"
)

// openDisks prepares the disks for so many seats. It returns the secret that the disks keep, or nil if the operator gives one.
func (p *diskPlan) openDisks(ctx context.Context, set *diskset.Set, seats int, own *secret.Secret, logger *slog.Logger) (*secret.Secret, error) {
	if p.flags.disks.sameDevice {
		logger.Warn("-" + sameDeviceFlag + " is for trials: directories on one device are lost together")
	}
	if set.IsNew() {
		return p.begin(ctx, set, seats, own, logger)
	}
	switch {
	case own == nil && !p.secret.isGiven():
		return nil, errors.New("no disk that can be read has the secret of this store: give it with -secretFile")
	case set.Clustered && p.isLone():
		return nil, errors.New("this machine is part of a cluster: give -peers. If the other machines are lost permanently, see weed help recover")
	case !p.isLone() && len(set.Seats) > diskset.FewSeats && len(p.peers) < diskset.ManySeats:
		return nil, fmt.Errorf("this store survives the loss of two disks, and %d machines can't survive the loss of two: name five machines in -peers, or start "+
			"without -peers, run weed disk survive 1, and wait until it is done", len(p.peers))
	case set.InUse():
		return nil, cli.BadValue("disks", errors.New("another process uses the disks: stop it first"))
	case !p.isLone() && len(set.Seats) > 1 && p.master.NeverVotes:
		return nil, fmt.Errorf("these disks hold a store of their own, and stores are never merged: if the cluster is to begin with it, name %s in -peers; "+
			"otherwise empty the disks", p.master.Address)
	case p.master.NeverVotes && set.SeatDir(set.Seats[0]) != "" && group.IsMember(filepath.Join(set.SeatDir(set.Seats[0]), "filer")):
		return nil, fmt.Errorf("this machine is one of the peers of its cluster, but -peers does not name %s: correct -ip or -peers. If another machine "+
			"has taken its place, move %s away", p.master.Address, set.SeatDir(set.Seats[0]))
	}
	set.AddSeats(seats)
	set.Clustered = set.Clustered || len(set.Seats) == 1
	set.Open(ctx, own)
	return own, nil
}

// begin is the first start with -disks. It converts the store that the directories may hold, and writes nothing before all checks have passed.
func (p *diskPlan) begin(ctx context.Context, set *diskset.Set, seats int, own *secret.Secret, logger *slog.Logger) (*secret.Secret, error) {
	former, err := set.Former()
	for _, path := range slices.Concat(p.paths, p.fast) {
		if err == nil { // else a disk may hang
			err = cmp.Or(checkNoMinIO(path), checkDir(path))
		}
	}
	if err != nil {
		return nil, cli.BadValue("disks", err)
	}
	if len(former.Dirs) > 0 && !set.Pending {
		if err := p.checkFormer(ctx, former, own); err != nil {
			return nil, err
		}
		logger.Info("the store is converted for -disks: run weed disk copies -replication=001 to give its blobs more copies", "directories", former.Dirs)
	}
	if len(former.Dirs) == 0 {
		p.firstBuckets = p.flags.bucketDirs(p.paths, logger)
	}
	creates := own == nil && !p.secret.isGiven()
	if creates {
		own = secret.New()
	}
	keeper := cmp.Or(former.StateDir, append(former.Dirs, p.paths[0])[0])
	if err := set.Begin(ctx, former, seats, own, func() error { return split.Split(p.paths, keeper) }); err != nil {
		return nil, err
	}
	if creates {
		logger.Info("a secret for the cluster was created, and each disk has it: keep a copy, because the S3 keys can't be read without it",
			"file", filepath.Join(p.paths[0], secretName))
	}
	set.AddSeats(seats)
	set.Clustered = len(set.Seats) == 1
	return own, nil
}

// checkFormer refuses a store of -dir that can't be converted now.
func (p *diskPlan) checkFormer(ctx context.Context, former diskset.Former, own *secret.Secret) error {
	for _, dir := range former.Dirs {
		lock, err := storage.LockDirectory(vfs.OS, dir)
		if err != nil {
			return cli.BadValue("disks", err)
		}
		_ = lock.Close() // it holds no data
	}
	var records master.Survivor
	if former.StateDir != "" {
		var err error
		if p.secret.isGiven() {
			own = p.guard.Trust.Secret()
		}
		if err = backup.CheckRestored(former.StateDir, own); err != nil {
			return err
		}
		if records, err = master.Inspect(filepath.Join(former.StateDir, "master")); err != nil && !errors.Is(err, raftstore.ErrNoState) {
			return fmt.Errorf("read the master's directory: %w", err)
		}
	}
	clustered := len(records.Members) > 1 || former.StateDir != "" && group.IsMember(filepath.Join(former.StateDir, "filer")) && len(records.Members) != 1
	switch {
	case len(records.Sealed) > 0 && (own == nil || !slices.ContainsFunc(records.Sealed, machine{secret: own}.isSealedHere)):
		return fmt.Errorf("the keys in %s were sealed with another secret: give that secret with -secretFile", former.StateDir)
	case p.isLone() && len(records.Members) == 0:
		return fmt.Errorf("-disks: %s has volumes, but no directory has the state of their master: move the server's directories master and filer into one "+
			"of the disks, or give -peers if the server is part of a cluster", former.Dirs[0])
	case p.isLone() && clustered:
		return errors.New("this machine is part of a cluster: give -peers")
	case !p.isLone() && len(records.Members) == 1:
		return errors.New("this store has one machine: convert it with one start without -peers, and then add -peers")
	}
	if err := split.CheckVolumes(former.Dirs, p.volume.URL, records.Copies); err != nil {
		return cli.BadValue("disks", err)
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := p.checkReleases(ctx, &records); err != nil {
		return fmt.Errorf("the store was not converted for -disks, and nothing was changed: %w", err)
	}
	return nil
}

// checkReleases refuses a conversion while another server runs an earlier release.
func (p *diskPlan) checkReleases(ctx context.Context, records *master.Survivor) error {
	c, err := client.New(client.Config{Masters: p.peers[1:], Trust: p.guard.Peers()})
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // it has only asked
	if p.isLone() {                  // its only master is stopped
		return split.CheckVolumeServers(ctx, c, records.ServerAddresses)
	}
	return split.CheckCluster(ctx, c)
}
