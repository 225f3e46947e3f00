package filer

import (
	"context"
	"errors"
	"slices"
	"time"

	"weed/client"
	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
)

// copyTimeout is longer than the masters list a server that has stopped reporting.
const copyTimeout = 8 * wire.StoreReportInterval

// isAlone reports whether the masters know no other server with this server's embedded store. It returns a *clusterid.CopyError if another
// server keeps reporting that store.
//
// Only one process can open an embedded store. So the other server is either this server before it moved, or it runs on the original of a
// copied directory. The copy would delete the original's chunks.
func (r *storeReporter) isAlone(ctx context.Context) (bool, error) {
	// The master of the same weed server makes this check for both.
	if !r.alone || r.report.Empty || r.pin.Beside != "" {
		return true, nil
	}
	known, err := r.masters.Stores(ctx)
	if err != nil { // masters that do not show the list to this server must not keep it from starting
		status, ok := errors.AsType[*client.StatusError](err)
		return errors.Is(err, client.ErrNoStores) || ok && status.Status < 500, nil
	}
	for _, s := range known.Stores {
		servers := slices.Concat(s.UsedBy, s.Awaited)
		other := slices.IndexFunc(servers, func(server string) bool { return server != r.Server })
		if s.ID != r.report.ID || other < 0 {
			continue
		}
		if r.sharedSince.IsZero() {
			r.sharedSince = time.Now()
		}
		if time.Since(r.sharedSince) > copyTimeout {
			return false, &clusterid.CopyError{Of: servers[other]}
		}
		return false, nil
	}
	return true, nil
}
