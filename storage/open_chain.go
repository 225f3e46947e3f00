package storage

import (
	"math"

	"weed/storage/idxfile"
)

// idxCheck says how an `.idx` file is to be believed.
type idxCheck struct {
	version     Version
	firstNeedle int64 // offset of the first needle
	datLength   int64 // length of the `.dat` file
	// sharded is where the records end that are in shards. The log can't confirm their entries now, so these need their seals.
	sharded int64
	// looseBytes is the length of the file's head that another program wrote: its entries may come in any
	// order. Together they cover the log up to looseLength. unknownLength: all of the file is such.
	looseBytes, looseLength int64
}

// unknownLength is a looseBytes that no file reaches.
const unknownLength = math.MaxInt64

// idxLoad is what was learned from an `.idx` file.
type idxLoad struct {
	rows      *idxfile.Reader // where it has ended
	goodBytes int64           // length of the head that can be believed
	logEnd    int64           // offset in `.dat` up to which the head covers the log
	last      idxfile.Entry   // the entry whose record is the last in the log
	before    idxfile.Entry   // the one that was last before it
	first     idxfile.Entry   // the entry whose record is the first in the chain
	rejected  bool            // an entry behind the head can't be right
	beyond    bool            // the chain goes on behind the end of the log
}

// loadIdx reads entries in order and hands each to apply until the first that can't be right. Entries that
// we wrote form a chain: each record begins where the one before ends, so a hole that a power cut has
// left in the file, which is never synced while in use, breaks the chain and ends the load there.
func loadIdx(f idxfile.File, check idxCheck, apply func(*idxfile.Row)) (idxLoad, error) {
	load := idxLoad{rows: f.Read(0), logEnd: check.firstNeedle}
	for load.rows.Next() {
		unsure := load.logEnd < check.sharded && load.rows.Row.State != idxfile.Sealed
		if load.rejected = unsure || !load.accept(load.rows.Row.Entry, &check); load.rejected {
			break
		}
		apply(&load.rows.Row)
	}
	return load, load.rows.Err
}

// accept judges one entry and, if it is good, moves the ends behind it.
func (l *idxLoad) accept(e idxfile.Entry, check *idxCheck) bool {
	loose := l.goodBytes < check.looseBytes
	if e.Offset == 0 {
		// A foreign tombstone without a place. All zeros are a hole in the file.
		if !loose || e == (idxfile.Entry{}) {
			return false
		}
	} else {
		begin, end := e.At(), e.End(check.version)
		if begin < check.firstNeedle || end > check.datLength || !loose && begin != l.logEnd {
			l.beyond = !loose && begin == l.logEnd
			return false
		}
		if l.last == (idxfile.Entry{}) {
			l.first = e
		}
		if end > l.logEnd {
			l.logEnd, l.before, l.last = end, l.last, e
		}
	}
	if l.goodBytes += idxfile.EntrySize; l.goodBytes == check.looseBytes {
		l.logEnd = max(l.logEnd, check.looseLength)
	}
	return true
}
