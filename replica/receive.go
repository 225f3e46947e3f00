package replica

import (
	"weed/internal/blob"
	"weed/replica/link"
	"weed/replication"
	"weed/storage"
)

// ReadLogOf reads what is shipped: see link.Source.
func (v *Volume) ReadLogOf(offset int64, p []byte, of *replication.Origin) (int, error) {
	return v.ReadLog(offset, p, originOf(of))
}

// SalvageLogOf is ReadLogOf with storage.Volume.SalvageLog.
func (v *Volume) SalvageLogOf(offset int64, p []byte, of *replication.Origin) ([]storage.Damage, error) {
	return v.SalvageLog(offset, p, originOf(of))
}

func originOf(of *replication.Origin) storage.Origin {
	if of == nil {
		return storage.Origin{}
	}
	return storage.Origin(*of)
}

// maxQuickBytes bounds the appends that are taken by who reads them from the connection.
const maxQuickBytes = 64 << 10

// Flush is called after the frames that came together: the groups that they are for take them now, on the caller's
// goroutine as far as that is quick.
func (s *Set) Flush(from replication.Server) {
	s.readyMu.Lock()
	ready := s.ready[from]
	s.ready[from] = nil
	s.readyMu.Unlock()
	for _, m := range ready {
		m.v.help(m.inTask)
	}
}

// Receive takes a frame from another server. It is a link.Handler.
func (s *Set) Receive(from replication.Server, f link.Frame) {
	if f.Lease != nil {
		letters := s.leases.Receive(from, *f.Lease, s.now(), func(id blob.VolumeID) {
			if m := s.Member(id); m != nil {
				m.uncovered(from)
			}
		})
		s.sendLetters(letters)
		f.Release()
		return
	}
	if m := s.Member(f.Volume); m != nil {
		kind := f.Message.Kind
		if kind == replication.MsgSync && m.v.isBeyondRepair() {
			m.beginAnew()
		}
		quick := kind == replication.MsgAck || kind == replication.MsgReceived || kind == replication.MsgAppend && len(f.Message.Bytes) <= maxQuickBytes
		switch first := m.deliver(from, f); {
		case first && quick:
			s.readyMu.Lock()
			s.ready[from] = append(s.ready[from], m)
			s.readyMu.Unlock()
		case first:
			m.v.Post(m.inTask) // a closed volume takes no messages
		}
		return
	}
	f.Release()
}
