package node

import (
	"log/slog"
	"os"
	"slices"

	"github.com/spf13/pflag"
)

// warnOfContainer reports a store that listens on a container's loopback by default. Its health check passes, but a published port
// leads to another address. Our images set the variable. A file such as /.dockerenv would also match a container in which somebody works.
func warnOfContainer(flags *pflag.FlagSet, logger *slog.Logger) {
	if os.Getenv("container") == "oci" && !slices.ContainsFunc([]string{"ip", "ip.bind", "s3.ip.bind"}, flags.Changed) {
		logger.Warn("this store listens only on the container's loopback, so published ports and other containers do not reach it",
			"remedy", "add -ip.bind=0.0.0.0 -readTokens. If loopback is what you want, add -ip.bind=127.0.0.1")
	}
}
