package repo

import (
	"io"
	"slices"

	"weed/internal/meta/kv"
	"weed/internal/meta/kv/raw"
)

// Blocks returns the next encoded rows of a sorted series, or io.EOF. It does not use their memory again.
type Blocks func() ([]byte, error)

// A Merge yields the rows of several series in order. Of rows with the same key it yields that of the last series, even if that row is deleted.
type Merge struct {
	Row kv.Write // after Next
	Err error    // after Next has returned false

	series []series
}

type series struct {
	next  Blocks
	rest  []byte
	row   kv.Write
	spent bool // row was yielded or overridden
}

// NewMerge returns a merge before its first row.
func NewMerge(sources []Blocks) *Merge {
	m := &Merge{}
	for _, next := range sources {
		m.series = append(m.series, series{next: next, spent: true})
	}
	return m
}

func (s *series) advance() (err error) {
	for len(s.rest) == 0 {
		if s.rest, err = s.next(); err != nil {
			return err
		}
	}
	s.row, s.rest, err = raw.CutRow(s.rest)
	s.spent = false
	return err
}

// Next moves to the next row, and reports whether there is one.
func (m *Merge) Next() bool {
	for i := len(m.series) - 1; i >= 0 && m.Err == nil; i-- {
		if !m.series[i].spent {
			continue
		}
		if err := m.series[i].advance(); err == io.EOF {
			m.series = slices.Delete(m.series, i, i+1)
		} else {
			m.Err = err
		}
	}
	if m.Err != nil || len(m.series) == 0 {
		return false
	}
	m.Row = m.series[0].row
	for i := 1; i < len(m.series); i++ {
		if row := &m.series[i].row; raw.Compare(row, &m.Row) <= 0 {
			m.Row = *row
		}
	}
	for i := range m.series {
		m.series[i].spent = raw.Compare(&m.series[i].row, &m.Row) == 0
	}
	return true
}

// NextLive is Next without deleted rows.
func (m *Merge) NextLive() bool {
	for m.Next() {
		if m.Row.Value != nil {
			return true
		}
	}
	return false
}
