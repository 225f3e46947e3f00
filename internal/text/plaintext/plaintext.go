// Package plaintext reads text that people wrote: editors and shells save it with a byte-order mark, in UTF-16, or with the
// line ends of other systems. It makes UTF-8 of it, with "\n" at the end of each line.
//
// Text without a mark is UTF-8, unless one of its first two bytes is 0: then it is UTF-16. Programs that write to each other
// need none of this.
package plaintext

import (
	"bufio"
	"bytes"
	"io"

	"golang.org/x/text/encoding/unicode"
)

// Decode returns the text as UTF-8.
func Decode(text []byte) []byte {
	decoded, err := io.ReadAll(NewReader(bytes.NewReader(text)))
	if err != nil { // the decoder replaces what it can't read
		return text
	}
	return decoded
}

// NewReader returns the text of r as UTF-8. Each line can be read as soon as r has it: r may be a pipe.
func NewReader(r io.Reader) io.Reader { return &reader{from: r} }

type reader struct {
	from io.Reader
	text io.Reader // from in UTF-8; nil until the first bytes are known
	cr   bool      // the last byte was "\r", for which "\n" was returned
}

// Read implements io.Reader.
func (r *reader) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	if r.text == nil {
		r.text = inUTF8(r.from)
	}
	for {
		n, err := r.text.Read(p)
		if n = r.unifyEnds(p[:n]); n > 0 || err != nil {
			return n, err
		}
	}
}

// inUTF8 looks at the first bytes. Three at most are waited for, and only where the first two begin a mark.
func inUTF8(from io.Reader) io.Reader {
	buffered := bufio.NewReader(from)
	start, _ := buffered.Peek(2) // an error comes again with Read
	if len(start) < 2 {
		return buffered
	}
	endian := unicode.LittleEndian
	switch {
	case start[0] == 0xEF && start[1] == 0xBB:
		if mark, _ := buffered.Peek(3); len(mark) == 3 && mark[2] == 0xBF {
			_, _ = buffered.Discard(3)
		}
		return buffered
	case start[0] == 0xFF && start[1] == 0xFE, start[0] != 0 && start[1] == 0:
	case start[0] == 0xFE && start[1] == 0xFF, start[0] == 0 && start[1] != 0:
		endian = unicode.BigEndian
	default:
		return buffered
	}
	return unicode.UTF16(endian, unicode.UseBOM).NewDecoder().Reader(buffered)
}

// unifyEnds makes "\n" of "\r\n" and "\r" in place, and returns how much is left.
func (r *reader) unifyEnds(p []byte) int {
	to := 0
	for _, c := range p {
		second := r.cr && c == '\n'
		r.cr = c == '\r'
		switch {
		case second:
			continue
		case r.cr:
			c = '\n'
		}
		p[to] = c
		to++
	}
	return to
}
