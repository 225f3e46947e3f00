// Package cmd is the command line of weed: it turns flags into the Config of a server or a tool, calls New
// and Run, and reports how that went. It owns what belongs to the process as a whole: flags, glog, signals,
// profiles, the limit of open files, exit codes. It holds no logic of the store, and nothing imports it but
// main.
//
//	func main() { os.Exit(cmd.Execute(os.Args[1:], os.Stdout, os.Stderr)) }
//
// # Adding a command
//
// A command is one file with one function, listed in newRoot, which returns a *cobra.Command with Use,
// Short, Long, Example, flags and RunE. RunE reads the flags into a Config (package cli has the checks, each of
// which names the flag in its error), takes the context from cmd.Context() and returns an error; it neither
// prints that error nor exits. Servers get their flags and RunE from package node. A command that administers a
// running store belongs in package shell, and gets its name here from the table in package spelling.
//
// # Invariants
//
//   - Flags take one dash or two. What is not a flag of the command is refused with a suggestion, never
//     ignored (cli.Normalise rewrites the arguments before cobra sees them).
//   - Servers also take their flags from the environment and from a file (package settings). Tools never do.
//   - Exit codes: 0 done; 1 failed, with one line on stderr; 2 the command line is not one that the command
//     takes; 128+n ended by signal n. weed status has the codes of monitoring systems.
//   - The first SIGINT or SIGTERM cancels the context, which drains; the second exits at once.
//   - SIGHUP makes a server reload its files, and ends a tool.
//   - What a tool has to say goes to stdout. Logs and errors go to stderr.
package cmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/golang/glog"
	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/settings"
	"weed/internal/cluster/problems"
	"weed/internal/text/termtext"
)

const (
	exitOK      = 0
	exitFailure = 1
	exitUsage   = 2
)

// Execute runs the command line args (without the program's name) and returns the exit code. It returns when
// the command has ended, unless a second signal ends the process first.
func Execute(args []string, stdout, stderr io.Writer) int {
	ctx, stop := cli.SignalContext(context.Background())
	defer stop()
	defer glog.Flush()

	// Names come from users and from other servers. A command that writes content asks for termtext.Raw.
	stdout, stderr = termtext.NewWriter(stdout), termtext.NewWriter(stderr)
	typed := slices.Clone(args)
	root := newRoot()
	root.SetOut(stdout)
	root.SetErr(stderr)
	if len(args) > 0 && args[0] == cobra.ShellCompRequestCmd {
		return report(ctx, stderr, root, typed, complete(stdout, root, args[1:]))
	}
	var helpErr error // of -h, for which cobra knows no failure
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) { helpErr = cli.WriteHelp(cmd.OutOrStdout(), cmd, false) })
	var notes bytes.Buffer // about flags of SeaweedFS and MinIO; they wait until the format of the log is known
	command, args, err := normalise(root, args, &notes)
	root.SetErr(stderr)
	given := new(settings.Settings)
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) (err error) {
		if cli.IsServerCommand(cmd.Name()) {
			cli.Hangups() // SIGHUP must not kill a server that is still starting
			given, err = settings.Apply(cmd, settings.Process{Environment: os.Environ()})
		}
		for _, warning := range given.Warnings {
			fmt.Fprintf(&notes, "%s: %s\n", cmd.CommandPath(), warning)
		}
		writeNotes(stderr, &notes)
		if err != nil {
			given = new(settings.Settings) // these errors name their sources already
			return err
		}
		if err := cli.StartLogging(cmd.Root().PersistentFlags()); err != nil {
			return err
		}
		if err := cli.RefusePasswords(cmd.Flags()); err != nil || !trustsDefaultMaster(cmd) {
			return err
		}
		return checkDefaultMaster(cmd.Context())
	}
	if err == nil {
		root.SetArgs(args)
		command, err = root.ExecuteContextC(ctx)
		err = errors.Join(given.Explain(withLocalStores(ctx, command, typed, err)), helpErr)
	}
	writeNotes(stderr, &notes)
	return report(ctx, stderr, command, typed, err)
}

// writeNotes empties notes into stderr.
func writeNotes(stderr io.Writer, notes *bytes.Buffer) {
	for line := range strings.Lines(notes.String()) {
		writeLine(stderr, slog.LevelWarn, strings.TrimSuffix(line, "\n"))
	}
	notes.Reset()
}

// writeLine writes a message as it is, or through the log if all lines have to be JSON.
func writeLine(stderr io.Writer, level slog.Level, text string) {
	if cli.LogsJSON() {
		cli.NewLogger().Log(context.Background(), level, text)
	} else {
		fmt.Fprintln(stderr, cli.Priority(level)+text)
	}
}

func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:     "weed command [flags] [arguments]",
		Short:   "A store for S3 objects, files and blobs.",
		Long:    "A store for S3 objects, files and blobs, on one machine or many.",
		Example: "weed server -dir=./data -s3\nweed bucket create photos\nweed key create app -bucket=photos\nweed status",
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return cli.UsageErrorf("a command is needed: one of %s", strings.Join(cli.EverydayNames(), ", "))
		},
		SilenceErrors:     true,
		SilenceUsage:      true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
	}
	root.PersistentFlags().SortFlags = true
	cli.AddLogFlags(root.PersistentFlags())
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return cli.FlagError(err) })
	root.SetHelpCommand(cli.NewHelp())
	root.AddCommand(newMaster(), newMasterRecover(), newRecover(), newDetach(), newVolume(), newFiler(), newS3(), newServer(), newConfig(), newBenchmark(),
		newUpload(), newDownload(), newDelete(), newBackup(), newRestore(), newImport(), newCompact(), newExport(), newFix(), newShell(), newTrace(), newFilerCopy(), newFilerCheck(), newFilerMigrate(), newSecret(), newHealth(), newTakeover(), newVersion(), newCompletion())
	root.AddCommand(append(newNouns(), newStatus(), newCheck())...)
	root.InitDefaultHelpCmd()
	return root
}

// oneLine joins the lines of an error. The servers of one process may have found the same.
func oneLine(err error) string {
	var lines []string
	for line := range strings.SplitSeq(err.Error(), "\n") {
		if !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, "; ")
}

// report writes err, if there is one, as one line and chooses the exit code.
func report(ctx context.Context, stderr io.Writer, command *cobra.Command, args []string, err error) int {
	if err == nil {
		return exitOK
	}
	var signal *cli.SignalError
	// net/http returns the cause of a context in place of its error.
	if errors.As(err, &signal) || errors.Is(err, context.Canceled) && errors.As(context.Cause(ctx), &signal) {
		writeLine(stderr, slog.LevelError, command.CommandPath()+": "+signal.Error())
		return signal.ExitCode()
	}
	if !errors.As(err, new(problems.Verdict)) { // the command has shown its verdict
		writeLine(stderr, slog.LevelError, command.CommandPath()+": "+cli.HidePasswordsOf(args, oneLine(err)))
	}
	if own, ok := errors.AsType[*exitCode](err); ok {
		return own.code
	}
	var usage *cli.UsageError
	if !errors.As(err, &usage) {
		return exitFailure
	}
	help := "weed help"
	if command.HasParent() && command.Name() != "help" {
		help += strings.TrimPrefix(command.CommandPath(), "weed")
	}
	if usage.Help != "" {
		help = usage.Help
	}
	writeLine(stderr, slog.LevelInfo, fmt.Sprintf("%q shows the usage.", help))
	return exitUsage
}
