package cmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/shell"
)

func newShell() *cobra.Command {
	var masters, filerAddress, gateway, script string
	var ofCluster loginFlags
	command := &cobra.Command{
		Use:   "shell [flags]",
		Short: "Run all administrative commands, interactively or from a script.",
		Long: "Inspect and manage a cluster. In a terminal the shell is interactive, with Tab completion and a history. Otherwise it reads one command per " +
			"line from stdin, and stops at the first failure. \"weed shell -c help\" lists the commands. Without a terminal, destructive commands need -yes.",
		Example: "weed shell -c \"volume.list -json\"",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return cli.UsageErrorf("unexpected argument %q; commands are given as one text: -c \"%s\"", args[0], args[0])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := cli.CheckHostPort("filer", filerAddress); err != nil {
				return err
			}
			servers := &shellServers{filer: filerAddress, gateway: gateway, filerNamed: cmd.Flags().Changed("filer"), gatewayNamed: cmd.Flags().Changed("s3"),
				mastersNamed: cmd.Flags().Changed("master")}
			if err := ofCluster.useSecretAtDefault(cmd); err != nil {
				return err
			}
			err := servers.withShell(cmd, masters, &ofCluster, func(cfg shell.Config) error {
				switch {
				case cmd.Flags().Changed("c"):
					return runScript(cmd.Context(), cfg, script)
				case shell.IsTerminal():
					return interact(cmd.Context(), cfg)
				}
				return shell.New(cfg).RunLines(cmd.Context(), cmd.InOrStdin())
			})
			if errors.Is(err, shell.ErrUsage) {
				return &cli.UsageError{Text: err.Error(), Help: "weed shell -c '" + shell.HelpFor(err) + "'"}
			}
			return err
		},
	}
	flags := command.Flags()
	cli.MastersFlag(flags, &masters, "")
	flags.StringVar(&filerAddress, "filer", "localhost:8888", "The `host:port` of the filer for the fs commands. Without this flag the shell asks the masters "+
		"for a filer, or else for an S3 gateway.")
	flags.StringVar(&gateway, "s3", "localhost:8333", "The `address` of the S3 gateway for the s3.bucket commands, as host:port or https://host:port. "+
		"Without this flag the shell asks the masters for one.")
	ofCluster.register(flags)
	flags.StringVar(&script, "c", "", "Run these `commands`, separated by semicolons, and exit.")
	return command
}

// runScript runs the commands of -c. Questions are asked where somebody sees them.
func runScript(ctx context.Context, cfg shell.Config, script string) error {
	if shell.IsTerminal() {
		cfg.Ask = func(question string) (answer string, err error) {
			terminal := shell.NewTerminal(nil)
			defer func() { err = errors.Join(err, terminal.Close()) }()
			return terminal.Line(question)
		}
	}
	return shell.New(cfg).Run(ctx, script)
}

// interact runs what is typed. Ctrl-C ends the command that runs, not the shell.
func interact(ctx context.Context, cfg shell.Config) (err error) {
	interrupts := make(chan os.Signal, 1)
	signal.Reset(os.Interrupt) // Execute would take it for an order to stop
	signal.Notify(interrupts, os.Interrupt)
	defer signal.Stop(interrupts)

	var sh *shell.Shell
	terminal := shell.NewTerminal(func(line string, pos int) (string, []string, string) {
		return sh.Complete(ctx, line, pos)
	})
	defer func() { err = errors.Join(err, terminal.Close()) }()
	cfg.Ask = terminal.Line
	sh = shell.New(cfg)

	save := openHistory(terminal, cfg.Err)
	defer save()
	fmt.Fprintln(cfg.Out, "\"help\" lists the commands, Tab completes them, \"exit\" or Ctrl-D leaves.")
	return sh.Interact(ctx, terminal, interrupts)
}

// openHistory calls back what was typed in earlier sessions, and returns what keeps it for later ones. Without
// a history the shell works all the same, so a complaint is all that a failure comes to.
func openHistory(terminal *shell.Terminal, complaints io.Writer) (save func()) {
	warn := func(err error) {
		if err != nil {
			fmt.Fprintln(complaints, "weed shell:", err)
		}
	}
	path, err := shell.HistoryFile()
	if err == nil {
		err = terminal.LoadHistory(path)
	}
	if err != nil {
		warn(err)
		return func() {}
	}
	return func() { warn(terminal.SaveHistory(path)) }
}
