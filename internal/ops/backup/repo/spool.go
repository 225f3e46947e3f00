package repo

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"weed/internal/meta/kv"
	"weed/internal/meta/kv/raw"
)

const (
	spoolBytes      = 16 << 20 // of rows in memory
	spoolBlockBytes = 32 << 10 // a merge holds one block for each spoolBytes
	rowOverhead     = 64
)

// A Spool sorts any number of rows in bounded memory. A later row replaces an earlier one with its key. The zero value is empty.
type Spool struct {
	rows  []kv.Write
	bytes int

	file   *os.File // has no name, so a killed process leaves nothing behind
	end    int64
	series [][]int64 // the offsets of the blocks of each sorted series, and of its end
}

// Add takes a row, and keeps the memory of its value.
func (s *Spool) Add(row kv.Write) error {
	s.rows = append(s.rows, row)
	if s.bytes += rowOverhead + len(row.Key) + len(row.Value); s.bytes < spoolBytes {
		return nil
	}
	if err := s.spill(); err != nil {
		return fmt.Errorf("write a temporary file (TMPDIR chooses its place): %w", err)
	}
	return nil
}

// sorted empties the memory, and returns its rows.
func (s *Spool) sorted() Blocks {
	rows := s.rows
	s.rows, s.bytes = nil, 0
	slices.SortStableFunc(rows, func(a, b kv.Write) int { return raw.Compare(&a, &b) })
	return func() (block []byte, _ error) {
		for ; len(rows) > 0 && len(block) < spoolBlockBytes; rows = rows[1:] {
			if len(rows) == 1 || raw.Compare(&rows[0], &rows[1]) != 0 {
				block = raw.AppendRow(block, rows[0])
			}
		}
		if block == nil {
			return nil, io.EOF
		}
		return block, nil
	}
}

func (s *Spool) spill() (err error) {
	if s.file == nil {
		if s.file, err = os.CreateTemp("", "weed-backup-"); err != nil {
			return err
		}
		if err := os.Remove(s.file.Name()); err != nil {
			return err
		}
	}
	offsets, next := []int64{s.end}, s.sorted()
	for block, end := next(); end == nil; block, end = next() {
		if _, err := s.file.Write(block); err != nil {
			return err
		}
		s.end += int64(len(block))
		offsets = append(offsets, s.end)
	}
	s.series = append(s.series, offsets)
	return nil
}

// Sorted returns all rows. No row may be added afterwards.
func (s *Spool) Sorted() *Merge {
	var sources []Blocks
	for _, offsets := range s.series {
		sources = append(sources, func() ([]byte, error) {
			if len(offsets) < 2 {
				return nil, io.EOF
			}
			block := make([]byte, offsets[1]-offsets[0])
			_, err := s.file.ReadAt(block, offsets[0])
			if offsets = offsets[1:]; errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			return block, err
		})
	}
	return NewMerge(append(sources, s.sorted()))
}

// Close frees the temporary file.
func (s *Spool) Close() {
	if s.file != nil {
		_ = s.file.Close() // it holds nothing of value
	}
}
