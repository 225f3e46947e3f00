package replica

import "sync"

// lendFromBytes is the mean length of records from which a batch is shipped from its callers' memory. Shorter records would make short TLS
// records, and cost little to read from the log.
const lendFromBytes = 128 << 10

// lent is the batch in flight, as it lies in the memory of its callers. The links encrypt it from there, and don't read the log.
//
// A caller may reuse its memory as soon as it is answered. So the batch is recalled before any of its operations is answered or truncated.
// That waits only for an encryption, never for the network.
type lent struct {
	mu     sync.RWMutex // held for reading while a link has the pieces; the turns read the fields without it
	from   int64        // the log offset of the first piece
	pieces [][]byte
	// giveBack is mu.RUnlock, bound once so that a loan allocates nothing.
	giveBack func()
}

// offer lends a batch that begins at an offset. It is called in a turn.
func (l *lent) offer(from int64, ops []*operation) {
	if ops[len(ops)-1].End()-from < int64(len(ops))*lendFromBytes {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.from = from; l.giveBack == nil {
		l.giveBack = l.mu.RUnlock
	}
	for _, op := range ops {
		l.pieces = op.AppendPieces(l.pieces)
	}
}

// recall returns when no link has the batch any more. It is called in a turn.
func (l *lent) recall() {
	if len(l.pieces) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.pieces)
	l.pieces = l.pieces[:0]
}

// LendLog lends what is shipped: see link.Lender.
func (l *lent) LendLog(offset, size int64, dst [][]byte) (pieces [][]byte, giveBack func()) {
	l.mu.RLock()
	pieces = dst
	for i, skip := 0, offset-l.from; i < len(l.pieces) && skip >= 0 && size > 0; i++ {
		piece := l.pieces[i]
		if skip >= int64(len(piece)) {
			skip -= int64(len(piece))
			continue
		}
		piece = piece[skip:min(int64(len(piece)), skip+size)]
		pieces, skip, size = append(pieces, piece), 0, size-int64(len(piece))
	}
	if size > 0 || len(l.pieces) == 0 {
		l.mu.RUnlock()
		clear(pieces[len(dst):])
		return dst, nil
	}
	return pieces, l.giveBack
}
