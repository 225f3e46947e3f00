package record

import (
	"errors"
	"fmt"
)

// Damage is a part of a log in which bytes are not what was written: a record, or where the end of that can't be
// told, all up to the next needle that is live.
type Damage struct {
	Offset, Length int64 // in bytes
	Reason         string
	// Sum is that of the record that belongs here, if only the Sum shows the damage; else 0.
	Sum Sum
	// InVain says that it has been mended just now, and the disk did not take it.
	InVain bool
}

// Walker goes through a whole log, damaged or not.
type Walker struct {
	Scanner *Scanner
	// Each gets each record in order; good is false for one that is damaged and of known length. A Marked
	// record counts as good, because an index has to list it, but it has no Needle.
	Each func(r Record, good bool) error
	// Lost gets each stretch in which there is no valid record.
	Lost func(d Damage) error
	// Reached is told now and then how far the walk has come, and may end it.
	Reached func(offset int64) error
}

// walkStep is how many bytes lie at least between two calls of Reached.
const walkStep = 4 << 20

// Walk goes from an offset to the end. Behind what is damaged it goes on at the next record that is certainly one.
func (w *Walker) Walk(from int64) error {
	s, told := w.Scanner, from
	defer s.passBadPages()()
	for at := from; at < s.End; {
		if at-told >= walkStep {
			told = at
			if err := w.Reached(at); err != nil {
				return err
			}
		}
		r, v, err := s.Check(at)
		if err != nil {
			return err
		}
		if v == Marked {
			if err := w.Lost(Damage{Offset: at, Length: r.Length, Reason: ErrMarked.Error()}); err != nil {
				return err
			}
		}
		if v == Good || v == Marked {
			if err := w.Each(r, true); err != nil {
				return err
			}
			at += r.Length
			continue
		}
		if at, err = w.damaged(r, at); err != nil {
			return err
		}
	}
	return w.Reached(s.End)
}

// damaged deals with a bad record at an offset, and returns where to go on.
func (w *Walker) damaged(r Record, at int64) (int64, error) {
	s := w.Scanner
	r.Offset = at
	known, err := s.LengthKnown(r)
	if err != nil {
		return at, err
	}
	d := Damage{Offset: at, Reason: "no valid needle here"}
	next, found, err := s.resume(r, known)
	if errors.Is(err, ErrTooMuch) {
		d.Reason, found, err = ErrTooMuch.Error(), false, nil
	}
	if err != nil {
		return at, err
	}
	stop := s.End
	if found {
		stop = next.Offset
	}
	d.Length = stop - at
	if known && at+r.Length <= s.End {
		d.Reason = fmt.Sprintf("the needle of key %x does not match its checksum", uint64(r.Key))
		if err := w.Each(r, false); err != nil {
			return at, err
		}
	}
	return stop, w.Lost(d)
}
