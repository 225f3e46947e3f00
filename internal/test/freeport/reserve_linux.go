package freeport

import (
	"errors"
	"fmt"
	"net/netip"

	"golang.org/x/sys/unix"
)

// reserve binds a socket that never listens. Linux gives a port that is bound to nobody who leaves the choice to
// it, but lets a socket with SO_REUSEADDR, which Go's listeners have, listen on it by name.
// With wanted 0 the system chooses the port.
func reserve(ip netip.Addr, wanted int) (port int, release func(), err error) {
	family, at := unix.AF_INET, unix.Sockaddr(nil)
	if ip.Is4() {
		at = &unix.SockaddrInet4{Addr: ip.As4(), Port: wanted}
	} else {
		family, at = unix.AF_INET6, &unix.SockaddrInet6{Addr: ip.As16(), Port: wanted}
	}
	fd, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, unix.Close(fd))
		}
	}()
	if err := unix.Bind(fd, at); err != nil {
		return 0, nil, err
	}
	// Only now, so that the call above fails for a port that another test has reserved.
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1); err != nil {
		return 0, nil, err
	}
	name, err := unix.Getsockname(fd)
	if err != nil {
		return 0, nil, err
	}
	switch bound := name.(type) {
	case *unix.SockaddrInet4:
		port = bound.Port
	case *unix.SockaddrInet6:
		port = bound.Port
	default:
		return 0, nil, fmt.Errorf("bound to %T", name)
	}
	return port, func() { _ = unix.Close(fd) }, nil
}
