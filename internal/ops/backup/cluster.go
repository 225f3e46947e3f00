// Package backup copies a whole running cluster into a target, and restores it from there. docs/design/backup.md says why a point is one moment.
// Package repo has the format.
package backup

import (
	"context"
	"sync"
	"time"

	"weed/client"
	"weed/internal/ops/remote"
	"weed/internal/wire"
)

// Cluster is a running cluster.
type Cluster struct{ *remote.Cluster }

// Connect makes no connection yet. The caller must call Close.
func Connect(cfg client.Config) (*Cluster, error) {
	c, err := remote.Connect(cfg)
	return &Cluster{c}, err
}

// report tells every master how the last backup has ended. A master that is away learns of the next one.
func (c *Cluster) report(ctx context.Context, status wire.BackupStatus) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*time.Second)
	defer cancel()
	masters, _ := c.Client.ClusterStatus(ctx)
	var all sync.WaitGroup
	for _, m := range masters.Members {
		all.Go(func() { _ = c.Client.PostJSON(ctx, m.Address, wire.PathBackupStatus, &status, nil) })
	}
	all.Wait()
}
