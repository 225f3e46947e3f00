package cmd

import (
	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/node"
)

func newS3() *cobra.Command {
	return node.Gateway(Version(), &cobra.Command{
		Use:   "s3 [flags]",
		Short: "Run a gateway for S3 clients on a filer's store.",
		Long: "Run a gateway for S3 clients on a filer's store. Several gateways and filers may keep it as a group (-peers), or share a Redis server. On one machine " +
			"`weed server -s3` is all that is needed. SIGTERM drains it.",
		Example: "weed s3 -redis.server=localhost:6379 -master=localhost:9333\n" +
			"weed s3 -dir=./s3 -cert=tls.crt -key=tls.key -domainName=s3.example.com",
		Args: cli.NoArgs,
	})
}
