package boltkv

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"weed/internal/disk/vfs"
	"weed/internal/meta/badsector"
	"weed/internal/meta/kv"
)

// errDamaged says that the log has lost changes that were durable.
var errDamaged = errors.New("the log is damaged")

// logged is the content of one log.
type logged struct {
	name    string
	numbers []uint64 // of the consecutive records at the start of the log
	records [][]byte // their payloads
	end     int64    // where they end
	later   uint64   // the number of a valid record after end; 0 if there is none
	content []byte   // with zeros for the bad pages
	bad     badsector.Pages
}

// first is the number with which the log begins.
func (l *logged) first() uint64 {
	if len(l.numbers) > 0 {
		return l.numbers[0]
	}
	return l.later
}

// replay is replayLogs for the journal, which continues after the last change until it is rewound.
func (j *journal) replay(after kv.Point) (*generation, error) {
	var all [logs]*logged
	for i, f := range j.files {
		var err error
		if all[i], err = readLog(f, j.salt, after.Position); err != nil {
			return nil, err
		}
	}
	g, err := replayLogs(all, j.salt, after)
	if err != nil || g.Position == after.Position {
		return g, err
	}
	j.now = slices.IndexFunc(all[:], func(l *logged) bool { return slices.Contains(l.numbers, g.Position) })
	if err := j.ends[j.now].Resume(all[j.now].end); err != nil {
		return nil, fmt.Errorf("read the log: %w", err)
	}
	return g, nil
}

// replayLogs returns the changes in the logs that come after a point. A record that a crash has torn ends the replay. Each record was written only
// after the previous record was durable, so a later record after a gap means damage. With errDamaged, it returns the changes before the damage.
func replayLogs(all [logs]*logged, salt uint64, after kv.Point) (*generation, error) {
	done := after.Position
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
				return nil, fmt.Errorf("%s: %w", l.name, err)
			}
		}
	}
	for _, l := range all {
		if l.later > g.Position {
			return g, damage(l, g.Position+1, l.later)
		}
	}
	return g, checkBadPages(all, salt, g.Position)
}

const logAdvice = "nothing was touched; restore filer.db and both filer.log files from one backup, or save the intact data with weed filer.check"

func damage(l *logged, missing, found uint64) error {
	return fmt.Errorf("%s, byte %d: %w: change %d can't be read, but change %d, which is later, is there: %s",
		l.name, l.end, errDamaged, missing, found, logAdvice)
}

// checkBadPages fails if a bad sector may hide the change after the last known change. That change may have been acknowledged, so it never
// counts as torn. It would begin a log, or follow the last change. A bad sector elsewhere hides only what is no longer needed.
func checkBadPages(all [logs]*logged, salt, last uint64) error {
	for i, l := range all {
		if len(l.bad) == 0 {
			continue
		}
		hidden := l.mayHide(0, last+1)
		if end := l.endOf(salt, last); end > 0 {
			hidden = hidden || l.mayHide(end, last+1)
		} else if all[1-i].endOf(salt, last) == 0 { // the last change may be hidden too
			hidden = hidden || l.mayHide(l.end, 0)
		}
		if hidden {
			return fmt.Errorf("%s, byte %d: %w: a bad sector may hide changes after number %d: %s", l.name, l.bad[0], errDamaged, last, logAdvice)
		}
	}
	return nil
}

// mayHide reports whether a record with at least a number may begin at an offset, and be unreadable.
func (l *logged) mayHide(at int64, least uint64) bool {
	b := l.content[at:]
	if len(b) < headBytes {
		return false
	}
	length, number := headBytes+int64(binary.BigEndian.Uint32(b)), binary.BigEndian.Uint64(b[8:])
	return l.bad.Overlap(at, headBytes) || number >= least && length <= int64(len(b)) && l.bad.Overlap(at, length)
}

// endOf returns where the record with a number ends, or 0 if the log has no such record.
func (l *logged) endOf(salt, number uint64) int64 {
	for at := 0; at+headBytes <= len(l.content); at++ {
		if binary.BigEndian.Uint64(l.content[at+8:]) != number {
			continue
		}
		if _, payload, ok := parseRecord(salt, l.content[at:]); ok {
			return int64(at + headBytes + len(payload))
		}
	}
	return 0
}

// readLog reads a log. After a gap it ignores records with numbers up to done, which are left from before a rotation.
func readLog(f vfs.File, salt, done uint64) (*logged, error) {
	size, err := f.Size()
	if err != nil {
		return nil, fmt.Errorf("read the log: %w", err)
	}
	b, bad, err := badsector.ReadAround(f, size)
	if err != nil {
		return nil, fmt.Errorf("read the log: %w", err)
	}
	l := &logged{name: f.Name(), content: b, bad: bad}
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
