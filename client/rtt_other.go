//go:build !linux

package client

import (
	"net"
	"time"
)

// roundTripTime works only on Linux.
func roundTripTime(net.Conn) (rtt time.Duration, known bool) { return 0, false }
