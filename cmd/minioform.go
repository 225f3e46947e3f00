package cmd

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/cmd/internal/child"
	"weed/cmd/internal/cli"
	"weed/cmd/internal/minioform"
	"weed/cmd/internal/settings"
	"weed/internal/text/suggest"
)

// translateMinIO returns nil unless the arguments of a process are in MinIO's form.
func translateMinIO(root *cobra.Command, args []string, p settings.Process) (*minioform.Line, error) {
	return minioform.Translate(args, p, ownServer{root, p})
}

// ownServer implements minioform.Server for a process.
type ownServer struct {
	root    *cobra.Command
	process settings.Process
}

func (s ownServer) TakesValue(flag string) bool {
	return cli.TakesValue(cli.Subcommand(s.root, "server"), flag)
}

// Given ignores errors, because the start reads the same settings again, and then fails.
func (s ownServer) Given(args []string) map[string]string {
	given := map[string]string{}
	if command, _ := readServerLine(append([]string{"server"}, args...), s.process); command != nil {
		command.Flags().Visit(func(f *pflag.Flag) { given[f.Name] = f.Value.String() })
	}
	return given
}

func (s ownServer) CommandFor(word string) string {
	switch word {
	case "help":
		return "weed help server"
	case "start", "run":
		return "weed server -dir=./data -s3"
	case "stop", "restart":
		return "systemctl " + word + " weed"
	case "info", "list":
		return "weed status"
	}
	if cli.Subcommand(s.root, word) != nil {
		return "weed " + word
	}
	// Other commands are too near to good names of directories, such as backups.
	if !strings.ContainsAny(word, "./") && suggest.IsTypo(word, "status") {
		return "weed status"
	}
	return ""
}

// readServerLine returns a server's command with the flags that it has in a process, and changes nothing in this process.
// The command is nil if the arguments start no server.
func readServerLine(args []string, p settings.Process) (*cobra.Command, error) {
	root := newRoot()
	root.SetErr(io.Discard)
	command, args, err := cli.Normalise(root, args)
	if err != nil || !cli.IsServerCommand(command.Name()) {
		return nil, nil
	}
	flags := command.Flags()
	flags.ParseErrorsAllowlist.UnknownFlags = true // the flags of the log: to parse them would change this process
	if flags.Parse(args) != nil {
		return nil, nil
	}
	p.Foreign = true
	_, err = settings.Apply(command, p)
	return command, err
}

// normalise is cli.Normalise for the arguments of this process, which may be in MinIO's form, or begin with the title of a child.
func normalise(root *cobra.Command, args []string, notes io.Writer) (*cobra.Command, []string, error) {
	args, isChild := child.WithoutTitle(args)
	if isChild { // the parent has printed them
		notes = io.Discard
	}
	root.SetErr(notes)
	process := settings.Process{Environment: os.Environ()}
	line, err := translateMinIO(root, args, process)
	if err == nil && line != nil && line.Key[0] != "" {
		err = errors.Join(os.Setenv("MINIO_ROOT_USER", line.Key[0]), os.Setenv("MINIO_ROOT_PASSWORD", line.Key[1]))
	}
	if err != nil {
		return cli.Subcommand(root, "server"), nil, err
	}
	if line != nil {
		args = line.Args
		for _, note := range line.Notes {
			fmt.Fprintf(notes, "weed server: %s\n", note)
		}
	} else if slices.Equal(args, []string{"server"}) && os.Getenv("MINIO_VOLUMES") != "" { // this line has always meant ./data
		fmt.Fprintln(notes, "weed server: MINIO_VOLUMES is not used: give its directories as arguments, or add --address :9000")
	}
	if advice := minioform.UnusedBuckets(process); line == nil && advice != "" {
		// The start reports wrong settings.
		if command, _ := readServerLine(args, process); command != nil && command.Name() == "server" && !command.Flags().Changed("s3.buckets") {
			fmt.Fprintln(notes, "weed server:", advice)
		}
	}
	return cli.Normalise(root, args)
}
