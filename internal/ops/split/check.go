package split

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/client"
	"weed/internal/wire"
)

const (
	questionTimeout = 3 * time.Second
	questionsAtOnce = 32
)

// CheckCluster fails, and names the servers, while a master, a volume server, a filer or a gateway runs a release without -disks.
// Servers that do not respond are not judged: the servers of the machine that is being converted are stopped. It also fails if the
// masters have no leader.
func CheckCluster(ctx context.Context, c *client.Client) error {
	status, err := c.ClusterStatus(ctx)
	if err != nil {
		return fmt.Errorf("ask which releases the servers run: %w", err)
	}
	var servers []wire.ServerOverview
	masters := append([]string{status.Leader}, status.Peers...) // all that the first release names
	for _, m := range status.Members {
		masters = append(masters, m.Address)
	}
	slices.Sort(masters)
	for _, address := range slices.Compact(masters) {
		servers = append(servers, wire.ServerOverview{Role: wire.RoleMaster, Address: address})
	}
	// Masters are upgraded first, and only a current leader knows the releases of filers and gateways.
	if err := checkServers(ctx, c, servers); err != nil {
		return err
	}
	overview, err := c.Overview(ctx)
	if err != nil {
		return fmt.Errorf("ask which releases the servers run: %w", err)
	}
	return checkServers(ctx, c, overview.Servers)
}

// CheckVolumeServers is CheckCluster for the volume servers at some addresses, and needs no master.
func CheckVolumeServers(ctx context.Context, c *client.Client, addresses []string) error {
	var servers []wire.ServerOverview
	for _, address := range addresses {
		servers = append(servers, wire.ServerOverview{Role: wire.RoleVolume, Address: address})
	}
	return checkServers(ctx, c, servers)
}

func checkServers(ctx context.Context, c *client.Client, servers []wire.ServerOverview) error {
	names := make([]string, len(servers))
	var questions errgroup.Group
	questions.SetLimit(questionsAtOnce)
	for i := range servers {
		questions.Go(func() error {
			s := &servers[i]
			if s.Address == "" || s.DownSince != 0 {
				return nil
			}
			older, err := isOlder(ctx, c, s)
			if older {
				names[i] = "the " + s.Role + " " + s.Address
			}
			return err
		})
	}
	if err := errors.Join(questions.Wait(), ctx.Err()); err != nil {
		return fmt.Errorf("ask which releases the servers run: %w", err)
	}
	slices.Sort(names)
	if names = slices.DeleteFunc(names, func(name string) bool { return name == "" }); len(names) > 0 {
		return fmt.Errorf("-disks needs this release on all servers: first upgrade %s", strings.Join(names, ", "))
	}
	return nil
}

// isOlder reports whether a server runs an earlier release. The error is the server's refusal to say.
func isOlder(ctx context.Context, c *client.Client, s *wire.ServerOverview) (older bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, questionTimeout)
	defer cancel()
	switch s.Role {
	case wire.RoleMaster:
		var known wire.KnownCommands
		err = c.GetJSON(ctx, s.Address, wire.PathCommands, &known)
		older = known.Kinds < wire.MachineKinds
	case wire.RoleVolume:
		var identity wire.ServerIdentity
		err = c.GetJSON(ctx, s.Address, wire.PathIdentity, &identity)
		older = !identity.KnowsDisks
	default:
		return !s.KnowsDisks && !hasStopped(ctx, s.Address), nil
	}
	var refused *client.StatusError
	switch {
	case errors.Is(err, client.ErrNotFound), errors.Is(err, client.ErrInvalid): // the first release does not know the question
		return true, nil
	case errors.As(err, &refused):
		return false, fmt.Errorf("the %s %s: %w", s.Role, s.Address, err)
	}
	return older && err == nil, nil
}

// hasStopped reports whether nothing listens at an address. The leader lists a filer that was killed for three more heartbeat intervals.
func hasStopped(ctx context.Context, address string) bool {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}
