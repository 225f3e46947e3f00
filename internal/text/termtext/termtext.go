// Package termtext keeps text that others have chosen, such as the names of files, from steering a terminal.
package termtext

import (
	"fmt"
	"io"
	"slices"
	"sync"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// IsUnsafe reports whether a terminal may obey a character, or hide it: control characters, separators of lines, and format
// characters, among which are those that change the direction of text. The two joiners are safe, because emoji and many scripts need them.
func IsUnsafe(r rune) bool {
	if r < utf8.RuneSelf {
		return r < ' ' || r == 0x7f
	}
	return unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp) && !unicode.Is(unicode.Join_Control, r)
}

// Escape returns a text for one line, with each unsafe character as \uXXXX.
func Escape(text string) string { return string(escape([]byte(text), false)) }

// EscapeLines is Escape for text with line feeds and tabs of its own. JSON stays JSON with the same meaning.
func EscapeLines(text []byte) []byte { return escape(text, true) }

func escape(text []byte, lines bool) []byte {
	var escaped []byte
	copied := 0
	for i := 0; i < len(text); {
		r, n := utf8.DecodeRune(text[i:])
		invalid := r == utf8.RuneError && n == 1 // some terminals obey the single byte 0x9b
		if invalid || IsUnsafe(r) && (!lines || r != '\n' && r != '\t') {
			escaped, copied = append(escaped, text[copied:i]...), i+n
			for _, unit := range utf16.AppendRune(nil, r) {
				escaped = fmt.Appendf(escaped, `\u%04x`, unit)
			}
		}
		i += n
	}
	if copied == 0 {
		return text
	}
	return append(escaped, text[copied:]...)
}

// NewWriter returns a writer that applies EscapeLines. Many goroutines may use it at once.
func NewWriter(w io.Writer) io.Writer { return &writer{to: Raw(w)} }

// Raw returns the writer below one of NewWriter, for content that must arrive unchanged. Any other writer is returned as it is.
func Raw(w io.Writer) io.Writer {
	if escaping, ok := w.(*writer); ok {
		return escaping.to
	}
	return w
}

type writer struct {
	to io.Writer

	mu    sync.Mutex
	begun []byte // the start of a character whose rest comes with the next write
}

// Write implements io.Writer.
func (w *writer) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	text := p
	if w.begun != nil {
		text, w.begun = slices.Concat(w.begun, p), nil
	}
	for i := max(0, len(text)-utf8.UTFMax+1); i < len(text); i++ {
		if !utf8.FullRune(text[i:]) {
			text, w.begun = text[:i], slices.Clone(text[i:])
		}
	}
	if _, err := w.to.Write(EscapeLines(text)); err != nil {
		return 0, err
	}
	return len(p), nil
}
