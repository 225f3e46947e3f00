package cmd

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/diskset"
	"weed/internal/meta/group"
	"weed/master"
	"weed/raftstore"
)

// recoverDisks makes a new cluster of the seat with the longest log. It can be repeated if it ends halfway.
func recoverDisks(cmd *cobra.Command, list string, agree func() error) error {
	if err := refuseFlags(cmd.Flags(), "does not go together with -disks: leave it out", "dir", "master.mdir", "filer.dir"); err != nil {
		return err
	}
	paths, err := diskset.Expand(cli.SplitList(list))
	if err != nil {
		return cli.BadValue("disks", err)
	}
	set, err := diskset.Survey(diskset.Config{Paths: paths, Log: cli.NewLogger()})
	if err != nil {
		return cli.BadValue("disks", err)
	}
	defer set.Close()
	if set.IsNew() {
		return errors.New("-disks: no directory has a store of weed server -disks: mount the disks, or correct the list")
	}
	if set.InUse() {
		return errors.New("a server runs on these disks: stop it first, and continue only if its cluster has no leader")
	}
	best, err := bestSeat(set)
	if err != nil {
		return err
	}
	out, dir := cmd.OutOrStdout(), set.SeatDir(set.Seats[best])
	mdir, storeDir := filepath.Join(dir, "master"), filepath.Join(dir, "filer")
	if _, err := fmt.Fprintf(out, "%s has the latest state on this machine. It becomes a cluster of its own, and the last changes before the loss may be missing.\n"+
		"If the other disks or machines can come back, answer no, and bring them back. Nothing is lost then.\n", dir); err != nil {
		return err
	}
	if err := agree(); err != nil {
		return err
	}
	// The layout comes first: the other seats must not start beside the new cluster.
	for seat := range slices.Backward(slices.Clone(set.Seats)) {
		if seat != best {
			set.Drop(seat)
		}
	}
	set.Clustered = false
	err = set.Save(cmd.Context())[set.Ordinal(set.Seats[0].Disk)]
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

// bestSeat returns the seat with the longest log. It refuses if enough seats are left for a majority.
func bestSeat(set *diskset.Set) (best int, err error) {
	var longest uint64
	var failures []error
	usable := 0
	for i, seat := range set.Seats {
		dir := set.SeatDir(seat)
		if dir == "" {
			continue
		}
		length, err := logLength(dir)
		if err != nil {
			failures = append(failures, err)
		} else if usable++; usable == 1 || length > longest {
			best, longest = i, length
		}
	}
	switch {
	case usable == 0:
		return 0, errors.Join(append(failures, errors.New("no disk that can be read has the masters' state: mount the disks, use another machine, or restore a backup"))...)
	case usable > 1 && usable > len(set.Seats)/2:
		return 0, fmt.Errorf("%d of the %d disks with the metadata can be read, so no recovery is needed: start the server", usable, len(set.Seats))
	}
	return best, nil
}

// logLength returns the last entry of a seat's metadata. If a database keeps the metadata, it returns the master's last entry.
func logLength(dir string) (length uint64, err error) {
	records, err := master.Inspect(filepath.Join(dir, "master"))
	if storeDir := filepath.Join(dir, "filer"); err == nil && group.IsMember(storeDir) {
		enough := errors.New("nothing is to be changed")
		err = group.Recover(storeDir, cli.NewLogger(), func(found raftstore.Remains) error {
			records.LastIndex = found.LastIndex
			return enough
		})
		if errors.Is(err, enough) {
			err = nil
		}
	}
	return records.LastIndex, err
}
