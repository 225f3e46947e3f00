package cmd

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/node"
	"weed/internal/wire"
)

func newHealth() *cobra.Command {
	var (
		caFile, certFile, keyFile string
		timeout                   time.Duration
		synced, syncedOnce        bool
	)
	command := &cobra.Command{
		Use:   "health [flags] [host:port|URL ...]",
		Short: "Check that servers are ready, as the health check of a container.",
		Long: "Check that servers are ready: print one line, and exit with 0 if all are, otherwise with 1. It asks /readyz, unless a URL " +
			"has another path. Without arguments it checks every port of the weed servers that run in this container or on this machine, " +
			"and does not verify their certificates. In a rolling restart, wait for weed health -synced before you stop the next machine.",
		Example: "weed health\n" +
			"weed health 10.0.0.1:9333 10.0.0.4:8080/healthz\n" +
			"weed health -synced 10.0.0.1:9333\n" +
			"weed health -tls.ca=ca.crt https://s3.example.com:8333",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if timeout <= 0 {
				return cli.BadValue("timeout", fmt.Errorf("%v is too short: give more than 0", timeout))
			}
			// A local server is reached by an address that its certificate does not name, and gets nothing confidential.
			config := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: len(args) == 0 && caFile == ""} //nolint:gosec // see above
			if caFile != "" {
				if config.RootCAs, err = cli.ReadAuthorities(caFile); err != nil {
					return cli.BadValue("tls.ca", err)
				}
			}
			if certFile+keyFile != "" {
				pair, err := cli.ReadKeyPair(certFile, keyFile)
				if err != nil {
					return cli.BadValue("tls.cert", err)
				}
				config.Certificates = []tls.Certificate{pair}
			}
			targets, err := healthTargets(args)
			if err == nil && (synced || syncedOnce) {
				targets, err = withSyncChecks(targets, len(args) > 0, !synced)
			}
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeoutCause(cmd.Context(), timeout, fmt.Errorf("no response within %v", timeout))
			defer cancel()
			var ready []string
			for _, target := range targets {
				if err := target.check(ctx, &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}); err != nil {
					return fmt.Errorf("%s is not ready: %w", target.name, err)
				}
				if !target.second {
					ready = append(ready, target.name)
				}
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), "ready:", strings.Join(ready, ", "))
			return err
		},
	}
	flags := command.Flags()
	flags.DurationVar(&timeout, "timeout", 4*time.Second, "The `time` within which all servers must respond.")
	flags.BoolVar(&synced, "synced", false, "Also check that the machine has caught up and votes if it is a peer, and that all volumes have their copies in "+
		"sync. Arguments must name masters.")
	flags.BoolVar(&syncedOnce, "syncedOnce", false, "Like -synced, for a readiness probe: only this machine's copies count, and the check keeps passing once it has "+
		"passed, or from 10 minutes after the start.")
	flags.StringVar(&caFile, "tls.ca", "", "Verify certificates with the authorities in this PEM `file` instead of the system's.")
	flags.StringVar(&certFile, "tls.cert", "", "Present the client certificate in this PEM `file`, for servers that require one.")
	flags.StringVar(&keyFile, "tls.key", "", "The `file` with the key of -tls.cert.")
	return command
}

// healthTarget is a page that responds with 200 while a server is ready.
type healthTarget struct {
	name   string
	url    url.URL // without a scheme the server chooses
	second bool    // another target has the same server
	// seats are the addresses that the masters behind the port of a machine with -disks may have. Its response says how many it has.
	seats []string
}

// healthTargets returns the servers that the arguments name, or else the local ones.
func healthTargets(args []string) (targets []healthTarget, err error) {
	if len(args) == 0 {
		return localServers("/proc")
	}
	for _, arg := range args {
		text := arg
		if !strings.Contains(arg, "://") {
			text = "//" + arg
		}
		u, err := url.Parse(text)
		if err != nil || u.Host == "" || u.Scheme == "" && u.Port() == "" || u.Scheme != "" && u.Scheme != "http" && u.Scheme != "https" {
			return nil, fmt.Errorf("%q is neither host:port nor a URL with http:// or https://", arg)
		}
		u.Path = cmp.Or(strings.TrimSuffix(u.Path, "/"), "/readyz")
		targets = append(targets, healthTarget{name: u.Host, url: *u})
	}
	return targets, nil
}

// withSyncChecks adds /cluster/synced of each master. named says that the user has named the targets, which then are masters.
func withSyncChecks(targets []healthTarget, named, once bool) ([]healthTarget, error) {
	all := slices.Clone(targets)
	for _, t := range targets {
		if named || strings.HasPrefix(t.name, "master ") {
			if t.second, t.url.Path = true, "/cluster/synced"; once {
				t.url.RawQuery, t.seats = "once=true", nil
			}
			all = append(all, t)
		}
	}
	if len(all) == len(targets) {
		return nil, errors.New("only a master knows what is in sync, and none runs here: name one, as in weed health -synced 10.0.0.1:9333")
	}
	return all, nil
}

func (t healthTarget) check(ctx context.Context, transport http.RoundTripper) error {
	u := t.url
	u.Scheme = cmp.Or(u.Scheme, "http")
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return err
	}
	response, err := transport.RoundTrip(request)
	if op := new(net.OpError); errors.As(err, &op) && op.Op == "dial" {
		return op.Err // the caller names the address
	} else if err != nil {
		return err
	}
	defer response.Body.Close()
	var body struct {
		Error string
		wire.Synced
	}
	_ = json.NewDecoder(io.LimitReader(response.Body, 4<<10)).Decode(&body) // without a reason the status says enough
	if response.StatusCode == http.StatusOK {
		return t.checkSeats(ctx, transport, body.Masters)
	}
	kind := wire.RefusalOf(wire.Refusal(response.Header.Get(wire.HeaderRefusal)), body.Error)
	if t.url.Scheme == "" && kind == wire.RefusedOnlyTLS {
		t.url.Scheme = "https"
		return t.check(ctx, transport)
	}
	return errors.New(strings.TrimSuffix(response.Status+": "+body.Error, ": "))
}

// checkSeats asks each of so many masters. The port leads to a master that works. Another may have just moved to a new disk, and the
// leader does not notice that at once.
func (t healthTarget) checkSeats(ctx context.Context, transport http.RoundTripper, masters int) error {
	if !t.second {
		return nil
	}
	for _, seat := range t.seats[:min(max(masters, node.LoneSeats), len(t.seats))] {
		if err := (healthTarget{url: url.URL{Host: seat, Path: t.url.Path}}).check(ctx, transport); err != nil {
			return fmt.Errorf("master at %s: %w", seat, err)
		}
	}
	return nil
}
