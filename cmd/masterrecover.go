package cmd

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/internal/disk/ownership"
	"weed/internal/meta/group"
	"weed/master"
	"weed/raftstore"
	"weed/shell"
)

func newMasterRecover() *cobra.Command {
	var (
		mdir string
		yes  bool
	)
	command := &cobra.Command{
		Use:   "master.recover [flags]",
		Short: "Create a new cluster from one surviving master, after a majority is lost.",
		Long: "Create a new cluster from the directory of one stopped master. Use it only when a majority of the masters is lost permanently. If they can " +
			"come back, start them instead. The command shows what the directory has, so that you can choose the most recent master, and then asks. The other " +
			"masters of the old cluster are refused until their directories are empty. Volume servers join the new cluster. No file id is assigned twice, and " +
			"no volume is changed. Afterwards, start this master with its old flags, and then add new masters. For a machine that runs weed server with -peers, " +
			"use weed recover instead.",
		Example: "weed master.recover -mdir=./data/master",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if dir := filepath.Dir(filepath.Clean(mdir)); group.IsMember(filepath.Join(dir, "filer")) {
				return fmt.Errorf("this machine keeps metadata, too, and both are recovered together: weed recover -dir=%s", cli.ForShell(dir))
			}
			var address string
			confirm := func(s master.Survivor) error {
				address = s.ID
				if err := printSurvivor(cmd.OutOrStdout(), mdir, &s); err != nil || yes {
					return err
				}
				return askYes(cmd.InOrStdin(), cmd.ErrOrStderr())
			}
			err := ownership.Preserve(func() error { return master.Recover(mdir, cli.NewLogger(), confirm) }, ownership.Tree{Dir: mdir})
			switch {
			case errors.Is(err, raftstore.ErrInUse):
				return fmt.Errorf("a master runs on %s: stop it first, and continue only if it has no leader", mdir)
			case errors.Is(err, raftstore.ErrNoState):
				return fmt.Errorf("-mdir: %s has no data of a master: name the directory that the master was started with", mdir)
			case err != nil:
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "Done. Start %s again now. To have three masters, start two more with empty directories and "+
				"-peers=%s.\n", address, address)
			return err
		},
	}
	command.Flags().StringVar(&mdir, "mdir", "./data/master", "The master's data `directory`.")
	command.Flags().BoolVar(&yes, "yes", false, "Do not ask for confirmation.")
	return command
}

// printSurvivor says what a directory has and what will become of it.
func printSurvivor(w io.Writer, mdir string, s *master.Survivor) error {
	var others []string
	for _, id := range s.Members {
		if id != s.ID {
			others = append(others, id)
		}
	}
	_, err := fmt.Fprintf(w, "%s belongs to the master %s.\n", mdir, s.ID)
	for _, row := range [][2]any{
		{"last entry of its log", s.LastIndex}, {"volumes", s.Volumes}, {"highest volume id", s.LastVolumeID},
		{"highest key leased", uint64(s.LastKey)}, {"volume servers", s.Servers},
		{"other masters", strings.Join(others, " ")},
	} {
		if err == nil {
			_, err = fmt.Fprintf(w, "  %-22s %v\n", row[0], row[1])
		}
	}
	if err == nil {
		_, err = fmt.Fprint(w, "If another master is left, too, take the one whose log has the higher last entry, and only one.\n"+
			"This master becomes a cluster of its own. The other masters are given up, and refused until their directories are empty.\n")
	}
	return err
}

// askYes returns nil if somebody types yes.
func askYes(from io.Reader, to io.Writer) error {
	if !shell.IsTerminal() {
		return errors.New("not done: there is no terminal for the question; add -yes to do it")
	}
	fmt.Fprint(to, "Type yes to continue: ")
	answer, err := bufio.NewReader(from).ReadString('\n')
	if strings.TrimSpace(answer) != "yes" {
		return errors.Join(errors.New("not done"), ignoreEOF(err))
	}
	return nil
}

func ignoreEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
