package cmd

import (
	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/node"
)

func newFiler() *cobra.Command {
	return node.Filer(Version(), &cobra.Command{
		Use:   "filer [flags]",
		Short: "Run a filer, which serves files and directories.",
		Long: "Run a filer. It serves directories and files of any size over HTTP, and stores the content as chunks on volume servers. The metadata is stored " +
			"in -dir, in PostgreSQL, in Redis or in Cassandra. Several filers can share a database. SIGTERM finishes the running requests, and stops it.",
		Example: "weed filer -port=8888 -dir=./f1 -master=localhost:9333\n" +
			"weed filer -port=8889 -redis.server=localhost:6379 -master=localhost:9333\n" +
			"weed filer -port=8889 -cassandra.server=10.0.0.1,10.0.0.2 -cassandra.createSchema",
		Args: cli.NoArgs,
	})
}
