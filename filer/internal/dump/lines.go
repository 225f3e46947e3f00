package dump

import (
	"bufio"
	"bytes"
	"io"

	"weed/internal/text/plaintext"
)

const maxEntryLine = 64 << 20 // bytes of one entry as JSON

// scanLines splits a body into lines of at most maxEntryLine bytes.
//
// bufio.ScanLines alone searches the whole line again after each read. A long line that arrives in small pieces would take minutes.
func scanLines(body io.Reader) *bufio.Scanner {
	lines := bufio.NewScanner(plaintext.NewReader(body))
	lines.Buffer(make([]byte, 64<<10), maxEntryLine)
	searched := 0 // bytes of the current line
	lines.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		if !atEOF && bytes.IndexByte(data[searched:], '\n') < 0 {
			searched = len(data)
			return 0, nil, nil
		}
		searched = 0
		return bufio.ScanLines(data, atEOF)
	})
	return lines
}
