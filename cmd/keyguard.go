package cmd

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"weed/client"
	"weed/cmd/internal/local"
	"weed/cmd/internal/node"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/task/pause"
	"weed/internal/wire"
	"weed/shell"
)

// A keyGuard decides which key a filer or a gateway may get. Outside S3 a key is sent as it is. In an open store anybody can tell the
// masters that an address is a filer, and any user of this machine can listen on loopback or on a default port.
type keyGuard struct {
	masters *client.Client
	known   client.Config
	secret  func() (*secret.Secret, error)
}

// A standing says which keys a server may get.
type standing int

const (
	stranger standing = iota // none
	vouched                  // only the key in WEED_ACCESS_KEY, which the user has set for weed
	trusted                  // also the keys that the secret opens, and the variables of AWS and MinIO
)

// standingOf judges the server at an address. named says that the user has chosen the address.
func (g *keyGuard) standingOf(ctx context.Context, address string, named bool) standing {
	switch {
	case named, g.known.Trust.Closed(), g.isInLocalRecord(ctx, address): // a closed Trust connects only to holders of the secret
		return trusted
	case g.known.TLS != nil && g.known.Trust == nil, g.isInClosedStore(ctx, address):
		return vouched
	}
	return stranger
}

// isInLocalRecord reports whether a master runs on this machine, and has the address in its record. Only its user can write the record.
func (g *keyGuard) isInLocalRecord(ctx context.Context, address string) bool {
	return slices.ContainsFunc(g.known.Masters, func(master string) bool {
		if port, isLocal := strings.CutPrefix(master, "localhost:"); isLocal {
			master = "127.0.0.1:" + port
		}
		s, found := local.At(ctx, master)
		return found && (address == s.Filer || address == s.Gateway)
	})
}

func (g *keyGuard) isInClosedStore(ctx context.Context, address string) bool {
	if !g.masters.ClusterIsClosed(ctx) {
		return false
	}
	o, err := g.masters.Overview(ctx)
	return err == nil && slices.ContainsFunc(o.Servers, func(s wire.ServerOverview) bool { return s.Address == address })
}

// proofOf returns nil unless the server proves the tool's secret. The Trust that it returns asks for the proof on each connection,
// because another program may take over the port.
func (g *keyGuard) proofOf(ctx context.Context, address string) *trust.Trust {
	if g.known.Trust == nil {
		return nil
	}
	strict := trust.New(g.known.Trust.Secret(), trust.Required)
	conn, err := strict.Dial(ctx, &net.Dialer{Timeout: pause.Limit}, address, trust.HTTP)
	if err != nil {
		return nil
	}
	_ = conn.Close()
	return strict
}

// keyFor finds a key for a server that has asked for one. Its errors are client.ErrForbidden.
func (g *keyGuard) keyFor(ctx context.Context, address string, its standing) (accessKey, secretKey string, err error) {
	switch {
	case its >= vouched && g.known.AccessKey != "":
		return g.known.AccessKey, g.known.SecretKey, nil
	case its != trusted:
		return "", "", notTrusted(address)
	}
	if accessKey, secretKey, err = shell.Login(g.masters, g.secret)(ctx); err == nil {
		return accessKey, secretKey, nil
	}
	if own, ownSecret, missing := keyOfEnvironment(ctx); missing == nil { // the filer may know other keys than the masters
		return own, ownSecret, nil
	}
	return "", "", noKeyError{fmt.Errorf("%w. %s and %s may also hold a key", err, node.KeyVariables[0][0], node.KeyVariables[0][1])}
}

func notTrusted(address string) error {
	return noKeyError{fmt.Errorf("the server at %[1]s gets no key, because it has not proved that it belongs to this store: "+
		"name your own server with -filer. Use -filer=%[1]s only if you know that this server is yours", address)}
}

// A noKeyError says why a server gets no key.
type noKeyError struct{ error }

func (e noKeyError) Unwrap() []error { return []error{e.error, client.ErrForbidden} }
