// Package address tells which server people mean by a host:port. Servers are known by one address each, and people type
// others that lead to the same place: localhost:8080 for 127.0.0.1:8080, or the other way round.
// It also reads the public addresses of volume servers, and builds URLs from them.
package address

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

// lookupTime bounds how long names are looked up for one address.
const lookupTime = 2 * time.Second

// Lookup returns the IP addresses of a host, as net.Resolver.LookupHost does.
type Lookup func(ctx context.Context, host string) ([]string, error)

// Find returns which of the known addresses somebody means who types a host:port: that one, or else the first with the
// same port that shares an IP address with it. It is what was typed if that is none of them, and only then false.
func Find(ctx context.Context, lookup Lookup, typed string, known []string) (found string, ok bool) {
	if slices.Contains(known, typed) {
		return typed, true
	}
	host, port, err := net.SplitHostPort(typed)
	if err != nil {
		return typed, false
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	meant := sync.OnceValue(func() []netip.Addr { return addressesOf(ctx, lookup, host) }) // only if a port fits
	for _, k := range known {
		knownHost, knownPort, err := net.SplitHostPort(k)
		if err != nil || knownPort != port {
			continue
		}
		if strings.EqualFold(knownHost, host) || slices.ContainsFunc(addressesOf(ctx, lookup, knownHost), func(ip netip.Addr) bool {
			return slices.Contains(meant(), ip)
		}) {
			return k, true
		}
	}
	return typed, false
}

// addressesOf returns the IP addresses of a host, none if nobody knows it.
func addressesOf(ctx context.Context, lookup Lookup, host string) []netip.Addr {
	texts := []string{host}
	if _, err := netip.ParseAddr(host); err != nil {
		texts, _ = lookup(ctx, host) // a name that is unknown is no server's
	}
	var ips []netip.Addr
	for _, text := range texts {
		if ip, err := netip.ParseAddr(text); err == nil {
			ips = append(ips, ip.Unmap())
		}
	}
	return ips
}

// Replaces reports whether a cluster with these members has the place of a former cluster of some size, whose own addresses no longer count.
// The caller has reached the cluster at one configured address. All other configured addresses must lead to members too, or else the
// former cluster may still run there.
func Replaces(ctx context.Context, lookup Lookup, members []string, formerSize int, otherAddresses []string) bool {
	return len(members) >= formerSize && !slices.ContainsFunc(otherAddresses, func(configured string) bool {
		_, isMember := Find(ctx, lookup, configured, members)
		return !isMember
	})
}
