package cmd

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"weed/cmd/internal/child"
	"weed/cmd/internal/cli"
	"weed/cmd/internal/minioform"
	"weed/cmd/internal/settings"
)

// translateMinIO returns nil unless the arguments of a process are in MinIO's form.
func translateMinIO(root *cobra.Command, args []string, p settings.Process) (*minioform.Line, error) {
	server := cli.Subcommand(root, "server")
	return minioform.Translate(args, p, func(flag string) bool { return cli.TakesValue(server, flag) })
}

// normalise is cli.Normalise for the arguments of this process, which may be in MinIO's form, or begin with the title of a child.
func normalise(root *cobra.Command, args []string, notes io.Writer) (*cobra.Command, []string, error) {
	args, isChild := child.WithoutTitle(args)
	if isChild { // the parent has printed them
		notes = io.Discard
	}
	root.SetErr(notes)
	line, err := translateMinIO(root, args, settings.Process{Environment: os.Environ()})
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
	return cli.Normalise(root, args)
}
