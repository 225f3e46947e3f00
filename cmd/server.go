package cmd

import (
	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/node"
)

func newServer() *cobra.Command {
	return node.Server(Version(), &cobra.Command{
		Use:   "server [flags]",
		Short: "Run a store: on one disk, on several disks, or as one machine of a cluster.",
		Long: "Run a whole store: a master and a volume server. -s3 adds an S3 gateway, and -filer adds a filer. With -disks, any one disk may " +
			"fail. With -peers, several machines form a cluster that survives the loss of one machine. The flags of each part begin with its name. SIGTERM finishes the running requests, and " +
			"stops the process. With directories as arguments, the command takes MinIO's flags and variables, and prints what they mean here.",
		Example: "weed server -dir=./data -volume.max=20\n" +
			"weed server -dir=./data -s3\n" +
			"weed server -dir=./data -s3 -ip=10.0.0.1 -closed\n" +
			"weed server -disks='/mnt/d{1...4}' -survive=1 -s3\n" +
			"weed server -dir=/data -ip=10.0.0.1 -peers=10.0.0.1,10.0.0.2,10.0.0.3 -survive=1 -secretFile=cluster.secret -s3 -filer\n" +
			"weed server /data --console-address=:9001",
		Args: cli.NoArgs,
	})
}
