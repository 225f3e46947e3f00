package signature

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"sync"

	"weed/s3/request"
)

// A buffer holds the texts that a signature is made of.
type buffer struct {
	request []byte // canonical
	toSign  []byte
	params  []byte // encoded, without order
	spans   []span // of params
}

// A span is where a parameter lies in a buffer: name from, up to mid, value up to end.
type span struct{ from, mid, end int }

var buffers = sync.Pool{New: func() any { return &buffer{request: make([]byte, 0, 1024), toSign: make([]byte, 0, 256)} }}

// canonicalRequest writes the request as its signer wrote it.
func (b *buffer) canonicalRequest(c *request.Call, m *claim, host, path string) {
	r := b.request[:0]
	r = append(r, c.Method...)
	r = append(r, '\n')
	r = appendPath(r, path)
	r = append(r, '\n')
	if len(c.Params) > 0 {
		r = b.appendQuery(r, c.Params, m.inLink)
	}
	r = append(r, '\n')
	for name := range strings.SplitSeq(m.signedHeaders, ";") {
		r = append(append(r, name...), ':')
		if name == "host" {
			r = append(r, host...)
		} else {
			r = appendValues(r, &c.Head, name)
		}
		r = append(r, '\n')
	}
	r = append(r, '\n')
	r = append(r, m.signedHeaders...)
	r = append(r, '\n')
	r = append(r, m.payload...)
	b.request = r
}

func (b *buffer) stringToSign(m *claim) {
	sum := sha256.Sum256(b.request)
	t := b.toSign[:0]
	t = append(t, algorithmV4+"\n"...)
	t = append(append(t, m.date...), '\n')
	t = append(append(t, m.scope...), '\n')
	b.toSign = hex.AppendEncode(t, sum[:])
}

// appendValues appends all values of a field, with commas between and single spaces inside.
func appendValues(dst []byte, h *request.Head, name string) []byte {
	found := false
	for i := range h.Fields {
		f := &h.Fields[i]
		if f.InQuery || len(f.Name) != len(name) || !strings.EqualFold(f.Name, name) {
			continue
		}
		if found {
			dst = append(dst, ',')
		}
		found = true
		dst = appendSingleSpaced(dst, f.Value)
	}
	if !found {
		return append(dst, consumed[name]...)
	}
	return dst
}

// consumed are headers that a proxy acts on and removes, with the only value that a client can have signed.
var consumed = map[string]string{"expect": "100-continue", "transfer-encoding": "chunked", "content-length": "0"}

func appendSingleSpaced(dst []byte, value string) []byte {
	value = strings.Trim(value, " \t")
	if !strings.Contains(value, "  ") && strings.IndexByte(value, '\t') < 0 {
		return append(dst, value...)
	}
	for i, word := range strings.FieldsFunc(value, func(r rune) bool { return r == ' ' || r == '\t' }) {
		if i > 0 {
			dst = append(dst, ' ')
		}
		dst = append(dst, word...)
	}
	return dst
}

const upperHex = "0123456789ABCDEF"

// plain tells the bytes that stay as they are.
var plain = func() (t [256]bool) {
	for _, c := range []byte("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~") {
		t[c] = true
	}
	return t
}()

func appendByte(dst []byte, c byte) []byte {
	if plain[c] {
		return append(dst, c)
	}
	return append(dst, '%', upperHex[c>>4], upperHex[c&15])
}

func appendEscaped(dst []byte, s string) []byte {
	for i := range len(s) {
		dst = appendByte(dst, s[i])
	}
	return dst
}

// appendPath decodes each byte of a path once and encodes it as signers do: everything but slashes.
func appendPath(dst []byte, raw string) []byte {
	for i := 0; i < len(raw); i++ {
		c := raw[i]
		if c == '%' && i+2 < len(raw) {
			var decoded [1]byte
			if _, err := hex.Decode(decoded[:], []byte{raw[i+1], raw[i+2]}); err == nil {
				c = decoded[0]
				i += 2
			}
		}
		if c == '/' {
			dst = append(dst, c)
		} else {
			dst = appendByte(dst, c)
		}
	}
	return dst
}

// appendQuery appends the parameters in the order of their encoded names and values, in a link without the signature.
func (b *buffer) appendQuery(dst []byte, params request.Query, inLink bool) []byte {
	p, spans := b.params[:0], b.spans[:0]
	for i := range params {
		if inLink && params[i].Name == "X-Amz-Signature" {
			continue
		}
		s := span{from: len(p)}
		p = appendEscaped(p, params[i].Name)
		s.mid = len(p)
		p = appendEscaped(p, params[i].Value)
		s.end = len(p)
		spans = append(spans, s)
	}
	slices.SortFunc(spans, func(x, y span) int {
		return cmp.Or(bytes.Compare(p[x.from:x.mid], p[y.from:y.mid]), bytes.Compare(p[x.mid:x.end], p[y.mid:y.end]))
	})
	for i, s := range spans {
		if i > 0 {
			dst = append(dst, '&')
		}
		dst = append(append(dst, p[s.from:s.mid]...), '=')
		dst = append(dst, p[s.mid:s.end]...)
	}
	b.params, b.spans = p, spans
	return dst
}
