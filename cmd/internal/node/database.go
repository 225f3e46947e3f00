package node

import (
	"context"
	"log/slog"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"weed/filer/store"
)

// DatabaseFlags name an existing database for a tool, with the flags of weed server.
type DatabaseFlags struct{ stores storeFlags }

// Register adds the flags.
func (f *DatabaseFlags) Register(flags *pflag.FlagSet) {
	const prefix = "filer."
	ofServer := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.stores.register(ofServer, prefix, ".", "")
	unused := []string{"dir", acceptEmptyFlag, "inlineMB", "cassandra.createSchema", "cassandra.replication"}
	ofServer.VisitAll(func(flag *pflag.Flag) {
		if !slices.Contains(unused, strings.TrimPrefix(flag.Name, prefix)) {
			flags.AddFlag(flag)
		}
	})
}

// Open returns nil if the flags name no database.
func (f *DatabaseFlags) Open(ctx context.Context, log *slog.Logger) (store.Store, error) {
	if err := f.stores.check(); err != nil || !f.stores.isExternal() {
		return nil, err
	}
	s, _, err := f.stores.open(ctx, log)
	if err != nil {
		return nil, err
	}
	return s, nil
}
