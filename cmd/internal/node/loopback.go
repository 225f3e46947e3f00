package node

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
)

// lookupTime bounds the delay that the check of host names adds to a start.
const lookupTime = 2 * time.Second

// hostNames are the hosts in a server's flags. Debian's installer maps the machine's own name to 127.0.1.1 in /etc/hosts, so that name
// means loopback here, and a routable address on all other machines.
type hostNames struct {
	ip, bind string
	peers    []string
	masters  []string
}

func hostNamesOf(flags *pflag.FlagSet) hostNames {
	hosts := func(flag string) (hosts []string) {
		if f := flags.Lookup(flag); f != nil && f.Value.String() != "none" {
			for _, entry := range cli.SplitList(f.Value.String()) {
				if host, _, err := net.SplitHostPort(entry); err == nil {
					entry = host
				}
				hosts = append(hosts, cli.PlainHost(entry))
			}
		}
		return hosts
	}
	ip, _ := flags.GetString("ip") // every server has both
	bind, _ := flags.GetString("ip.bind")
	return hostNames{ip: cli.PlainHost(ip), bind: cli.PlainHost(bind), peers: hosts("peers"), masters: hosts("master")}
}

// resolveLoopback returns the hosts that mean loopback on this machine, each with that address. A host that does not resolve is left out.
func resolveLoopback(ctx context.Context, hosts []string, lookup func(context.Context, string) ([]string, error)) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	var mu sync.Mutex
	var lookups sync.WaitGroup
	loopback := map[string]string{}
	for _, host := range hosts {
		lookups.Go(func() {
			addresses, _ := lookup(ctx, host) // a name may appear later, and whoever connects reports that it is missing
			// A listener takes the first IPv4 address of a name.
			first := max(slices.IndexFunc(addresses, func(a string) bool { return !strings.Contains(a, ":") }), 0)
			if len(addresses) > 0 && IsLoopback(addresses[first]) {
				mu.Lock()
				defer mu.Unlock()
				loopback[host] = addresses[first]
			}
		})
	}
	lookups.Wait()
	return loopback
}

// warnOfLoopback warns of a name that resolves to loopback where that keeps the server out of its cluster.
func (h hostNames) warnOfLoopback(ctx context.Context, lookup func(context.Context, string) ([]string, error), logger *slog.Logger) {
	listen, others := cmp.Or(h.bind, h.ip), slices.Concat(h.peers, h.masters)
	if !isMachineName(listen) && !slices.ContainsFunc(h.peers, isMachineName) {
		return
	}
	loopback := resolveLoopback(ctx, append(others, listen, h.ip), lookup)
	if len(others) > 0 && !slices.ContainsFunc(others, func(host string) bool { return loopback[host] == "" }) {
		return // all servers are on this machine
	}
	if isMachineName(listen) && loopback[listen] != "" {
		logger.Warn("other machines can't reach this server, because its host name resolves to a loopback address here, usually through /etc/hosts: "+
			"give -ip.bind=0.0.0.0, or correct that line of /etc/hosts", "name", listen, "address", loopback[listen])
	}
	for _, peer := range h.peers {
		if isMachineName(peer) && loopback[peer] != "" && loopback[h.ip] == "" {
			logger.Warn("this server does not find itself in -peers, because a name there resolves to a loopback address here, usually through /etc/hosts: "+
				"give -ip="+peer+" -ip.bind=0.0.0.0, or correct that line of /etc/hosts", "name", peer, "address", loopback[peer])
		}
	}
}

// isMachineName reports whether a host is a name that other machines may know, unlike an IP address or a name that always means loopback.
func isMachineName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil && host != "localhost" && !strings.HasSuffix(host, ".localhost")
}
