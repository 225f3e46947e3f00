package node

import (
	"context"
	"os"
	"time"

	"weed/client"
	"weed/cmd/internal/memlimit"
	"weed/internal/security/secret"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// reportHostTrouble tells the leader what this process lacks on its machine, until ctx ends. As in reportFailures, a lost report is not logged.
func (n node) reportHostTrouble(ctx context.Context, c *client.Client, masters []string) {
	shortage := memlimit.Shortage{Least: n.leastMemory}
	for turn := 0; pause.For(ctx, n.pulse); {
		report := wire.HostTrouble{Host: n.ip, Process: os.Getpid(), OpenSecret: secret.OpenFile(),
			Certificates: dueCertificates(n.guard.Certificates, time.Now())}
		if limit := MemoryLimit(); limit > 0 && os.Getenv("GOMEMLIMIT") == "" { // with the variable, more memory would change nothing
			if needed := shortage.Needed(memlimit.ReadHeap(), limit); needed > 0 {
				report.MemoryBytes, report.NeededBytes = uint64(limit), needed
			}
		}
		if report.OpenSecret == "" && report.NeededBytes == 0 && len(report.Certificates) == 0 {
			continue
		}
		within, cancel := context.WithTimeout(ctx, time.Second)
		if c.PostJSON(within, masters[turn%len(masters)], wire.PathHostTrouble, &report, nil) != nil {
			turn++
		}
		cancel()
	}
}
