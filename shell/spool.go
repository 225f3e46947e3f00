package shell

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
)

// spoolBytes is how much of a spool stays in memory.
const spoolBytes = 1 << 20

// A spool is a list of lines that may be too long for the memory. Its older lines are in a temporary file. The zero value is empty.
type spool struct {
	file      *os.File
	fileBytes int64
	recent    []byte
	err       error // why later lines were dropped
}

// add appends a line, which has no line break.
func (s *spool) add(line string) {
	if s.err != nil {
		return
	}
	if s.recent = append(append(s.recent, line...), '\n'); len(s.recent) < spoolBytes {
		return
	}
	if err := s.spill(); err != nil {
		s.err = fmt.Errorf("the list of what is lost is incomplete: %w: set TMPDIR to a directory with free space", err)
	}
}

func (s *spool) spill() (err error) {
	if s.file == nil {
		if s.file, err = os.CreateTemp("", "weed-check"); err != nil {
			return err
		}
		if err := os.Remove(s.file.Name()); err != nil { // so that a killed process leaves nothing
			return err
		}
	}
	if _, err := s.file.WriteAt(s.recent, s.fileBytes); err != nil {
		return err
	}
	s.fileBytes, s.recent = s.fileBytes+int64(len(s.recent)), s.recent[:0]
	return nil
}

// each visits the lines that were kept, in order. It returns an error if that is not all of them.
func (s *spool) each(visit func(line string)) error {
	lines := bufio.NewScanner(io.MultiReader(io.NewSectionReader(s.file, 0, s.fileBytes), bytes.NewReader(s.recent)))
	for lines.Scan() {
		visit(lines.Text())
	}
	return errors.Join(lines.Err(), s.err)
}

func (s *spool) close() {
	if s.file != nil {
		_ = s.file.Close() // it has no name
	}
}
