package cmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"weed/client"
	"weed/client/filer"
	"weed/cmd/internal/cli"
	"weed/cmd/internal/local"
	"weed/cmd/internal/node"
	"weed/internal/security/secret"
	"weed/internal/text/suggest"
	"weed/internal/wire"
	"weed/shell"
)

// findPatience is how long the shell waits for one answer while it looks for a filer or a gateway.
const findPatience = 2 * time.Second

var errNoFront = errors.New("no S3 gateway or filer of this store can be reached: start weed server with -s3, or name one with -s3=host:port")

// shellServers finds the filer and the gateway of a shell. An address from a flag is taken as it is. Without the flag the masters
// are asked.
type shellServers struct {
	masters                  *client.Client
	known                    client.Config
	secret                   func() (*secret.Secret, error)
	filer, gateway           string // of the flags, or their defaults; "" for no default
	filerNamed, gatewayNamed bool
	local                    local.Store // zero unless the store was found on this machine

	found *filer.Client
}

// withShell calls do with the configuration of a shell for some masters.
func (s *shellServers) withShell(cmd *cobra.Command, masters string, login *loginFlags, do func(shell.Config) error) error {
	addresses, err := cli.ParseMasters(masters)
	if err != nil {
		return err
	}
	if s.known, err = login.config(addresses); err != nil {
		return err
	}
	s.known.IOTimeout, s.secret = node.OrderPatience, login.Find
	if s.masters, err = client.New(s.known); err != nil {
		return err
	}
	err = do(shell.Config{Client: s.masters, FindFiler: s.findFiler, FindGateway: s.findGateway, Out: cmd.OutOrStdout(), Err: cmd.ErrOrStderr(),
		Advice:  adviceStyle(cmd.Flags(), masters, &s.local),
		Nearest: suggest.Nearest, Trust: s.known.Trust, TLS: s.known.TLS, Secret: login.Find, Key: keyOfEnvironment})
	return errors.Join(err, s.close(), s.masters.Close())
}

// overview returns what the masters know, and nothing if they do not say.
func (s *shellServers) overview(ctx context.Context) *wire.Overview {
	ctx, cancel := context.WithTimeout(ctx, findPatience)
	defer cancel()
	o, _ := s.masters.Overview(ctx)
	return &o
}

// choose returns the first running server that takes a connection. If none does it returns the flag's default, which may be a
// forwarded port.
func choose(ctx context.Context, running []string, usual string) string {
	// They may have different stores, and the default says which one is meant. But what listens there may belong to another cluster.
	if len(running) > 1 && slices.ContainsFunc(running, func(address string) bool { return isHere(address, usual) }) {
		running = append([]string{usual}, running...)
	}
	for _, address := range running {
		if conn, err := (&net.Dialer{Timeout: findPatience}).DialContext(ctx, "tcp", address); err == nil {
			_ = conn.Close()
			return address
		}
	}
	return usual
}

// isHere reports whether an address is on this machine, with the port of usual.
func isHere(address, usual string) bool {
	host, port, _ := net.SplitHostPort(address)
	own, _ := net.InterfaceAddrs() // without them only the names count
	name, _ := os.Hostname()
	return strings.HasSuffix(usual, ":"+port) && (host == "localhost" || host == name ||
		slices.ContainsFunc(own, func(a net.Addr) bool { return strings.HasPrefix(a.String(), host+"/") }))
}

// findGateway is shell.Config.FindGateway.
func (s *shellServers) findGateway(ctx context.Context) string {
	if s.gatewayNamed {
		return s.gateway
	}
	return choose(ctx, s.overview(ctx).Running(wire.RoleGateway), s.gateway)
}

// findFiler is shell.Config.FindFiler. The shell keeps the first filer that it finds, so that all commands see one store.
func (s *shellServers) findFiler(ctx context.Context) (_ *filer.Client, err error) {
	if s.found != nil {
		return s.found, nil
	}
	address := s.filer
	if !s.filerNamed {
		o := s.overview(ctx)
		filers := o.Running(wire.RoleFiler)
		if len(filers) == 0 && (len(o.Running(wire.RoleGateway)) > 0 || s.filer == "" && s.gateway != "") {
			s.found, err = s.openGateway(ctx)
			return s.found, err
		}
		if len(filers) == 0 && s.gatewayNamed { // it may have started just now
			if s.found, err = s.openGateway(ctx); err == nil {
				return s.found, nil
			}
		}
		if address = choose(ctx, filers, s.filer); address == "" {
			return nil, errNoFront
		}
	}
	s.found, err = s.open(address, s.filerNamed)
	return s.found, err
}

// openGateway returns a client of the filer that a gateway serves on its own port.
func (s *shellServers) openGateway(ctx context.Context) (*filer.Client, error) {
	address := s.findGateway(ctx)
	if address == "" {
		return nil, errNoFront
	}
	f, err := s.open(hostPortOf(address), s.gatewayNamed)
	if err != nil {
		return nil, err
	}
	if err = f.CheckGateway(ctx); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// open returns a client of the filer at an address. named says that a person has chosen the address.
func (s *shellServers) open(address string, named bool) (*filer.Client, error) {
	return filer.New(filer.Config{Address: address, Trust: s.known.Trust, TLS: s.known.TLS,
		Login: func(ctx context.Context) (string, string, error) { return s.login(ctx, address, named) }})
}

// mayGetKey reports whether a server may be sent a key. In an open cluster anybody can claim to be a filer, and the key is sent as it is.
func mayGetKey(address string, named bool) bool {
	host, _, _ := net.SplitHostPort(address)
	return named || node.IsLoopback(host)
}

// login finds a key for the server at an address, which has asked for one.
func (s *shellServers) login(ctx context.Context, address string, named bool) (accessKey, secret string, err error) {
	if !mayGetKey(address, named) {
		return "", "", errors.New("the server at " + address + " asks for a key: if you trust it, name it with -filer=" + address)
	}
	accessKey, secret, err = shell.Login(s.masters, s.secret)(ctx)
	if err != nil { // the filer may know other keys than the masters
		if own, secret, bad := keyOfEnvironment(ctx); bad == nil {
			return own, secret, nil
		}
		err = fmt.Errorf("%w. %s and %s may also hold a key", err, node.KeyVariables[0][0], node.KeyVariables[0][1])
	}
	return accessKey, secret, err
}

func (s *shellServers) close() error {
	if s.found == nil {
		return nil
	}
	return s.found.Close()
}
