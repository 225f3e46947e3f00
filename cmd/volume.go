package cmd

import (
	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/node"
)

func newVolume() *cobra.Command {
	return node.Volume(Version(), &cobra.Command{
		Use:   "volume [flags]",
		Short: "Run a volume server, which stores blobs.",
		Long: "Run a volume server. It stores blobs in volumes of up to 32 GB in the directories of -dir. It reports its volumes to the masters, and serves " +
			"blobs over HTTP. SIGTERM finishes the running requests, and stops it.",
		Example: "weed volume -port=8080 -dir=./v1,./v2 -max=7,3 -master=localhost:9333 -dataCenter=dc1 -rack=r1",
		Args:    cli.NoArgs,
	})
}
