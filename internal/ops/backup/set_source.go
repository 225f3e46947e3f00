package backup

import (
	"context"
	"errors"
	"sync"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/erasure"
	"weed/internal/erasure/columnclient"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
)

// setSource reaches the sets of a cluster.
type setSource interface {
	// locate returns the set of a column, or nil for an ordinary volume. Errors: client.ErrNotFound.
	locate(ctx context.Context, id uint32) (*wire.SetLocation, error)
	// reader reaches the columnclient.Sources of a set.
	reader(ctx context.Context, set *wire.SetLocation) stripe.Reader
	// forgive has the servers asked again that did not respond.
	forgive()
}

// clusterSets is the setSource of a running cluster.
type clusterSets struct {
	client *client.Client
	silent sync.Map // addresses. A server that hangs would otherwise cost a timeout for each of its columns
}

func (c *clusterSets) forgive() { c.silent.Clear() }

func (c *clusterSets) locate(ctx context.Context, id uint32) (*wire.SetLocation, error) {
	return c.client.Columns().Relocate(ctx, blob.VolumeID(id))
}

func (c *clusterSets) reader(ctx context.Context, set *wire.SetLocation) stripe.Reader {
	reach := func(s wire.ColumnSource, request func(string) error) error {
		if !set.Columns[s.ID-set.First].Ordinary {
			return c.ask(s.Server, request)
		}
		copies, err := c.client.Lookup(ctx, s.ID)
		for _, at := range copies {
			if err = c.ask(at.URL, request); err == nil || errors.Is(err, stripe.ErrGone) {
				break
			}
		}
		return err
	}
	return &columnclient.Reader{Ctx: ctx, Client: c.client, Set: set.Set, Class: iosched.Repair, Reach: reach}
}

// ask makes a request, unless its server has lately let another request wait in vain.
func (c *clusterSets) ask(server string, request func(string) error) error {
	if _, silent := c.silent.Load(server); silent {
		return errors.New("its server does not respond")
	}
	began, err := time.Now(), request(server)
	if err != nil && !errors.Is(err, stripe.ErrGone) && !errors.Is(err, erasure.ErrDamaged) && time.Since(began) > time.Second {
		c.silent.Store(server, nil)
	}
	return err
}
