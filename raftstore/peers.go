package raftstore

import (
	"context"
	"net"
	"slices"
	"strings"
	"time"
)

const resolveTimeout = 2 * time.Second

// lookupFunc is net.Resolver.LookupHost.
type lookupFunc func(ctx context.Context, host string) ([]string, error)

// resolver compares places that may be spelled as names or as addresses.
type resolver struct{ lookup lookupFunc }

// same reports whether two host:port are the same place.
func (r resolver) same(ctx context.Context, a, b string) bool {
	if a == b {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	others := endpoint(ctx, b, r.lookup)
	return slices.ContainsFunc(endpoint(ctx, a, r.lookup), func(place string) bool { return slices.Contains(others, place) })
}

// sameList reports whether two lists name the same places.
func (r resolver) sameList(ctx context.Context, a, b []string) bool {
	return len(a) == len(b) && (slices.Equal(a, b) || !slices.ContainsFunc(a, func(one string) bool {
		return !slices.ContainsFunc(b, func(other string) bool { return r.same(ctx, one, other) })
	}))
}

// memberList turns a peers flag into the ids of the cluster's members, sorted, this server's own among
// them. All servers must come to the same list from the same flag, so an entry that means this server
// becomes its id, and names become addresses when ids are addresses. A name that cannot be resolved
// stays as it is.
func memberList(ctx context.Context, id string, peers []string, lookup lookupFunc) []string {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	own := endpoint(ctx, id, lookup)
	ownHost, _, _ := net.SplitHostPort(id)
	numeric := net.ParseIP(ownHost) != nil
	list := []string{id}
	for _, peer := range peers {
		addresses := endpoint(ctx, peer, lookup)
		switch {
		case slices.ContainsFunc(addresses, func(a string) bool { return slices.Contains(own, a) }):
			continue
		case numeric:
			list = append(list, addresses[0])
		default:
			list = append(list, strings.ToLower(peer))
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// endpoint returns the numeric forms of host:port, IPv4 first, at least one entry.
func endpoint(ctx context.Context, address string, lookup lookupFunc) []string {
	host, port, _ := net.SplitHostPort(address)
	if ip := net.ParseIP(host); ip != nil {
		return []string{net.JoinHostPort(ip.String(), port)}
	}
	ips, err := lookup(ctx, host)
	if err != nil || len(ips) == 0 {
		return []string{strings.ToLower(address)}
	}
	slices.SortFunc(ips, func(a, b string) int {
		if v6a, v6b := strings.Contains(a, ":"), strings.Contains(b, ":"); v6a != v6b {
			if v6a {
				return 1
			}
			return -1
		}
		return strings.Compare(a, b)
	})
	for i, ip := range ips {
		ips[i] = net.JoinHostPort(ip, port)
	}
	return ips
}

// IsListed reports whether a list of peers names a server, under any name of the same place.
func IsListed(ctx context.Context, id string, peers []string) bool {
	r := resolver{net.DefaultResolver.LookupHost}
	return slices.ContainsFunc(peers, func(peer string) bool { return r.same(ctx, peer, id) })
}
