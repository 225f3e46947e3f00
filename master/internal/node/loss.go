package node

import (
	"context"
	"fmt"
	"strings"

	"weed/master/state"
)

// A Loss says why a volume server that is down counts as having reported empty. A server that only lacks an address is not lost, because
// reordered disks lack one too, until they report.
//
// The loss is recorded after the server's last address, in the place of its public address. So masters of every release store it, and
// remove it when the server reports again.
type Loss string

// The kinds of loss.
const (
	NotLost  Loss = ""
	Emptied  Loss = "#replaced" // a new, empty directory has taken its address
	Declared Loss = "#lost"     // by server.giveup
)

// LossIn reads the loss in a server's record.
func LossIn(s *state.Server) Loss {
	if IsGivenUp(s) {
		return Declared
	}
	for _, loss := range [...]Loss{Emptied, Declared} {
		if strings.HasSuffix(s.PublicURL, string(loss)) {
			return loss
		}
	}
	return NotLost
}

// IsRetired reports whether a server is lost and holds nothing. Its record may have to stay, but nobody waits for it or plans with it.
func IsRetired(view *state.View, s *state.Server) bool {
	return LossIn(s) != NotLost && view.VolumeCountOn(s.ID)+view.ShardCountOn(s.ID)+view.ColumnCountOn(s.ID) == 0
}

// PublicAddress returns the public address in a server's record, or the last address of a lost server.
func PublicAddress(s *state.Server) string { return strings.TrimSuffix(s.PublicURL, string(LossIn(s))) }

// LossOf is LossIn for a name. It takes no lock.
func (n *Node) LossOf(server state.ServerID) Loss {
	if s, ok := n.Machine.Server(server); ok {
		return LossIn(s)
	}
	return NotLost
}

// RecordLoss records that a server is lost.
func (n *Node) RecordLoss(ctx context.Context, s state.Server, loss Loss) error {
	s.PublicURL = n.AddressOf(s.ID) + string(loss)
	if _, err := Propose(ctx, n.Store, state.PutServer(s)); err != nil {
		return fmt.Errorf("record that server %s is lost: %w", n.LastAddressOf(s.ID), err)
	}
	return nil
}

// MayReturn is the reason why the data of a server that is down can't be given up.
func MayReturn(address string) error {
	return fmt.Errorf("%s is down: start it, with an empty directory if its disks are lost, or declare it lost with server.giveup %[1]s", address)
}
