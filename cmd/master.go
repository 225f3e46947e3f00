package cmd

import (
	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/node"
)

func newMaster() *cobra.Command {
	return node.Master(Version(), &cobra.Command{
		Use:   "master [flags]",
		Short: "Run a master, which says where files go and where they are.",
		Long: "Run a master. It assigns file ids, makes volumes on the volume servers when they are needed, and tells " +
			"clients which server has which volume. SIGTERM drains it.",
		Example: "weed master -port=9333 -mdir=./m1 -defaultReplication=000",
		Args:    cli.NoArgs,
	})
}
