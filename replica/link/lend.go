package link

import (
	"encoding/binary"
	"hash/crc32"

	"weed/internal/blob"
)

// A Lender is a Source that still has the latest appends in memory. Under TLS they are encrypted from there, which saves a copy.
type Lender interface {
	// LendLog appends to dst the pieces of memory that hold size bytes of the volume's log from offset on. They stay as they are until
	// giveBack is called, which must be soon. giveBack is nil if the source has the bytes only in the log.
	LendLog(v blob.VolumeID, offset, size int64, dst [][]byte) (pieces [][]byte, giveBack func())
}

// borrow returns the bytes of a large append from the source's memory. giveBack is nil if they have to be read.
//
// Without TLS nothing is borrowed: the socket may take its time, so the bytes have to be copied anyway.
func (w *writer) borrow(f *Frame) (pieces [][]byte, giveBack func()) {
	m := &f.Message
	if w.lender == nil || w.sealer == nil || m.Size <= directBytes || m.Origin != nil || f.bound() >= MaxFrame {
		return nil, nil
	}
	w.pieces, giveBack = w.lender.LendLog(f.Volume, m.Offset, m.Size, w.pieces[:0])
	return w.pieces, giveBack
}

// writeLent sends the frames that wait in out, and then a frame whose bytes are borrowed. All is encrypted before anything is sent, so
// the lender does not wait for the other server.
func (w *writer) writeLent(out *buffer, frames int, f *Frame, pieces [][]byte, giveBack func()) error {
	sealed := takeBuffer(len(out.b) + f.bound() + tlsBytes)
	defer sealed.release()
	start := len(out.b)
	b, err := appendFields(append(out.b, make([]byte, headBytes)...), f)
	if out.b = out.b[:0]; err == nil {
		binary.LittleEndian.PutUint32(b[start+4:], uint32(len(b)-start-headBytes+int(f.Message.Size)))
		crc := crc32.Checksum(b[start+4:], castagnoli)
		for _, piece := range pieces {
			crc = crc32.Update(crc, castagnoli, piece)
		}
		binary.LittleEndian.PutUint32(b[start:], crc)
		sealed.b, err = w.sealer.Seal(sealed.b, b)
	}
	for i := 0; i < len(pieces) && err == nil; i++ {
		sealed.b, err = w.sealer.Seal(sealed.b, pieces[i])
	}
	clear(pieces)
	giveBack()
	if err == nil {
		err = w.send(sealed.b)
	}
	return w.counted(len(b)+int(f.Message.Size), frames+1, err)
}

// tlsBytes is more than TLS adds to a shipment: 22 bytes for each record of 16 KiB, and for each piece.
const tlsBytes = 3 << 10
