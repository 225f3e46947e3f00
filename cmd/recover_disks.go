package cmd

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/diskset"
	"weed/internal/disk/ownership"
	"weed/internal/disk/vfs"
	"weed/internal/meta/group"
	"weed/internal/meta/kv/boltkv"
	"weed/master"
	"weed/raftstore"
)

// recoverDisks makes a new cluster of the seat with the latest metadata. It can be repeated if it ends halfway.
func recoverDisks(cmd *cobra.Command, list string, agree func() error) error {
	if err := refuseFlags(cmd.Flags(), "does not go together with -disks: leave it out", "dir", "master.mdir", "filer.dir"); err != nil {
		return err
	}
	paths, err := diskset.Expand(cli.SplitList(list))
	if err != nil {
		return cli.BadValue("disks", err)
	}
	set, err := diskset.Survey(diskset.Config{Paths: paths, Log: cli.NewLogger()})
	if err == nil && len(set.FastPaths()) > 0 { // the layout knows the directories of -disks.metadata
		set, err = diskset.Survey(diskset.Config{Paths: paths, Fast: set.FastPaths(), Log: cli.NewLogger()})
	}
	if err != nil {
		return cli.BadValue("disks", err)
	}
	defer set.Close()
	if set.IsNew() {
		return errors.New("-disks: no directory has a store of weed server -disks: mount the disks, or correct the list")
	}
	var disks []ownership.Tree
	for i := range set.Count() {
		if set.At(i) != "" { // another disk may hang
			disks = append(disks, ownership.Tree{Dir: set.Path(i)})
		}
	}
	return ownership.Preserve(func() error { return recoverSet(cmd, set, agree) }, disks...)
}

// recoverSet is recoverDisks for disks that have a store.
func recoverSet(cmd *cobra.Command, set *diskset.Set, agree func() error) error {
	if set.InUse() {
		return errors.New("a server runs on these disks: stop it first, and continue only if its cluster has no leader")
	}
	seats := inspectSeats(set)
	best, bestMaster, err := chooseSeat(seats)
	if err != nil {
		return err
	}
	out, dir := cmd.OutOrStdout(), seats[best].dir
	mdir, storeDir := filepath.Join(dir, "master"), filepath.Join(dir, "filer")
	if _, err := fmt.Fprintf(out, "%s has the latest state on this machine. It becomes a cluster of its own, and the last changes before the loss may be missing.\n"+
		"If the other disks or machines can come back, answer no, and bring them back. Nothing is lost then.\n", dir); err != nil {
		return err
	}
	if err := agree(); err != nil {
		return err
	}
	if bestMaster != best {
		if err := copyRaft(filepath.Join(seats[bestMaster].dir, "master"), mdir); err != nil {
			return fmt.Errorf("copy the master's state of %s: %w", seats[bestMaster].dir, err)
		}
	}
	// The layout comes before the recovery: the other seats must not start beside the new cluster.
	err = set.KeepOnly(cmd.Context(), best)
	if err == nil && group.IsMember(storeDir) { // otherwise a database keeps the metadata
		err = group.Recover(storeDir, cli.NewLogger(), func(raftstore.Remains) error { return nil })
	}
	if err == nil {
		err = master.Recover(mdir, cli.NewLogger(), func(master.Survivor) error { return nil })
	}
	if err == nil {
		_, err = io.WriteString(out, "Done. Mount empty disks in place of the lost ones, and start the server with its old flags.\n"+
			"To read blobs at once, run server.giveup in weed shell for each volume server that is lost.\n")
	}
	return err
}

// A stoppedSeat is what the directory of a seat has. A seat may have its master's state and no metadata, as after damage or during a move.
type stoppedSeat struct {
	dir              string             // "" if its disk is not there
	keepsMetadata    bool               // otherwise a database does
	master, metadata *raftstore.Remains // nil without a state
	failure          error              // why one is nil
}

// inspectSeats reads the seats of the latest layout. A directory that a seat has left stays retired, whatever it holds.
func inspectSeats(set *diskset.Set) []stoppedSeat {
	seats := make([]stoppedSeat, len(set.Seats))
	for i, seat := range set.Seats {
		s := &seats[i]
		if s.dir = set.SeatDir(seat); s.dir == "" {
			continue
		}
		records, err := master.Inspect(filepath.Join(s.dir, "master"))
		if s.failure = err; err == nil {
			s.master = &records.Remains
		}
		storeDir := filepath.Join(s.dir, "filer")
		if _, err := os.Stat(filepath.Join(storeDir, boltkv.GroupDir)); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		enough := errors.New("nothing is to be changed")
		s.keepsMetadata = true
		err = group.Recover(storeDir, cli.NewLogger(), func(found raftstore.Remains) error {
			s.metadata = &found
			return enough
		})
		if !errors.Is(err, enough) {
			s.failure = errors.Join(s.failure, err)
		}
	}
	return seats
}

// chooseSeat returns the seat with the latest metadata, and the seat whose master goes with it. It refuses if each group has a majority.
func chooseSeat(seats []stoppedSeat) (best, bestMaster int, err error) {
	bestMaster, mastersWork := latestOf(seats, func(s *stoppedSeat) *raftstore.Remains { return s.master })
	best, metadataWorks := bestMaster, true
	if slices.ContainsFunc(seats, func(s stoppedSeat) bool { return s.keepsMetadata }) {
		best, metadataWorks = latestOf(seats, func(s *stoppedSeat) *raftstore.Remains { return s.metadata })
	}
	var failures []error
	for i := range seats {
		failures = append(failures, seats[i].failure)
	}
	const advice = "mount the disks, use another machine, or restore a backup"
	switch {
	case bestMaster < 0:
		return 0, 0, errors.Join(append(failures, errors.New("no disk that can be read has the masters' state: "+advice))...)
	case best < 0:
		return 0, 0, errors.Join(append(failures, errors.New("no disk that can be read has an intact copy of the metadata: "+advice))...)
	case mastersWork && metadataWorks:
		return 0, 0, errors.New("the disks that can be read have a majority of the masters and of the copies of the metadata, so no recovery is needed: start the server")
	case seats[best].master != nil:
		return best, best, nil
	}
	return best, bestMaster, nil
}

// latestOf returns the seat with the longest log of one group, or -1. works says that the seats with a state are a majority of that log's voters.
func latestOf(seats []stoppedSeat, stateOf func(*stoppedSeat) *raftstore.Remains) (best int, works bool) {
	best = -1
	var ids []string
	for i := range seats {
		if state := stateOf(&seats[i]); state != nil {
			if ids = append(ids, state.ID); best < 0 || state.LastIndex > stateOf(&seats[best]).LastIndex {
				best = i
			}
		}
	}
	if len(ids) < 2 { // a single seat may be a recovery that has ended halfway
		return best, false
	}
	// A seat that was still fetching has a part of the log, and no vote.
	voters := stateOf(&seats[best]).Voters
	return best, len(slices.DeleteFunc(ids, func(id string) bool { return !slices.Contains(voters, id) })) > len(voters)/2
}

// copyRaft gives the directory of a master, which has no usable state, the state of another master. The old files are kept.
func copyRaft(from, to string) error {
	staged, raft := filepath.Join(to, "raft.new"), filepath.Join(to, "raft")
	if err := os.RemoveAll(staged); err != nil {
		return err
	}
	if err := os.MkdirAll(staged, 0o750); err != nil {
		return err
	}
	if err := os.CopyFS(staged, os.DirFS(filepath.Join(from, "raft"))); err != nil {
		return err
	}
	vfs.DenyOthers(staged)
	err := filepath.WalkDir(staged, func(name string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		return errors.Join(f.Sync(), f.Close())
	})
	if err != nil {
		return err
	}
	if err := os.Rename(raft, group.AsideDir(to, "set-aside")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return errors.Join(os.Rename(staged, raft), vfs.OS.SyncDir(to), vfs.OS.SyncDir(filepath.Dir(to)))
}
