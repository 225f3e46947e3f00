package cmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/diskset"
	"weed/internal/disk/ownership"
	"weed/internal/meta/group"
	"weed/internal/meta/kv/boltkv"
	"weed/master"
	"weed/raftstore"
)

func newRecover() *cobra.Command {
	var (
		dirs, disks, mdir, storeDir string
		yes                         bool
	)
	command := &cobra.Command{
		Use:   "recover [flags]",
		Short: "Create a new cluster from one surviving machine, after a majority of -peers is lost.",
		Long: "Create a new cluster from the master and the metadata of one stopped machine. Use it only when a majority of -peers is lost permanently. If " +
			"those machines can come back, start them instead. The command shows what the machine has, and then asks. The last changes before the loss may be " +
			"missing. Afterwards, start this machine with its old flags, and new machines in place of the lost ones. Machines that only have new addresses need " +
			"no recovery: start all of them with their new -ip and -peers.",
		Example: "weed recover -dir=/data\nweed recover -disks='/mnt/d{1...4}'",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			dir := append(cli.SplitList(dirs), ".")[0]
			if storeDir == "" && group.IsMember(dir) { // of weed filer or weed s3
				storeDir = dir
			}
			agree := func() error {
				if yes {
					return nil
				}
				return askYes(cmd.InOrStdin(), cmd.ErrOrStderr())
			}
			if disks != "" {
				return recoverDisks(cmd, disks, agree)
			}
			if disk := diskset.HasLayout(cli.SplitList(dirs)); disk != "" {
				return fmt.Errorf("-dir: %s is one disk of a store that was started with -disks: give -disks with all its disks", disk)
			}
			if storeDir != "" && !group.IsMember(storeDir) { // a typing error must not pass for metadata in a database
				return fmt.Errorf("-filer.dir: %s has no metadata of a server with -peers: name the directory that the server was started with", storeDir)
			}
			mdir, storeDir := cmp.Or(mdir, filepath.Join(dir, "master")), cmp.Or(storeDir, filepath.Join(dir, "filer"))
			err := ownership.Preserve(func() error { return recoverMachine(cmd.OutOrStdout(), mdir, storeDir, agree) },
				ownership.Tree{Dir: mdir}, ownership.Tree{Dir: storeDir})
			if errors.Is(err, raftstore.ErrInUse) || errors.Is(err, boltkv.ErrInUse) {
				return fmt.Errorf("a server runs on %s: stop it first, and continue only if its cluster has no leader", dir)
			}
			return err
		},
	}
	command.Flags().StringVar(&dirs, "dir", "./data", "The `directory` that the server was started with.")
	command.Flags().StringVar(&disks, "disks", "", "Instead of -dir: the `list` of disks that the server was started with. On a single machine, use it when two of "+
		"the three disks with the metadata are lost.")
	command.Flags().StringVar(&mdir, "master.mdir", "", "The master's `directory`, if the server was started with this flag.")
	command.Flags().StringVar(&storeDir, "filer.dir", "", "The `directory` of the metadata, if the server was started with this flag.")
	command.Flags().BoolVar(&yes, "yes", false, "Do not ask for confirmation.")
	return command
}

const recoveredAdvice = "Done. Start this machine with its old flags, and then new machines in place of the lost ones.\n" +
	"On an old machine that still has its disk, move only the master and filer directories away, and keep its volumes.\n" +
	"To read its blobs before those are up, run server.giveup in weed shell for each lost machine.\n"

// recoverMachine checks both directories before it changes one. It can be repeated if it ends between the two.
func recoverMachine(out io.Writer, mdir, storeDir string, agree func() error) error {
	records, err := master.Inspect(mdir)
	hasMaster := !errors.Is(err, raftstore.ErrNoState)
	switch {
	case err != nil && hasMaster:
		return err
	case group.IsMember(storeDir):
	case hasMaster && len(records.Members) > 1:
		return recoverMasterOnly(out, mdir, storeDir, &records, agree)
	default:
		return fmt.Errorf("-dir: %s has no metadata of a server with -peers: name the server's -dir, or use weed master.recover for a master alone", storeDir)
	}
	log := cli.NewLogger()
	err = group.Recover(storeDir, log, func(found raftstore.Remains) error {
		text := fmt.Sprintf("This is the machine %s, of %s.\n  metadata: last entry of its log  %d\n", found.ID, strings.Join(found.Members, " "), found.LastIndex)
		if hasMaster {
			text += fmt.Sprintf("  master: last entry of its log    %d\n  volumes on record                %d\n", records.LastIndex, records.Volumes)
		}
		_, err := io.WriteString(out, text+"If several machines are left, take the one with the highest last entry of the metadata, and only that one.\n"+
			"It becomes a cluster of its own. The other machines are refused until you move their master and filer directories away.\n"+
			"Keep all their other files: the volumes there may be the only copies of blobs.\n"+
			"If the machines only have new addresses, answer no, and start all of them with their new -ip and -peers. Nothing is lost then.\n")
		if err != nil {
			return err
		}
		return agree()
	})
	if err == nil && hasMaster {
		err = master.Recover(mdir, log, func(master.Survivor) error { return nil })
	}
	if err == nil {
		_, err = io.WriteString(out, recoveredAdvice)
	}
	return err
}

// recoverMasterOnly is for a machine whose metadata is in a database.
func recoverMasterOnly(out io.Writer, mdir, storeDir string, records *master.Survivor, agree func() error) error {
	_, err := fmt.Fprintf(out, "This is the machine %s, of %s.\n  master: last entry of its log    %d\n  volumes on record                %d\n"+
		"%s has no metadata, so only the master is recovered. That is right if the metadata is in a database.\n"+
		"If the server was started with -filer.dir, answer no, and give that flag here too.\n"+
		"If several machines are left, take the one with the highest last entry, and only that one.\n",
		records.ID, strings.Join(records.Members, " "), records.LastIndex, records.Volumes, storeDir)
	if err == nil {
		err = agree()
	}
	if err == nil {
		err = master.Recover(mdir, cli.NewLogger(), func(master.Survivor) error { return nil })
	}
	if err == nil {
		_, err = io.WriteString(out, recoveredAdvice)
	}
	return err
}
