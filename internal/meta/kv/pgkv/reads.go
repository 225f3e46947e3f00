package pgkv

import (
	"crypto/sha256"

	"weed/internal/meta/kv"
)

// maxReads bounds the memory of a transaction, and the time for which its check holds locks. A transaction with more reads runs alone.
const maxReads = 20_000

// readSet is what an optimistic transaction has seen.
type readSet struct {
	rows  map[rowID]read
	spans []span
}

type read struct {
	digest  []byte // nil if there was no row
	exact   bool   // the digest covers the additions to the row's counters
	counter bool   // and there were some
}

// span is a scanned range, and the number of its rows. Each of these rows is a read, too.
type span struct {
	table    kv.Table
	from, to string
	rows     int
}

func (s *readSet) add(id rowID, row stored, exact bool) error {
	if old, ok := s.rows[id]; ok && (old.exact || !exact) {
		return nil
	}
	r := read{exact: exact, counter: exact && len(row.added) > 0}
	if row.value != nil {
		sum := sha256.Sum256(row.value)
		if r.digest = sum[:]; exact {
			r.digest = append(r.digest, row.added...)
		}
	}
	if s.rows[id] = r; len(s.rows) > maxReads {
		return errMustRunAlone
	}
	return nil
}

// check queues the statements that fail if a read is no longer true.
func (s *readSet) check(in *session) {
	var tables [kv.Tables]struct {
		keys, digests [][]byte
		exact         []bool
	}
	for id, r := range s.rows {
		t := &tables[id.table]
		t.keys, t.digests, t.exact = append(t.keys, []byte(id.key)), append(t.digests, r.digest), append(t.exact, r.exact)
	}
	for i, t := range &tables {
		if t.keys != nil {
			in.exec(statementsOf[i].checkRows, t.keys, t.digests, t.exact)
		}
	}
	for _, r := range s.spans {
		in.exec(statementsOf[r.table].checkRange, []byte(r.from), []byte(r.to), r.rows)
	}
}
