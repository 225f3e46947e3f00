package identity

import (
	"context"
	"fmt"

	"weed/filer/store"
	"weed/internal/cluster/clusterid"
	"weed/internal/meta/kv/raw"
)

// Sender names the store that the metadata belongs to. While the pin is not set, each request reads it from the metadata first.
// So a server whose metadata was away at its start gets no file id from the masters of another store. pin may be nil.
func Sender(pin *clusterid.Pin, s store.Store) clusterid.Sender {
	return func(ctx context.Context) (clusterid.Line, error) {
		if line := pin.Line(); line != 0 || pin == nil {
			return line, nil
		}
		text, _, err := s.Setting(ctx, raw.SettingCluster)
		if err != nil {
			return 0, fmt.Errorf("read the store id from the metadata: %w", err)
		}
		return clusterid.LineOf(string(text)), nil
	}
}
