package console

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"weed/client/filer"
	"weed/internal/http/httpx"
	"weed/internal/wire"
)

// running returns the addresses of the servers of a role that are up.
func (c *Console) running(ctx context.Context, role string) []string {
	o, _ := c.overview.get(ctx) // without a leader none is known
	return o.Running(role)
}

// filers returns the addresses at which files are served. Where no filer has a port, gateways serve their own.
func (c *Console) filers(ctx context.Context) (addresses []string, areGateways bool) {
	if addresses = c.running(ctx, wire.RoleFiler); len(addresses) > 0 {
		return addresses, false
	}
	return c.running(ctx, wire.RoleGateway), true
}

// firstFiler returns the server whose buckets are counted, or "".
func (c *Console) firstFiler(ctx context.Context) string {
	all, _ := c.filers(ctx)
	return cmp.Or(all...)
}

var errNoFiler = &refusal{fasthttp.StatusServiceUnavailable,
	`No filer or S3 gateway is running. Start "weed filer" or "weed s3", or give "weed server" the flag -filer or -s3.`}

// openFiler returns the filer that the request names, or the first.
func (v *visit) openFiler() (*filer.Client, error) {
	all, _ := v.filers(v.asking)
	i := slices.IndexFunc(all, func(address string) bool { return v.param("filer") == "" || v.param("filer") == address })
	if i < 0 { // only a server that the masters know is asked
		return nil, errNoFiler
	}
	v.filer = all[i]
	return v.connect(v.asking, v.filer)
}

// connect returns a client of one of the filers.
func (c *Console) connect(ctx context.Context, address string) (*filer.Client, error) {
	cfg := filer.Config{Address: address, Trust: c.cfg.Trust}
	if key := c.key.Load(); key != nil && key.server == address {
		cfg.Login = func(context.Context) (string, string, error) { return key.accessKey, key.secret, nil }
	}
	f, err := filer.New(cfg)
	if _, areGateways := c.filers(ctx); err != nil || !areGateways {
		return f, err
	}
	if err = f.CheckGateway(ctx); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// A serverKey opens the buckets of a server that shares no secret with this master. In an open cluster anybody can claim to be a
// filer, so the key is sent only to the server for which an administrator has typed it.
type serverKey struct{ server, accessKey, secret string }

// takeKey keeps a key until the master ends, or gets another one.
func (v *visit) takeKey() error {
	form := v.form()
	field := func(name string) string { return strings.TrimSpace(string(form.Peek(name))) }
	key := &serverKey{field("server"), field("key"), field("secret")}
	v.key.Store(key)
	httpx.Concerns(v.http, "a key for "+key.server)
	return v.redirect(v.back())
}
