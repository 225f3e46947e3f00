package boltkv

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
)

// errDamaged says that the log has lost changes that were durable.
var errDamaged = errors.New("the log is damaged")

// logged is the content of one log.
type logged struct {
	file    vfs.File
	numbers []uint64 // of the consecutive records at the start of the log
	records [][]byte // their payloads
	end     int64    // where they end
	later   uint64   // the number of a valid record after end; 0 if there is none
}

// first is the number with which the log begins.
func (l *logged) first() uint64 {
	if len(l.numbers) > 0 {
		return l.numbers[0]
	}
	return l.later
}

// replay returns the changes in the logs that come after a point. A record that a crash has torn ends the replay. Each record was written only after
// the previous record was durable, so a later record after a gap means damage. The journal continues after the last change, until it is rewound. With
// errDamaged, replay returns the changes before the damage.
func (j *journal) replay(after kv.Point) (*generation, error) {
	done := after.Position
	var all [logs]*logged
	for i, f := range j.files {
		var err error
		if all[i], err = readLog(f, j.sizes[i], j.salt, done); err != nil {
			return nil, err
		}
	}
	order := all
	slices.SortStableFunc(order[:], func(a, b *logged) int { return cmp.Compare(a.first(), b.first()) })
	g := &generation{Point: after}
	for i, l := range order {
		for k, number := range l.numbers {
			switch {
			case number <= done:
				continue
			case number > g.Position+1: // the previous log has lost its end
				return g, damage(order[1-i], g.Position+1, number)
			}
			if err := g.decode(number, l.records[k]); err != nil {
				return nil, fmt.Errorf("%s: %w", l.file.Name(), err)
			}
			j.now = slices.Index(all[:], l)
		}
	}
	for _, l := range all {
		if l.later > g.Position {
			return g, damage(l, g.Position+1, l.later)
		}
	}
	if g.Position > done {
		if err := j.ends[j.now].Resume(all[j.now].end); err != nil {
			return nil, fmt.Errorf("read the log: %w", err)
		}
	}
	return g, nil
}

func damage(l *logged, missing, found uint64) error {
	return fmt.Errorf("%s, byte %d: %w: change %d can't be read, but change %d, which is later, is there: nothing was touched; restore filer.db and "+
		"both filer.log files from one backup, or save the intact data with weed filer.check",
		l.file.Name(), l.end, errDamaged, missing, found)
}

// readLog reads a log. After a gap it ignores records with numbers up to done, which are left from before a rotation.
func readLog(f vfs.File, size int64, salt, done uint64) (*logged, error) {
	b := make([]byte, size)
	if _, err := f.ReadAt(b, 0); err != nil && (err != io.EOF || size > 0) {
		return nil, fmt.Errorf("read the log: %w", err)
	}
	l := &logged{file: f}
	for {
		number, payload, ok := parseRecord(salt, b[l.end:])
		if !ok || len(l.numbers) > 0 && number != l.numbers[len(l.numbers)-1]+1 {
			break
		}
		l.numbers, l.records = append(l.numbers, number), append(l.records, payload)
		l.end += int64(headBytes + len(payload))
	}
	plausible := uint64(size) / headBytes * logs // the most records that the logs can hold
	for at := l.end; at+headBytes <= size; at++ {
		number := binary.BigEndian.Uint64(b[at+8:])
		if number <= done || number-done > plausible {
			continue
		}
		if _, _, ok := parseRecord(salt, b[at:]); ok {
			l.later = number
			break
		}
	}
	return l, nil
}
