package httpapi

import (
	"strings"
	"unicode/utf8"

	"weed/filer/internal/tree"
)

// keptOf collects the upload headers that are stored with the file, including tags.
func keptOf(r *call) (map[string]string, error) {
	return r.pickHeaders(func(name string) bool {
		if name == "Content-Disposition" && strings.HasPrefix(strings.ToLower(r.header(name)), "form-data") {
			return false // some clients send the header of a form part, which says nothing about the file
		}
		return tree.IsTag(name) || tree.IsKept(name)
	})
}

// setKept sets the stored headers on the response. It skips other names, which a loaded entry may hold.
func (r *call) setKept(kept map[string]string) {
	for name, value := range kept {
		if tree.IsTag(name) || tree.IsKept(name) {
			r.set(name, value)
		}
	}
}

// disposition returns a Content-Disposition (RFC 6266). A name that is not plain ASCII is given twice: with the odd
// bytes replaced, for old clients, and in the notation of RFC 8187.
func disposition(name string, download bool) string {
	b := make([]byte, 0, 32+len(name))
	if download {
		b = append(b, `attachment; filename="`...)
	} else {
		b = append(b, `inline; filename="`...)
	}
	plain := true
	for i := range len(name) {
		switch c := name[i]; {
		case c < ' ' || c == 0x7f || c >= utf8.RuneSelf:
			plain = false
			b = append(b, '_')
		case c == '"' || c == '\\':
			b = append(b, '\\', c)
		default:
			b = append(b, c)
		}
	}
	b = append(b, '"')
	if !plain {
		b = AppendExtValue(append(b, "; filename*="...), name)
	}
	return string(b)
}

// AppendExtValue appends a text in the notation of RFC 8187. It escapes more than a path needs: @ and = end a value.
func AppendExtValue(b []byte, text string) []byte {
	const digits = "0123456789ABCDEF"
	b = append(b, "UTF-8''"...)
	for i := range len(text) {
		c := text[i]
		if 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '-' || c == '.' || c == '_' || c == '~' {
			b = append(b, c)
		} else {
			b = append(b, '%', digits[c>>4], digits[c&15])
		}
	}
	return b
}
