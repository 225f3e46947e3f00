package upkeep

import (
	"bytes"
	"errors"
	"slices"

	"weed/internal/disk/vfs"
	"weed/storage"
	"weed/storage/record"
)

// A record that is damaged in both copies is put together from their intact parts. A page that only one copy can read is taken from that
// copy. Where the copies differ, each choice is tried, and the record's checksums decide.

const (
	// maxDisputes bounds the ranges in which the copies may differ. Each doubles the reads of the record.
	maxDisputes = 4
	// maxBlendBytes bounds what is held of the other copy.
	maxBlendBytes = 1 << 20
)

// A patch is a range of the other copy.
type patch struct {
	at    int64
	bytes []byte
}

// blend is where two copies of a record are not equal.
type blend struct {
	own      vfs.File
	needed   []patch // this copy can't read them
	disputed []patch
	held     int
}

// verifyBlend is verify for a record that neither copy has intact.
func (m *mending) verifyBlend(want record.Sum, from Source) error {
	b := blend{own: m.log.Dat}
	for at, end := m.offset, m.row.End(m.log.Super.Version); at < end; {
		next := min(vfs.PageOf(at)+pieceSize, end)
		if err := b.compare(from, at, next); err != nil {
			return err
		}
		at = next
	}
	for choice := range 1 << len(b.disputed) {
		if choice == 0 && len(b.needed) == 0 {
			continue // that is this copy as it is
		}
		if err := m.verify(want, b.source(choice)); !errors.Is(err, ErrUnfit) {
			return err
		}
	}
	return ErrUnfit
}

// compare notes how the copies differ in a range. It halves the range until it finds the pages that the other copy can't read.
func (b *blend) compare(from Source, at, end int64) error {
	theirs, mine := make([]byte, end-at), make([]byte, end-at)
	_, bad, err := vfs.ReadAround(b.own, mine, at)
	if err != nil {
		return err
	}
	switch err, middle := from(theirs, at), max(vfs.PageOf((at+end)/2), vfs.PageOf(at)+vfs.PageBytes); {
	case err == nil:
	case !isDamage(err):
		return err
	case middle < end:
		if err := b.compare(from, at, middle); err != nil {
			return err
		}
		return b.compare(from, middle, end)
	case len(bad) > 0:
		return ErrUnfit
	default:
		return nil
	}
	for len(mine) > 0 {
		n := min(len(mine), int(record.SectorSize-at%record.SectorSize))
		if slices.Contains(bad, vfs.PageOf(at)) {
			b.needed = b.add(b.needed, at, theirs[:n])
		} else if !bytes.Equal(mine[:n], theirs[:n]) {
			b.disputed = b.add(b.disputed, at, theirs[:n])
		}
		at, mine, theirs = at+int64(n), mine[n:], theirs[n:]
	}
	if len(b.disputed) > maxDisputes || b.held > maxBlendBytes {
		return ErrUnfit
	}
	return nil
}

// add appends a sector to a list. Neighbours join, because they most likely have one cause.
func (b *blend) add(list []patch, at int64, sector []byte) []patch {
	if b.held += len(sector); len(list) > 0 {
		if last := &list[len(list)-1]; last.at+int64(len(last.bytes)) == at {
			last.bytes = append(last.bytes, sector...)
			return list
		}
	}
	return append(list, patch{at, slices.Clone(sector)})
}

// source reads this copy with the needed patches, and with each disputed patch whose bit is set in choice.
func (b *blend) source(choice int) Source {
	patches := slices.Clone(b.needed)
	for i, p := range b.disputed {
		if choice>>i&1 != 0 {
			patches = append(patches, p)
		}
	}
	return func(into []byte, offset int64) error {
		_, _, err := vfs.ReadAround(b.own, into, offset)
		for _, p := range patches {
			if skip := offset - p.at; skip < int64(len(p.bytes)) && -skip < int64(len(into)) {
				copy(into[max(-skip, 0):], p.bytes[max(skip, 0):])
			}
		}
		return err
	}
}

func isDamage(err error) bool { return errors.Is(err, storage.ErrCorrupt) || vfs.IsUnreadable(err) }
