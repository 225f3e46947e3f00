package stripe

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"

	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/wire"
)

// The refusals of a column.
var (
	ErrOtherColumn = errors.New("this server does not have that column in that epoch: ask a master for the set")
	ErrClosed      = errors.New("the column is closed: ask a master for another set")
	ErrFormer      = errors.New("another column is replacing this one: try again")
	ErrUnconfirmed = errors.New("the masters have not confirmed this column since its disk was opened: ask a master for a set")
	ErrFragment    = errors.New("the fragment does not belong in this column")
)

// Operation is something that is asked of a column.
type Operation uint8

// The operations.
const (
	Read Operation = iota + 1
	Put
	Delete
	Repair
	Renewal // is a repair for Job.Renew, which a former column takes too
)

// Admit returns why a column refuses an operation that is meant for an epoch. c is zero for an ordinary or a missing volume.
func Admit(c wire.Column, epoch uint64, op Operation) error {
	switch {
	case c.Set == 0 || c.Epoch != epoch:
		return ErrOtherColumn
	case op == Put && c.Phase != wire.ColumnOpen: // a rebuild has listed the keys, and would miss this one
		return ErrClosed
	case op == Repair && c.Phase >= wire.ColumnFormer:
		return ErrFormer
	}
	return nil
}

// ConfirmDelete returns ErrFormer if a delete that a column has carried out must be repeated, because its successor may have the fragment.
// A former column still deletes. Otherwise two such columns would keep each other's damaged stripes alive, and neither could be replaced.
func ConfirmDelete(c wire.Column) error {
	if c.Phase >= wire.ColumnFormer {
		return ErrFormer
	}
	return nil
}

// Identity returns the part of a column that never changes.
func Identity(c wire.Column) erasure.Column {
	return erasure.Column{Set: c.Set, Epoch: c.Epoch, First: blob.VolumeID(c.First), Replication: c.Replication,
		Scheme: erasure.Scheme{Data: int(c.Data), Parity: int(c.Parity)}}
}

// Describe returns a stored column in the form of reports, and the zero value for nil. A column that has lost its phase counts as closed.
func Describe(s *erasure.ColumnState) wire.Column {
	if s == nil {
		return wire.Column{}
	}
	return wire.Column{Set: s.Set, Epoch: max(s.Epoch, s.Reopened), First: uint32(s.First), Data: uint8(s.Data), Parity: uint8(s.Parity), Replication: s.Replication,
		Phase: cmp.Or(wire.ColumnPhase(s.Phase), wire.ColumnClosed)}
}

// HeaderIn returns the header among the pairs of a needle, if it describes a stripe of a column's set. Errors: ErrHeader, ErrFragment.
func HeaderIn(pairs []byte, key blob.Key, c wire.Column) (Header, error) {
	var all map[string]string
	if err := json.Unmarshal(pairs, &all); err != nil {
		return Header{}, fmt.Errorf("%w: the pair %s is missing or damaged", ErrHeader, Pair)
	}
	h, err := ParseHeader(all[Pair], key)
	if own := Identity(c); err == nil && (h.Scheme != own.Scheme || h.First != own.First) {
		err = fmt.Errorf("%w: its stripe is %s from volume %d", ErrFragment, h.Scheme, h.First)
	}
	return h, err
}

// CheckFragment returns an error unless data of a length and a CRC32-C is what its pairs promise for a column. Errors: ErrHeader, ErrFragment.
func CheckFragment(c wire.Column, fid blob.FileID, pairs []byte, length int, sum uint32) error {
	h, err := HeaderIn(pairs, fid.Key, c)
	switch position := int(fid.Volume - h.First); {
	case err != nil:
		return err
	case fid.Key == 0: // listings begin after it
		return fmt.Errorf("%w: no stripe has the key 0", ErrFragment)
	case length != h.FragmentBytes(position) || sum != h.Sums[position]:
		return fmt.Errorf("%w: it has %d bytes with the checksum %08x, and its header says %d with %08x",
			ErrFragment, length, sum, h.FragmentBytes(position), h.Sums[position])
	}
	return nil
}

// AdmitReopening returns why a column refuses a command to go from one epoch to a later epoch, and to take puts again.
func AdmitReopening(c wire.Column, epoch, next uint64) error {
	if next <= epoch { // a late put of the old epoch would be accepted
		return fmt.Errorf("%w epoch %d: a reopening must raise the epoch %d", blob.ErrMalformed, next, epoch)
	}
	return Admit(c, epoch, Repair)
}
