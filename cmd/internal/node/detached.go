package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/spf13/pflag"

	"weed/client"
	"weed/cmd/internal/cli"
	"weed/cmd/internal/diskset"
	"weed/filer/store"
	"weed/internal/cluster/clusterid"
	"weed/internal/disk/roster"
	"weed/internal/ops/backup"
	"weed/internal/ops/detach"
	"weed/internal/security/trust"
	"weed/internal/wire"
	"weed/raftstore"
)

// This file refuses to start a detached copy with flags that still name its original. The store ids keep the two stores apart in any case.
// These checks only turn a server that would be refused later into a start that fails with the reason. So a disk or a server that does not
// respond quickly is passed over.

const (
	detachedCheckTimeout = time.Second
	remoteCheckTimeout   = 10 * time.Second
)

// checkDetached refuses the original's masters, and directories in which weed detach has not finished.
func checkDetached(ctx context.Context, flags *pflag.FlagSet, peers *trust.Trust) error {
	record, err := findRecord(directoriesOf(flags))
	if record == nil || err != nil {
		return err
	}
	c, err := client.New(client.Config{Trust: peers, Store: func(context.Context) (clusterid.Line, error) { return record.Store, nil }})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, detachedCheckTimeout)
	defer cancel()
	named := mastersOf(flags)
	errs := make([]error, len(named))
	var probes sync.WaitGroup
	for i, m := range named {
		probes.Go(func() {
			other, isOther := errors.AsType[*clusterid.StrangerError](c.GetJSON(ctx, m.address, wire.PathCommands, nil))
			if isOther && record.IsOriginal(other.Theirs) {
				errs[i] = cli.BadValue(m.flag, originalPeerError(m.address))
			}
		})
	}
	probes.Wait()
	return errors.Join(errors.Join(errs...), c.Close())
}

func originalPeerError(address string) error {
	return fmt.Errorf("%s belongs to the original of this detached copy: name only the servers of the copy. If it is a server of the copy, "+
		"stop it, and run weed detach there with the same -store", address)
}

// directoriesOf returns the directories that the flags of a server name.
func directoriesOf(flags *pflag.FlagSet) (dirs []string) {
	for _, name := range []string{"dir", "mdir", "master.mdir", "filer.dir"} {
		value, _ := flags.GetString(name) // "" if the command has no such flag
		dirs = append(dirs, cli.SplitList(value)...)
	}
	if list, _ := flags.GetString("disks"); list != "" { // it overrides -dir
		dirs, _ = diskset.Expand(cli.SplitList(list)) // the caller has checked it
	}
	return dirs
}

// findRecord reads the directories concurrently. It fails if weed detach has not finished in one of them.
func findRecord(dirs []string) (found *detach.Record, _ error) {
	type result struct {
		dir    string
		record *detach.Record
		err    error
	}
	results := make(chan result, len(dirs))
	for _, dir := range dirs {
		go func() { // nobody may wait for a disk that hangs
			record, err := detach.ReadRecord(dir)
			results <- result{dir, record, err}
		}()
	}
	timeout := time.After(detachedCheckTimeout)
	for range dirs {
		select {
		case <-timeout:
			return found, nil
		case r := <-results:
			switch {
			case errors.Is(r.err, roster.ErrNewer):
				return nil, r.err
			case r.record != nil && r.record.Unfinished:
				return nil, fmt.Errorf("weed detach has not finished in %s: run it again", r.dir)
			case r.record != nil:
				found = r.record
			}
		}
	}
	return found, nil
}

type namedMaster struct{ flag, address string }

// mastersOf returns the addresses in -master and -peers.
func mastersOf(flags *pflag.FlagSet) (all []namedMaster) {
	port := usualMasterPort
	if f := flags.Lookup("master.port"); f != nil {
		port = PortOf(flags, f)
	}
	for _, name := range []string{"master", "peers"} {
		list, _ := flags.GetString(name) // "" if the command has no such flag
		if list == "none" {
			continue
		}
		for _, address := range cli.SplitList(list) {
			if _, _, err := net.SplitHostPort(address); err != nil {
				address = net.JoinHostPort(cli.PlainHost(address), strconv.Itoa(port))
			}
			all = append(all, namedMaster{name, address})
		}
	}
	return all
}

// checkDetachedMetadata refuses the original's metadata. dir is a directory of the server.
func checkDetachedMetadata(ctx context.Context, dir string, metadata store.Store) error {
	record, err := findRecord([]string{dir})
	if record == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, remoteCheckTimeout)
	defer cancel()
	if owner, _ := detach.OwnerOf(ctx, metadata); record.IsOriginal(owner) { // the server reports a database that fails
		return fmt.Errorf("the metadata belongs to the original of this detached copy, the store %s. Copy the original's database or directory, "+
			"run weed detach -store=%s with the flag that names the copy, and give that flag to this server", owner, record.Store)
	}
	return nil
}

// checkDetachedBackups refuses the original's backup target. dir is a directory of the server, and schedule may be nil.
func checkDetachedBackups(ctx context.Context, dir string, schedule *backup.Schedule) error {
	if schedule == nil {
		return nil
	}
	record, err := findRecord([]string{dir})
	if record == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, remoteCheckTimeout)
	defer cancel()
	if cluster, _ := schedule.Repo.Cluster(ctx); record.IsOriginal(clusterid.LineOf(cluster)) { // each backup checks its target again
		return cli.BadValue("backup.to", fmt.Errorf("%s has the backups of the original of this detached copy: name another target, or leave "+
			"the flag out", schedule.Repo.Target))
	}
	return nil
}

// explainCopy replaces the errors of a server that turned out to be a copy by one error, which says what to do.
func explainCopy(err error) error {
	if copied, ok := errors.AsType[*raftstore.CopyError](err); ok {
		return &clusterid.CopyError{Of: copied.Of}
	}
	if copied, ok := errors.AsType[*clusterid.CopyError](err); ok {
		return copied
	}
	if named, ok := errors.AsType[*raftstore.OriginalPeerError](err); ok {
		return cli.BadValue("peers", originalPeerError(named.Peer))
	}
	return err
}
