package httpapi

import (
	"net"
	"slices"
	"time"

	"weed/internal/wire"
	"weed/master/state"
)

// seatSilence is the time after which a machine that does not report its seats counts as silent. It reports them every second.
const seatSilence = 10 * time.Second

// drainMarks says for the volume servers at some addresses whether they are drained. It returns nil until the servers have reported,
// because a machine that starts with another list of disks gives their addresses to other servers.
func (h session) drainMarks(addresses []string) (marks []bool) {
	if h.Term.Warming() && h.Term.Tree.Unheard() > 0 {
		return nil
	}
	drained := map[string]bool{}
	for _, name := range h.Term.Machine.View().Draining() {
		drained[h.Term.AddressOf(name)] = true
	}
	for _, address := range addresses {
		marks = append(marks, drained[address])
	}
	return marks
}

// seatOn says whether a seat needs the disk of a volume server.
func (h session) seatOn(name state.ServerID) wire.SeatState {
	t := h.Term
	said, heard := h.Registry.Seats.Of(t.AddressOf(name), t.Now(), seatSilence)
	record, known := t.Machine.Server(name)
	switch {
	case heard && said.State == wire.SeatNone && !said.Drained: // the machine may still move a seat there
		return wire.SeatUnknown
	case heard:
		return said.State
	case !known || !adminRoutes(h).hasOwnDisks(record.Machine):
		return wire.SeatNone
	case !t.Tree.Serves(string(name)) && t.Now().Sub(t.Started) >= seatSilence: // the disk has left -disks, or the whole machine is down
		return wire.SeatNone
	}
	return wire.SeatUnknown
}

// awaitingSeats returns the addresses of the drained servers whose disks a seat may still need.
func (h session) awaitingSeats() map[string]bool {
	awaiting := map[string]bool{}
	for _, name := range h.Term.Machine.View().Draining() {
		awaiting[h.Term.AddressOf(name)] = h.seatOn(name) != wire.SeatNone
	}
	return awaiting
}

// markSeats sets wire.Disk.AwaitsSeat.
func (h session) markSeats(servers []wire.ServerOverview) {
	awaiting := h.awaitingSeats()
	for i := range servers {
		if s := &servers[i]; awaiting[s.Address] && len(s.Disks) > 0 {
			s.Disks = slices.Clone(s.Disks)
			s.Disks[0].AwaitsSeat = true // a server of -disks has one disk
		}
	}
}

// mastersBeside returns the masters on the machine of a volume server.
func (h session) mastersBeside(name state.ServerID) (masters []string) {
	record, known := h.Term.Machine.Server(name)
	host, _, _ := net.SplitHostPort(h.Term.LastAddressOf(name))
	for _, m := range h.api.leadership.Members() {
		its, _, _ := net.SplitHostPort(m.Address)
		if m.Machine == "" && its == host || m.Machine != "" && known && m.Machine == record.Machine {
			masters = append(masters, m.Address)
		}
	}
	return masters
}
