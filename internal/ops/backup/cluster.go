// Package backup copies a whole running cluster into a target, and restores it from there. docs/design/backup.md says why a point is one moment.
// Package repo has the format.
package backup

import (
	"cmp"
	"context"
	"errors"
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

// report tells the masters how the last backup has ended.
func (c *Cluster) report(ctx context.Context, status wire.BackupStatus) {
	_ = tellMasters(context.WithoutCancel(ctx), c.Client, wire.PathBackupStatus, status) // status warns when the reports stay away
}

// tellMasters posts a message to every master, and returns the leader's error.
func tellMasters[M wire.BackupStatus | wire.RestoreMark](ctx context.Context, c *client.Client, path string, message M) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	masters, err := c.ClusterStatus(ctx)
	err = cmp.Or(err, errors.New("the masters have no leader"))
	var all sync.WaitGroup
	for _, m := range masters.Members {
		all.Go(func() {
			if failure := c.PostJSON(ctx, m.Address, path, &message, nil); m.Address == masters.Leader {
				err = failure
			}
		})
	}
	all.Wait()
	return err
}
