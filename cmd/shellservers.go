package cmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"weed/client"
	"weed/client/filer"
	"weed/cmd/internal/cli"
	"weed/cmd/internal/local"
	"weed/cmd/internal/node"
	"weed/internal/task/pause"
	"weed/internal/text/suggest"
	"weed/internal/wire"
	"weed/shell"
)

// findPatience is how long the shell waits for a connection to a filer or a gateway, before it tries the next.
const findPatience = 2 * time.Second

var errNoFront = errors.New("no S3 gateway or filer of this store can be reached: start weed server with -s3, or name one with -s3=host:port")

// shellServers finds the filer and the gateway of a shell. An address from a flag is taken as it is. Without the flag the masters
// are asked.
type shellServers struct {
	keyGuard
	filer, gateway           string // of the flags, or their defaults; "" for no default
	filerNamed, gatewayNamed bool
	mastersNamed             bool
	local                    local.Store // zero unless the store was found on this machine

	found         *filer.Client
	noMaster      atomic.Bool // none has responded to the last search
	isListRefused atomic.Bool // the key may not see the servers, so the defaults are all that the shell has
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
	if err != nil && s.noMaster.Load() {
		err = missedStoreError{err}
	}
	return errors.Join(err, s.close(), s.masters.Close())
}

// overview returns what the masters know, and nothing if they do not say.
func (s *shellServers) overview(ctx context.Context) *wire.Overview {
	ctx, cancel := context.WithTimeout(ctx, pause.Limit)
	defer cancel()
	o, err := s.masters.Overview(ctx)
	s.noMaster.Store(errors.As(err, new(*client.NoMasterError)))
	s.isListRefused.Store(errors.Is(err, client.ErrForbidden))
	return &o
}

// choose returns the first running server that takes a connection. If none does it returns the flag's default, which may be a
// forwarded port.
func choose(ctx context.Context, running []string, usual string) string {
	// They may have different stores, and the default says which one is meant. But what listens there may belong to another cluster.
	if slices.Contains(running, usual) {
		running = append([]string{usual}, running...)
	} else if i := slices.IndexFunc(running, func(address string) bool { return isHere(address, usual) }); i >= 0 {
		running = append([]string{running[i], usual}, running...)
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
	o := s.overview(ctx)
	if s.missesNamedMasters() {
		return ""
	}
	return s.chooseOf(ctx, o, wire.RoleGateway, s.gateway)
}

// chooseOf is choose for the servers of a role. With -master, the default address counts only if the store uses its port, or has the
// default address of the masters. Otherwise a command for a trial would reach the real store whenever the trial's server is not listed.
func (s *shellServers) chooseOf(ctx context.Context, o *wire.Overview, role, usual string) string {
	running := o.Running(role)
	_, port, _ := net.SplitHostPort(usual)
	isPlausible := slices.ContainsFunc(running, func(address string) bool { return strings.HasSuffix(address, ":"+port) }) ||
		slices.ContainsFunc(s.known.Masters, func(address string) bool { return isHere(address, cli.DefaultMaster) })
	if s.mastersNamed && !s.isListRefused.Load() && !isPlausible {
		usual = ""
	}
	return choose(ctx, running, usual)
}

// missesNamedMasters reports whether the user has chosen a store whose masters do not respond. Another store may run at the default addresses.
func (s *shellServers) missesNamedMasters() bool { return s.mastersNamed && s.noMaster.Load() }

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
		if s.missesNamedMasters() {
			return nil, errors.New("no master of -master responds, so the store's filer is not known: start the masters, or add -filer=host:port")
		}
		if address = s.chooseOf(ctx, o, wire.RoleFiler, s.filer); address == "" {
			return nil, s.explain(errNoFront)
		}
		// The store's own gateway is better than a filer that anybody may have announced.
		if s.filer == "" && s.gateway != "" && s.isInLocalRecord(ctx, s.gateway) && s.proofOf(ctx, address) == nil {
			if s.found, err = s.openGateway(ctx); err == nil {
				return s.found, nil
			}
		}
	}
	s.found, err = s.open(ctx, address, s.filerNamed)
	return s.found, err
}

// explain says why no filer was found, if the masters have refused to list the servers.
func (s *shellServers) explain(err error) error {
	if s.isListRefused.Load() && (errors.Is(err, errNoFront) || errors.Is(err, filer.ErrOnlyS3)) {
		return fmt.Errorf("only an administrator's key may look up the servers of the store. Without such a key, %w", err)
	}
	return err
}

// openGateway returns a client of the filer that a gateway serves on its own port.
func (s *shellServers) openGateway(ctx context.Context) (*filer.Client, error) {
	address := s.findGateway(ctx)
	if address == "" {
		return nil, s.explain(errNoFront)
	}
	f, err := s.open(ctx, hostPortOf(address), s.gatewayNamed)
	if err != nil {
		return nil, err
	}
	if err = f.CheckGateway(ctx); err != nil {
		return nil, errors.Join(s.explain(err), f.Close())
	}
	return f, nil
}

// open returns a client of the filer at an address. named says that a person has chosen the address.
func (s *shellServers) open(ctx context.Context, address string, named bool) (*filer.Client, error) {
	cfg := filer.Config{Address: address, Trust: s.known.Trust, TLS: s.known.TLS}
	judge := func(ctx context.Context) standing { return s.standingOf(ctx, address, named) }
	if !named && !cfg.Trust.Closed() {
		if strict := s.proofOf(ctx, address); strict != nil {
			cfg.Trust, judge = strict, func(context.Context) standing { return trusted }
		}
	}
	cfg.Login = func(ctx context.Context) (string, string, error) { return s.keyFor(ctx, address, judge(ctx)) }
	cfg.Vouch = func(ctx context.Context) error {
		if judge(ctx) == stranger {
			return notTrusted(address)
		}
		return nil
	}
	return filer.New(cfg)
}

func (s *shellServers) close() error {
	if s.found == nil {
		return nil
	}
	return s.found.Close()
}
