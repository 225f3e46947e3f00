//go:build !freebsd

package httpx

import "golang.org/x/sys/unix"

const mapNoReserve = unix.MAP_NORESERVE
