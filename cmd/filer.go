package cmd

import (
	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/node"
)

func newFiler() *cobra.Command {
	return node.Filer(Version(), &cobra.Command{
		Use:   "filer [flags]",
		Short: "Run a filer, which gives blobs paths in a tree of directories.",
		Long: "Run a filer. It keeps a tree of directories and files of any size, cut into chunks that are blobs on the " +
			"volume servers, and serves it over HTTP. The tree itself is kept in the directory of -dir, or in a Redis server or a " +
			"Cassandra cluster, which several filers may share. SIGTERM drains it.",
		Example: "weed filer -port=8888 -dir=./f1 -master=localhost:9333\n" +
			"weed filer -port=8889 -redis.server=localhost:6379 -master=localhost:9333\n" +
			"weed filer -port=8889 -cassandra.server=10.0.0.1,10.0.0.2 -cassandra.createSchema",
		Args: cli.NoArgs,
	})
}
