package cmd

import (
	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/node"
)

func newServer() *cobra.Command {
	return node.Server(Version(), &cobra.Command{
		Use:   "server [flags]",
		Short: "Run a master, a volume server and, with -filer and -s3, a filer and an S3 gateway in one process.",
		Long: "Run a master, a volume server and, with -filer and -s3, a filer and an S3 gateway in one process: a whole store for one machine. " +
			"With -peers several machines form a cluster that survives the loss of one. " +
			"Flags of one of them begin with its name. SIGTERM drains all.",
		Example: "weed server -dir=./data -volume.max=20\n" +
			"weed server -dir=./data -s3\n" +
			"weed server -dir=/data -ip=10.0.0.1 -peers=10.0.0.1,10.0.0.2,10.0.0.3 -secretFile=cluster.secret -s3 -filer",
		Args: cli.NoArgs,
	})
}
