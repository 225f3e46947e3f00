package node

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/console"
	"weed/filer/store"
	"weed/internal/cluster/clusterid"
	"weed/internal/meta/unready"
	"weed/internal/wire"
	"weed/master"
	"weed/s3/keyring"
)

// withConsole gives a master its console while run runs. own are identities besides those of the masters.
func withConsole(ctx context.Context, m *master.Config, own *identityLoader, backsUp bool, logger *slog.Logger, run func() error) error {
	g := m.Guard
	cfg := console.Config{NoBackupTarget: !backsUp, Guard: g, Trust: toolTrust(g), Users: g.Users, Version: m.Version, Logger: logger}
	var err error
	if cfg.PasswordFile, err = filepath.Abs(filepath.Join(m.MetaDir, "console.password")); err != nil {
		return err
	}
	if cfg.Client, err = client.New(client.Config{Masters: []string{reachable(m.Bind)}, Trust: cfg.Trust, IOTimeout: OrderPatience, RetryWait: -1,
		Store: m.Guard.Store().Send}); err != nil {
		return err
	}
	if cfg.Users == nil && cfg.Trust != nil {
		cfg.Users = keyring.NewOnDemand(keyring.Config{Records: keyring.Records{Masters: cfg.Client}, Current: cfg.Trust.Secret, CurrentOwn: own.current, Logger: logger})
	}
	c := console.Start(ctx, cfg)
	m.Console = c.Serve
	err = run()
	c.Close()
	return errors.Join(err, cfg.Client.Close())
}

// announce has the masters know of a filer and a gateway until stop is called. One without an address does not run. toConsole
// leads their visitors to the console meanwhile.
func (n node) announce(ctx context.Context, masters []string, s store.Store, fronts ...wire.Front) (toConsole fasthttp.RequestHandler, stop func() error, err error) {
	c, err := client.New(client.Config{Masters: masters, Trust: n.guard.Peers(), Store: n.pins.front.Send})
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var all sync.WaitGroup
	whyUnready := func(ctx context.Context) string {
		// Status shows the other causes of a doubt anyway: masters without a leader, another store, and metadata that does not respond.
		why := unready.Why(ctx, s)
		if why == "" && n.pins.front.LacksKeys() {
			return clusterid.ErrLacksKeys.Error()
		}
		return why
	}
	for _, front := range fronts {
		if front.Address != "" {
			all.Go(func() { c.AnnounceReadiness(ctx, front, n.pulse, whyUnready) })
		}
	}
	secure := n.flags.tls.cert != "" || n.tls["filer"] != nil
	if toConsole = console.Redirect(ctx, c, secure); n.console != "" {
		toConsole = console.RedirectTo(n.console, secure)
	}
	return toConsole, func() error {
		cancel()
		all.Wait()
		return c.Close()
	}, nil
}

// OrderPatience is how long a master may work on one order: that many volumes may have to be made or deleted.
const OrderPatience = 10 * time.Minute
