package cmd

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"weed/internal/group"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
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
		Short: "Make a new cluster of one master that is left, when a majority of the masters is lost for good.",
		Long: "Make a new cluster of one master, which must not run, of its directory. This is for when so many masters are lost " +
			"for good that the others have no leader any more: as long as they may come back, start them instead. It says first what " +
			"the directory has, so that the one that knows most can be chosen, and asks. The old cluster is given up: other " +
			"masters of it are refused until their directories are empty, and volume servers go over to the new one. No file id " +
			"is given twice, and no volume is changed. Start the master afterwards with its old flags, then new ones beside it. " +
			"For a machine that runs weed server with -peers, use weed recover instead.",
		Example: "weed master.recover -mdir=./data/master",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if dir := filepath.Dir(filepath.Clean(mdir)); group.IsMember(filepath.Join(dir, "filer")) {
				return fmt.Errorf("this machine keeps metadata, too, and both are recovered together: weed recover -dir=%s", cli.ForShell(dir))
			}
			var address string
			err := master.Recover(mdir, cli.NewLogger(), func(s master.Survivor) error {
				address = s.ID
				if err := printSurvivor(cmd.OutOrStdout(), mdir, &s); err != nil || yes {
					return err
				}
				return askYes(cmd.InOrStdin(), cmd.ErrOrStderr())
			})
			switch {
			case errors.Is(err, raftstore.ErrInUse):
				return fmt.Errorf("a master runs on %s: stop it first, and only go on if it has no leader", mdir)
			case errors.Is(err, raftstore.ErrNoState):
				return fmt.Errorf("-mdir: %s has nothing of a master: name the directory that the master was started with", mdir)
			case err != nil:
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "Done. Start %s again now. To have three masters, start two more with empty directories and "+
				"-peers=%s.\n", address, address)
			return err
		},
	}
	command.Flags().StringVar(&mdir, "mdir", "./data/master", "The `directory` of the master's own data.")
	command.Flags().BoolVar(&yes, "yes", false, "Do it without asking.")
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
	_, err := fmt.Fprintf(w, "%s is of the master %s.\n", mdir, s.ID)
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
		return errors.New("not done: there is nobody to ask; add -yes to do it")
	}
	fmt.Fprint(to, "Type yes to go on: ")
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
