// Package freeport gives tests addresses for servers that they start, stop and start again, in this process or
// in others.
//
// It owns the promise that an address stays the test's own until the test ends, also while no server listens on
// it: neither an outgoing connection nor a listener on port 0, of whatever process, is given its port meanwhile.
// On systems other than Linux the address is merely one that was free.
//
//	addr := freeport.Addr(t) // "127.0.0.1:43210"
//	server := start(addr)
//	server.Kill()
//	server = start(addr) // finds its port again
package freeport

import (
	"errors"
	"math"
	"net"
	"net/netip"
	"strconv"
	"syscall"
	"testing"
)

// Addr returns a loopback address, host:port, that nobody listens on. Connections to it are refused until a
// server of the test listens.
func Addr(t testing.TB) string {
	t.Helper()
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(Port(t)))
}

// Addr6 is Addr on ::1.
func Addr6(t testing.TB) string {
	t.Helper()
	port, release, err := reserve(netip.IPv6Loopback(), 0)
	if errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT) {
		t.Fatalf("%v: \"sysctl net.ipv6.conf.lo.disable_ipv6=0\" gives loopback an IPv6 address", err)
	}
	return net.JoinHostPort("::1", strconv.Itoa(keep(t, port, release, err)))
}

// Port returns the port of an Addr.
func Port(t testing.TB) int {
	t.Helper()
	port, release, err := reserve(loopback, 0)
	return keep(t, port, release, err)
}

// Ports is Port for count ports in a row. It returns the first.
func Ports(t testing.TB, count int) int {
	t.Helper()
	first, release, err := ReserveRow(count)
	return keep(t, first, release, err)
}

// ReserveRow is Reserve for count ports in a row.
func ReserveRow(count int) (first int, release func(), err error) {
	var releases []func()
	release = func() {
		for _, release := range releases {
			release()
		}
		releases = nil
	}
	for len(releases) < count {
		wanted := 0
		if len(releases) > 0 {
			wanted = first + len(releases)
		}
		port, one, err := reserve(loopback, min(wanted, math.MaxUint16)) // beyond the last port, that one is in use
		if err != nil {
			if release(); wanted == 0 || !errors.Is(err, syscall.EADDRINUSE) {
				return 0, nil, err
			}
			continue
		}
		first, releases = port-len(releases), append(releases, one)
	}
	return first, release, nil
}

func keep(t testing.TB, port int, release func(), err error) int {
	t.Helper()
	if err != nil {
		t.Fatalf("reserve a port: %v", err)
	}
	t.Cleanup(release)
	return port
}

var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// Reserve is Port for who outlives a test: the port is kept until release is called.
func Reserve() (port int, release func(), err error) { return reserve(loopback, 0) }
