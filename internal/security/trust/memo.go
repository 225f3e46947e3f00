package trust

import (
	"crypto/hmac"
)

// A Memo holds the last token for several blobs whose signature was right. One token covers all blobs of an assign with a count, so a connection
// often brings the same one again. Only the signature is not checked again: time and blob are. The zero Memo is empty.
// It is for one goroutine at a time.
type Memo struct {
	keys   *derived // a changed secret file makes new ones
	use    Use
	token  []byte
	claims claims
}

// read returns what a token says, if one of the keys has signed it. A nil Memo remembers nothing.
func (m *Memo) read(keys *derived, use Use, token string) (c claims, ok bool) {
	if m != nil && m.keys == keys && m.use == use && m.holds(token) {
		return m.claims, true
	}
	if c, ok = keys.tokens[use].read(token); ok && m != nil && c.count > 1 { // a token for one blob seldom comes again
		*m = Memo{keys, use, append(m.token[:0], token...), c}
	}
	return c, ok
}

// holds compares the signature first, in constant time. A proxy sends the requests of many clients over one connection, and none
// may learn the token of another.
func (m *Memo) holds(token string) bool {
	signed := len(token) - signatureBytes
	return len(token) == len(m.token) && hmac.Equal(m.token[signed:], []byte(token[signed:])) && string(m.token) == token
}
