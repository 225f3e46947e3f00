package cmd

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/node"
	"weed/internal/security/secret"
	"weed/internal/text/termtext"
)

func newSecret() *cobra.Command {
	var file string
	command := &cobra.Command{
		Use:   "secret [flags]",
		Short: "Create the secret of a cluster.",
		Long: "Create the secret of a cluster. Give the same file to all its servers and tools, with -secretFile or in the environment variable " +
			node.SecretFileVariable + ". Then only they can write and administer. \"weed server\" creates its own secret for the S3 keys.",
		Example: "weed secret -o=cluster.secret",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s := secret.New()
			if file == "" {
				keepPrivate(cmd.OutOrStdout())
				_, err := fmt.Fprintln(cmd.OutOrStdout(), s.Text())
				return err
			}
			if err := secret.Write(file, s); errors.Is(err, fs.ErrExist) {
				return fmt.Errorf("%s already exists, and may be in use: give another name to -o, or remove it", file)
			} else if err != nil {
				return err
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s holds a new secret. Only this user can read it.\n", file)
			return err
		},
	}
	command.Flags().StringVar(&file, "o", "", "Write it to a new `file` that only this user can read, instead of printing it.")
	return command
}

// keepPrivate gives a file that the shell has made for the output the mode that servers ask for.
func keepPrivate(out io.Writer) {
	if file, ok := termtext.Raw(out).(*os.File); ok {
		if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
			_ = file.Chmod(0o600) // if that fails, the first server says what to do
		}
	}
}
