package memlimit

import (
	"runtime/metrics"
	"slices"
)

const (
	// leastGarbageBytes is the garbage that has to fit between two collections. With less, collections take much of the time of a small request.
	leastGarbageBytes = 8 << 20
	// stepBytes is the unit in which more memory is advised.
	stepBytes = 256 << 20
)

// Heap is the memory of this process, in bytes.
type Heap struct {
	Limit   uint64 // that the collector keeps
	Live    uint64
	Runtime uint64 // stacks and tables, which count against the limit
}

// ReadHeap measures this process.
func ReadHeap() Heap {
	names := []string{"/gc/gomemlimit:bytes", "/gc/heap/live:bytes", "/memory/classes/total:bytes", "/memory/classes/heap/objects:bytes",
		"/memory/classes/heap/free:bytes", "/memory/classes/heap/released:bytes"}
	samples := make([]metrics.Sample, len(names))
	for i, name := range names {
		samples[i].Name = name
	}
	metrics.Read(samples)
	at := func(i int) uint64 { return samples[i].Value.Uint64() }
	return Heap{Limit: at(0), Live: at(1), Runtime: at(2) - at(3) - at(4) - at(5)}
}

// A Shortage follows how much memory a process needs. The zero value has seen nothing yet.
type Shortage struct {
	Least int64 // see Shares
	// shares are the latest needs, as multiples of the limit. The least counts, because a burst of uploads is no shortage.
	shares [3]float64
	looks  int
}

// Needed takes a look at a process whose limit is a fixed share of a budget. It returns the budget that the process needs, or 0 if it has enough.
func (s *Shortage) Needed(h Heap, budget int64) uint64 {
	s.shares[s.looks%len(s.shares)] = float64(h.Runtime+h.Live+max(h.Live/4, leastGarbageBytes)) / float64(h.Limit)
	s.looks++
	needed := s.Least
	if slices.Min(s.shares[:]) > 1 {
		needed = max(needed, int64(slices.Max(s.shares[:])*float64(budget)))
	}
	if needed <= budget {
		return 0
	}
	return uint64((needed + stepBytes - 1) / stepBytes * stepBytes)
}
