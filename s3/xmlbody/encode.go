package xmlbody

import (
	"strconv"
	"time"
	"unicode/utf8"
)

const (
	header    = `<?xml version="1.0" encoding="UTF-8"?>` + "\n"
	namespace = ` xmlns="http://s3.amazonaws.com/doc/2006-03-01/"`
	hexDigits = "0123456789ABCDEF"
)

// appendTime appends a time in the form that all clients parse: 2006-01-02T15:04:05.000Z.
func appendTime(dst []byte, t time.Time) []byte {
	dst = t.UTC().AppendFormat(dst, time.RFC3339) // which the standard library has a fast way for
	ms := t.Nanosecond() / 1e6
	return append(dst[:len(dst)-1], '.', byte('0'+ms/100), byte('0'+ms/10%10), byte('0'+ms%10), 'Z')
}

// A writer appends elements to its text.
type writer struct {
	text []byte
	url  bool // keys are percent-encoded, as encoding-type=url asks
}

// root begins a document.
func root(dst []byte, name string) *writer {
	return &writer{text: append(append(append(append(dst, header+"<"...), name...), namespace...), '>')}
}

func (w *writer) open(name string) { w.text = append(append(append(w.text, '<'), name...), '>') }

func (w *writer) close(name string) { w.text = append(append(append(w.text, "</"...), name...), '>') }

func (w *writer) str(name, value string) {
	w.open(name)
	w.text = appendText(w.text, value)
	w.close(name)
}

// optional writes an element that is left out when it is empty.
func (w *writer) optional(name, value string) {
	if value != "" {
		w.str(name, value)
	}
}

// key writes what encoding-type is about: keys, prefixes, delimiters and markers.
func (w *writer) key(name, value string) {
	if !w.url {
		w.str(name, value)
		return
	}
	w.open(name)
	w.text = appendURL(w.text, value)
	w.close(name)
}

func (w *writer) optionalKey(name, value string) {
	if value != "" {
		w.key(name, value)
	}
}

func (w *writer) num(name string, n int64) {
	w.open(name)
	w.text = strconv.AppendInt(w.text, n, 10)
	w.close(name)
}

func (w *writer) truncated(b bool) {
	w.open("IsTruncated")
	w.text = strconv.AppendBool(w.text, b)
	w.close("IsTruncated")
}

func (w *writer) time(name string, t time.Time) {
	w.open(name)
	w.text = appendTime(w.text, t)
	w.close(name)
}

// etag writes an entity tag in quotes.
func (w *writer) etag(value string) {
	w.text = append(w.text, "<ETag>&quot;"...)
	w.text = appendText(w.text, value)
	w.text = append(w.text, "&quot;</ETag>"...)
}

// isPlain has the bytes that stand for themselves in a text.
var isPlain = func() (t [256]bool) {
	for c := byte(' '); c < utf8.RuneSelf; c++ {
		t[c] = c != '&' && c != '<' && c != '>'
	}
	return t
}()

// appendText appends text between elements. Control characters, U+FFFE and U+FFFF become references: XML 1.0 has none for most of
// them, and a parser that refuses them is better served than one that gets another key. With encoding-type=url this can't happen.
func appendText(dst []byte, s string) []byte {
	i := 0
	for i < len(s) && isPlain[s[i]] {
		i++
	}
	if i == len(s) {
		return append(dst, s...)
	}
	start := 0
	for i < len(s) {
		var escape string
		size := 1
		switch c := s[i]; {
		case c == '&':
			escape = "&amp;"
		case c == '<':
			escape = "&lt;"
		case c == '>':
			escape = "&gt;"
		case c < 0x20:
			escape = "&#x" + strconv.FormatUint(uint64(c), 16) + ";"
		case c >= utf8.RuneSelf:
			var r rune
			if r, size = utf8.DecodeRuneInString(s[i:]); r == utf8.RuneError && size == 1 {
				escape = "\uFFFD"
			} else if r == 0xfffe || r == 0xffff {
				escape = "&#x" + strconv.FormatUint(uint64(r), 16) + ";"
			}
		}
		if escape != "" {
			dst = append(append(dst, s[start:i]...), escape...)
			start = i + size
		}
		i += size
	}
	return append(dst, s[start:]...)
}

// appendURL appends s with everything encoded but what stands for itself in a path.
func appendURL(dst []byte, s string) []byte {
	for i := range len(s) {
		switch c := s[i]; {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '-', c == '_', c == '.', c == '~', c == '/':
			dst = append(dst, c)
		default:
			dst = append(dst, '%', hexDigits[c>>4], hexDigits[c&15])
		}
	}
	return dst
}
