package state

import "encoding/binary"

// NamesMachines reports whether a server on record names its machine. If so, all masters know MachineKind.
func (v *View) NamesMachines() bool { return v.records.named > 0 }

// countMachine adds a server to the count of the servers that name a machine, or with -1 takes it off. s may be nil.
func (r *records) countMachine(s *member, sign int) {
	if s != nil && s.Machine != "" {
		r.named += sign
	}
}

func appendMachine(b []byte, s *Server) []byte {
	return binary.BigEndian.AppendUint32(appendText(b, s.Machine), s.Machines)
}

// machine returns a server with the machine that follows.
func (f *fields) machine(s Server) Server {
	if s.Machine, s.Machines = f.text(), f.u32(); s.Machine == "" || s.Machines > MaxServers {
		f.fail("machine %q of %d", s.Machine, s.Machines)
	}
	f.check(s.check)
	return s
}

// machines writes the section of the servers that name a machine.
func (w *snapshotWriter) machines(r *records) {
	r.servers.each(func(id ServerID, s *member) bool {
		return s.Machine == "" || w.record(appendMachine(appendText(w.block(sectionMachines), string(id)), s.Server))
	})
}

func (r *restoration) machine(f *fields) {
	id := ServerID(f.text())
	known := r.live.known[id]
	if known == nil || id <= r.lastNamed {
		f.fail("machine of server %q is out of order, or the server has no record", id)
		return
	}
	r.lastNamed = id
	r.live.putServer(known, f.machine(*known.Server))
}
