package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/spf13/pflag"

	"weed/client"
	"weed/cmd/internal/child"
	"weed/cmd/internal/cli"
	"weed/internal/cluster/failures"
	"weed/internal/http/httpx"
	"weed/internal/ops/seaweed"
	"weed/internal/security/audit"
	"weed/internal/security/auth"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/wire"
	"weed/s3/keyring"
)

// guardFlags protect a server, together with its secret and its white list.
type guardFlags struct {
	tls       serverFiles
	auditLog  string
	accessLog string
	proxies   string
}

func (f *guardFlags) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.tls.cert, "tls.cert", "", "Serve clients only over TLS, with the certificate in this PEM `file`. The file is reloaded when it changes.")
	flags.StringVar(&f.tls.key, "tls.key", "", "The `file` with the key of -tls.cert.")
	flags.StringVar(&f.tls.clientCA, "tls.clientCA", "", "A PEM `file` with the authorities that sign client certificates. A client with a certificate gets "+
		"tokens for blobs, and the rights of the user that its common name names.")
	flags.BoolVar(&f.tls.requireClient, "tls.requireClient", false, "Refuse clients without a certificate of -tls.clientCA. A cluster without a secret always does.")
	flags.StringVar(&f.auditLog, "auditLog", "", "Append a line of JSON to this `file` for each request that changes something, with its user and address.")
	flags.StringVar(&f.accessLog, "accessLog", "", "Append a line of JSON to this `file` for each request on each port; - is stdout. The lines have no "+
		"secrets, signatures or tokens.")
	flags.StringVar(&f.proxies, "trustedProxies", "", "A comma `list` of the IP addresses and ranges (10.0.0.0/8) of your proxies. Their X-Forwarded-For, "+
		"-Proto, -Host and -Prefix count for policies, signatures, links and the audit log, but never for -whiteList.")
}

// protection is what the servers of one process have in common. Each gets a Guard of its own from it.
type protection struct {
	guard    *httpx.Guard
	pins     pins
	flags    guardFlags
	exposure exposureFlags
	settings *seaweed.Security
	tls      map[string]*tls.Config // by role: master, volume, filer
	files    reloader
	closers  []func() error

	beyondLoopback bool
}

// protection reads the flags and SeaweedFS's settings, for servers of these roles. The result is never nil.
func (f *nodeFlags) protection(roles []string) (*protection, error) {
	p := &protection{guard: &httpx.Guard{}, flags: f.guard, settings: &seaweed.Security{}, tls: map[string]*tls.Config{},
		exposure: f.exposure, beyondLoopback: !IsLoopback(f.listensAt())}
	_, p.files.isChild = os.LookupEnv(child.Variable)
	settings, err := seaweed.ReadSecurity(seaweed.SecurityDirs(), os.Environ())
	if err != nil {
		return p, err
	}
	if p.settings = settings; settings.WhiteList != "" {
		f.whiteList += "," + settings.WhiteList
	}
	if f.wholeStore && settings.Closes == "" && !f.exposure.closed {
		f.listSelf()
	}
	listed, listErr := httpx.ParseGuard(f.whiteList)
	g := cmp.Or(listed, p.guard)
	p.guard = g
	g.Brake, g.Failures = auth.NewBrake(), new(failures.Tally)
	g.Certificates = &p.files.expiry
	g.ReadTokens = f.readTokens || settings.Keys.ReadBlobs != ""
	g.ListBinds = listed != nil && settings.WhiteList+settings.Closes != "" // SeaweedFS wants the address and the token
	var originsErr error
	g.Origins, originsErr = httpx.ParseOrigins(f.origins)
	var proxiesErr error
	if g.Proxies, proxiesErr = httpx.ParseNetworks(f.guard.proxies); proxiesErr != nil {
		proxiesErr = cli.BadValue("trustedProxies", proxiesErr)
	}
	g.Trust, err = f.secret.Trust()
	if err = errors.Join(listErr, originsErr, proxiesErr, err, f.exposure.check(&f.secret)); err == nil {
		err = p.readCertificates(roles)
	}
	if err == nil && (g.Trust != nil || !f.wholeStore) { // which has a secret of its own: see adopt
		err = p.check()
	}
	return p, err
}

func (p *protection) readCertificates(roles []string) (err error) {
	for _, role := range roles {
		files, name := p.clientFiles(), "-tls.cert"
		if theirs, ok := p.settings.HTTPS[role]; ok {
			name = "https." + role + " of SeaweedFS's settings"
			files.cert, files.key = cmp.Or(files.cert, theirs.Cert), cmp.Or(files.key, theirs.Key)
			files.clientCA, files.requireClient = cmp.Or(files.clientCA, theirs.CA), files.requireClient || theirs.CA != ""
		}
		if p.tls[role], err = p.files.tlsConfig(files); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// clientFiles returns those of the flags. In an open cluster a certificate that clients may leave out would protect nothing.
func (p *protection) clientFiles() serverFiles {
	files := p.flags.tls
	files.requireClient = files.requireClient || files.clientCA != "" && !p.guard.Closed()
	return files
}

// encrypts reports whether this process has a port that other servers need, and that takes no plain HTTP.
func (p *protection) encrypts() bool { return p.tls["master"] != nil || p.tls["volume"] != nil }

// check refuses protection that would not hold without a secret.
func (p *protection) check() error {
	const advice = `create one with "weed secret", and give it to all servers with -secretFile`
	switch g := p.guard; {
	case p.settings.Closes != "" && !g.Closed():
		return fmt.Errorf("%s protects a SeaweedFS cluster. weed needs a secret for that: %s, without -secretOptional", p.settings.Closes, advice)
	case p.exposure.closed && !g.Closed():
		return fmt.Errorf("-closed needs a secret, and this server can't read or create its own: %s", advice)
	case g.ReadTokens && g.Peers() == nil:
		return fmt.Errorf("-readTokens needs a secret: %s", advice)
	case p.encrypts() && g.Peers() == nil:
		return fmt.Errorf("servers with TLS need a secret to reach each other: %s", advice)
	}
	return nil
}

// adopt takes the secret that `weed server` keeps in its directory, unless one is given. own may be nil.
func (p *protection) adopt(own *secret.Secret) error {
	if p.guard.Trust == nil && own != nil {
		mode := trust.Recognised // tools may give it all the same
		if p.willBeClosed() {
			mode = trust.Required
		} else if p.encrypts() {
			mode = trust.Encrypting
		}
		p.guard.Trust = trust.New(own, mode)
	}
	return p.check()
}

// open makes what the guards need while servers run. The caller ends with close. own are identities besides those of the masters.
func (p *protection) open(masters []string, own *identityLoader, logger *slog.Logger) (err error) {
	g := p.guard
	if p.settings.File != "" {
		logger.Info("SeaweedFS's settings for security are used", "file", p.settings.File)
	}
	if p.flags.auditLog != "" {
		if g.Audit, err = audit.Open(p.flags.auditLog, logger); err != nil {
			return cli.BadValue("auditLog", err)
		}
		p.closers = append(p.closers, g.Audit.Close)
	}
	if p.flags.accessLog != "" {
		if g.AccessLog, err = audit.OpenAccess(p.flags.accessLog, logger); err != nil {
			return cli.BadValue("accessLog", err)
		}
		p.closers = append(p.closers, g.AccessLog.Close)
	}
	if !g.Closed() {
		return nil
	}
	g.Trust.Accept(p.settings.Keys)
	c, err := client.New(client.Config{Masters: masters, IOTimeout: masterPatience, RetryWait: -1, Trust: g.Trust, Store: p.pins.send})
	if err != nil {
		return err
	}
	p.closers = append(p.closers, c.Close)
	g.Users = keyring.NewOnDemand(keyring.Config{Records: keyring.Records{Masters: c}, Current: g.Trust.Secret, CurrentOwn: own.current, Logger: logger})
	return nil
}

// join is open for a server beside the masters. Without the secret it would be the open door of a closed cluster, so it asks them.
func (p *protection) join(ctx context.Context, masters []string, own *identityLoader, logger *slog.Logger) error {
	if err := p.check(); err != nil { // `weed server` has not found the directory with its secret
		return err
	}
	if p.guard.Trust == nil {
		c, err := client.New(client.Config{})
		if err != nil {
			return err
		}
		defer func() { _ = c.Close() }()
		ctx, cancel := context.WithTimeout(ctx, 300*time.Millisecond) // masters that hang must not hold up a start
		defer cancel()
		for _, master := range masters {
			kind := client.RefusalOf(c.GetJSON(ctx, master, wire.PathCommands, nil))
			if kind == wire.RefusedNoSecret || kind == wire.RefusedOnlyTLS { // a master with TLS always has a secret
				return fmt.Errorf("the master at %s has a secret, and this server would be open: give it the same -secretFile", master)
			}
		}
	}
	return p.open(masters, own, logger)
}

func (p *protection) close() (err error) {
	for _, end := range p.closers {
		err = errors.Join(err, end())
	}
	return err
}

// guardOf returns the Guard of a server, after open.
func (p *protection) guardOf(role string) *httpx.Guard {
	g := *p.guard
	g.TLS, g.Exposed, g.Pin = p.tls[role], p.isExposed(), p.pins.of(role)
	return &g
}
