//go:build !linux

package freeport

import (
	"net"
	"net/netip"
)

func reserve(ip netip.Addr, wanted int) (port int, release func(), err error) {
	ln, err := net.Listen("tcp", netip.AddrPortFrom(ip, uint16(wanted)).String())
	if err != nil {
		return 0, nil, err
	}
	return ln.Addr().(*net.TCPAddr).Port, func() {}, ln.Close()
}
