package node

import (
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/internal/task/pause"
)

// masterNameTime is how long a start waits for the name of a master. Compose starts its services in any order, and a name exists only
// while its service runs.
const masterNameTime = 30 * time.Second

func isBeyondLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return !IsLoopback(host)
}

// chooseIP gives a server without -ip the address through which it reaches its masters, if it listens on all interfaces. Its default, 127.0.0.1,
// would lead a master on another host to itself.
func (f *nodeFlags) chooseIP(cmd *cobra.Command, masterList string) error {
	masters, _ := cli.ParseMasters(masterList)                                                        // the caller reports a bad list
	if f.bind == "" && !cmd.Flags().Changed("ip") && slices.ContainsFunc(masters, isBeyondLoopback) { // SeaweedFS would listen on the host's address
		cli.NewLogger().Warn("this server listens only on loopback, so no other host reaches it: add -ip.bind=0.0.0.0, or give -ip", "master", masterList)
	}
	if bind, err := netip.ParseAddr(cli.PlainHost(f.bind)); err != nil || !bind.IsUnspecified() || cmd.Flags().Changed("ip") || len(masters) == 0 {
		return nil //nolint:nilerr // the server listens on one address
	}
	for end := time.Now().Add(masterNameTime); time.Now().Before(end); {
		for _, master := range masters {
			// A UDP socket sends nothing when it connects. It only chooses the route.
			conn, err := (&net.Dialer{Timeout: masterNameTime / 10}).DialContext(cmd.Context(), "udp", master)
			if err != nil {
				continue
			}
			own, _ := netip.ParseAddrPort(conn.LocalAddr().String())
			if _ = conn.Close(); own.Addr().IsLoopback() {
				return nil
			}
			cli.NewLogger().Info("without -ip, the server announces the address that reaches its master", "ip", own.Addr(), "master", master)
			return cmd.Flags().Set("ip", own.Addr().String())
		}
		if !pause.For(cmd.Context(), time.Second) {
			return cmd.Context().Err()
		}
	}
	return nil // the server starts as it is, and logs that it reaches no master
}
