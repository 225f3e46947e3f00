package link

import (
	"slices"

	"weed/internal/blob"
)

// turnBytes is how many bytes of appends a writer takes at a time. A frame without such bytes waits for one turn at most.
const turnBytes = 1 << 20

// A queue holds the frames that wait for a connection. Leases and acknowledgements overtake the appends of other volumes: all volumes
// together may queue more bytes than the network carries during a lease. The frames of one volume keep their order.
type queue struct {
	ahead  []Frame
	behind []Frame               // appends with bytes, and the later frames of their volumes
	held   map[blob.VolumeID]int // how many frames each volume has in behind
}

func (q *queue) len() int { return len(q.ahead) + len(q.behind) }

func (q *queue) push(frames []Frame) {
	for _, f := range frames {
		if f.Message.Size == 0 && q.held[f.Volume] == 0 { // a lease has no volume
			q.ahead = append(q.ahead, f)
			continue
		}
		if q.held == nil {
			q.held = map[blob.VolumeID]int{}
		}
		q.held[f.Volume]++
		q.behind = append(q.behind, f)
	}
}

// take returns the frames of the next turn. The queue keeps the memory of spare.
func (q *queue) take(spare []Frame) (batch []Frame) {
	n := 0
	for bytes := int64(0); n < len(q.behind) && bytes < turnBytes; n++ {
		f := &q.behind[n]
		bytes += f.Message.Size
		if q.held[f.Volume]--; q.held[f.Volume] == 0 {
			delete(q.held, f.Volume)
		}
	}
	batch, q.ahead = q.ahead, spare[:0]
	batch = append(batch, q.behind[:n]...)
	if q.behind = slices.Delete(q.behind, 0, n); len(q.behind) == 0 && cap(q.behind) > keepFrames {
		q.behind = nil
	}
	return batch
}
