package voltest

import (
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"sync"
)

// found is what is under a key: the checksum of a blob, or nothing.
type found struct {
	there bool
	sum   uint32
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func blobOf(data string) found { return found{true, crc32.Checksum([]byte(data), castagnoli)} }

// ledger knows what may be found in a volume, by what its clients were answered. One client at a time changes a key.
type ledger struct {
	mu   sync.Mutex         // guards keys
	keys map[uint64][]found // what may be there; several while a request is under way, and after one of unknown outcome
}

func newLedger() *ledger { return &ledger{keys: map[uint64][]found{}} }

func (l *ledger) snapshot() *ledger {
	l.mu.Lock()
	defer l.mu.Unlock()
	return &ledger{keys: maps.Clone(l.keys)} // the lists are replaced, never changed
}

// begin notes a request before it is sent.
func (l *ledger) begin(key uint64, f found) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := l.keys[key]
	if before == nil {
		before = []found{{}}
	}
	l.keys[key] = append(slices.Clone(before), f)
}

// end notes the answer to the request that was begun last.
func (l *ledger) end(key uint64, f found, o outcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch may := l.keys[key]; o {
	case done:
		l.keys[key] = []found{f}
	case refused, absent:
		l.keys[key] = slices.Clone(may[:len(may)-1])
	case unknown:
	}
}

// check judges what a copy has.
func (l *ledger) check(copied map[uint64]uint32) error {
	var errs []error
	for key, may := range l.keys {
		sum, there := copied[key]
		if is := (found{there, sum}); !slices.Contains(may, is) {
			errs = append(errs, fmt.Errorf("key %d is %v, and may be %v", key, is, may))
		}
	}
	for key := range copied {
		if l.keys[key] == nil {
			errs = append(errs, fmt.Errorf("key %d is there, which nobody has put", key))
		}
	}
	return errors.Join(errs...)
}

// settled is the ledger of a volume that has just this.
func settled(copied map[uint64]uint32) *ledger {
	l := newLedger()
	for key, sum := range copied {
		l.keys[key] = []found{{true, sum}}
	}
	return l
}
