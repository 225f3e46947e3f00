package httpapi

import "bufio"

// indenter indents compact JSON as json.Indent does, with two spaces for each level, but as a stream.
type indenter struct {
	out      *bufio.Writer
	depth    int
	fresh    bool // right after an opening bracket
	quoted   bool // inside a string
	escaping bool // right after a backslash
}

// Write takes the next bytes, which may end anywhere.
func (i *indenter) Write(b []byte) (int, error) {
	for _, c := range b {
		i.put(c)
	}
	return len(b), nil // out remembers an error until Flush
}

func (i *indenter) put(c byte) {
	switch {
	case i.quoted:
		i.quoted = i.escaping || c != '"'
		i.escaping = !i.escaping && c == '\\'
		_ = i.out.WriteByte(c)
		return
	case c == '}' || c == ']':
		i.depth--
		if !i.fresh {
			i.newLine()
		}
	case i.fresh:
		i.newLine()
	}
	i.fresh = false
	_ = i.out.WriteByte(c)
	switch c {
	case '"':
		i.quoted = true
	case '{', '[':
		i.depth++
		i.fresh = true
	case ',':
		i.newLine()
	case ':':
		_ = i.out.WriteByte(' ')
	}
}

func (i *indenter) newLine() {
	_ = i.out.WriteByte('\n')
	for range i.depth {
		_, _ = i.out.WriteString("  ")
	}
}
