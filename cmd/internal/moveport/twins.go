package moveport

import (
	"context"
	"net"
	"strconv"
	"time"

	"weed/internal/security/secret"
	"weed/internal/security/trust"
)

// proofPatience bounds the handshake with the program at a port.
const proofPatience = 3 * time.Second

// TwinAt returns a port of a row that another store with the same secret has or is about to take, or 0. Servers that move call their former
// addresses, so a store that left its ports to a twin would wait for that twin to stop. It would even merge with a copy of itself.
func (c *Chooser) TwinAt(ctx context.Context, own *secret.Secret, host string, first, count int) int {
	for port := first; port < first+count; port++ {
		address := net.JoinHostPort(host, strconv.Itoa(port))
		// The mark finds a twin that does not respond yet, and the proof finds a twin that has set no mark.
		if !c.marks.add(markOf(address+" "+own.ID())) || inUse(address) && proves(ctx, own, address) {
			return port
		}
	}
	return 0
}

func proves(ctx context.Context, own *secret.Secret, address string) bool {
	conn, err := trust.New(own, trust.Required).Dial(ctx, &net.Dialer{Timeout: proofPatience}, address, trust.HTTP)
	if err == nil {
		_ = conn.Close() // it has no data
	}
	return err == nil
}
