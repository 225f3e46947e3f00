package trust

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"
	"unsafe"

	"github.com/golang-jwt/jwt/v5"

	"weed/internal/blob"
	"weed/internal/security/secret"
)

// A Use is what a token is good for.
type Use int

// Write is for puts and deletes, Read for reads. Manifest is for the put of a chunk manifest: its writer can read and delete all blobs
// that it lists, so a token for one blob is not enough. Fragment is for puts and deletes in a column. The masters give no such
// token out, so it proves the secret without the cost of TLS.
const (
	Write Use = iota
	Read
	Manifest
	Fragment
)

var purposes = [...]string{Write: "tokens to write blobs", Read: "tokens to read blobs", Manifest: "tokens to write manifests",
	Fragment: "tokens to write fragments"}

// Life is that of a token where nobody says another: it must be there when a request begins.
const Life = time.Minute

// ErrToken says that a token does not allow what was asked for. The error's text says why, and never has the token.
var ErrToken = errors.New("the token does not allow this")

// leeway is how far the clocks of two servers may be apart.
const leeway = 10 * time.Second

// A signer computes HS256 with one key. Package jwt and encoding/json would add a quarter to what a small put costs.
type signer struct {
	mac  hash.Hash
	text []byte
	sum  [sha256.Size]byte
	last subject // of the tokens that it has read
}

// A subject is to whom a token was given. Few users have many tokens, so a name is not decoded anew for each.
type subject struct{ escaped, name string }

// set keeps no part of escaped.
func (s *subject) set(escaped string) bool {
	if escaped == s.escaped {
		return true
	}
	escaped = strings.Clone(escaped)
	name, err := url.QueryUnescape(escaped)
	if err == nil {
		*s = subject{escaped, name}
	}
	return err == nil
}

// sign appends the last part of a token to text.
func (s *signer) sign() {
	s.mac.Reset()
	s.mac.Write(s.text)
	s.text = base64.RawURLEncoding.AppendEncode(append(s.text, '.'), s.mac.Sum(s.sum[:0]))
}

// tokenKeys has a pool of *signer for each key. The first signs, and all are accepted.
type tokenKeys []*sync.Pool

func newTokenKeys(s *secret.Secret, purpose string) (keys tokenKeys) {
	for _, one := range s.All() {
		key := one.Key(purpose)
		keys = append(keys, &sync.Pool{New: func() any { return &signer{mac: hmac.New(sha256.New, key)} }})
	}
	return keys
}

// header begins every token. One with another header is refused, whatever algorithm it asks for.
var header = base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"HS256","typ":"JWT"}`)) + "."

// signatureBytes is the length of a token's last part.
const signatureBytes = (8*sha256.Size + 5) / 6

// Sign returns a token for count blobs from fid on.
func (t *Trust) Sign(use Use, fid blob.FileID, count uint64, life time.Duration) string {
	return t.SignFor("", use, fid, count, life)
}

// SignFor is Sign for a token that says to whom it was given.
func (t *Trust) SignFor(subject string, use Use, fid blob.FileID, count uint64, life time.Duration) string {
	now := t.now().Unix()
	var room [160]byte
	b := fid.AppendText(append(room[:0], `{"fid":"`...))
	b = strconv.AppendInt(append(b, `","iat":`...), now, 10)
	b = strconv.AppendInt(append(b, `,"exp":`...), now+int64(life/time.Second), 10)
	if count > 1 {
		b = strconv.AppendUint(append(b, `,"n":`...), count, 10)
	}
	if subject != "" {
		b = append(append(append(b, `,"sub":"`...), url.QueryEscape(subject)...), '"')
	}
	signers := t.get().tokens[use][0]
	s := signers.Get().(*signer)
	defer signers.Put(s)
	s.text = base64.RawURLEncoding.AppendEncode(append(s.text[:0], header...), append(b, '}'))
	s.sign()
	return string(s.text)
}

// claims are those of a token. Times are unix seconds, 0 if there is none.
type claims struct {
	fid                    blob.FileID
	who                    string
	issued, expires, count uint64
}

// parseClaims reads what SignFor writes, in that order. Nobody else has the key. It keeps no part of text.
func parseClaims(text string, last *subject) (c claims, ok bool) {
	quoted := func(before string) (value string) {
		if rest, found := strings.CutPrefix(text, before); found {
			value, text, _ = strings.Cut(rest, `"`)
		}
		return value
	}
	number := func(before string) (n uint64) {
		var found bool
		for text, found = strings.CutPrefix(text, before); found && text != "" && text[0]-'0' <= 9; text = text[1:] {
			n = n*10 + uint64(text[0]-'0')
		}
		return n
	}
	fid, err := blob.ParseFileID(quoted(`{"fid":"`))
	if err != nil {
		return c, false
	}
	c = claims{fid: fid, issued: number(`,"iat":`), expires: number(`,"exp":`), count: number(`,"n":`)}
	ok = last.set(quoted(`,"sub":"`))
	c.who = last.name
	return c, ok && text == "}"
}

// read returns what a token says, if one of the keys has signed it.
func (k tokenKeys) read(token string) (c claims, ok bool) {
	for i := 0; i < len(k) && !ok; i++ {
		s := k[i].Get().(*signer)
		c, ok = s.read(token)
		k[i].Put(s)
	}
	return c, ok
}

// read is that for one key. The comparison takes the same time for all signatures.
func (s *signer) read(token string) (c claims, ok bool) {
	body, ours := strings.CutPrefix(token, header)
	body, signature, whole := strings.Cut(body, ".")
	if !ours || !whole {
		return c, false
	}
	signed := token[:len(header)+len(body)]
	s.text = append(s.text[:0], signed...)
	s.sign()
	if !hmac.Equal(s.text[len(signed)+1:], []byte(signature)) {
		return c, false
	}
	var err error
	if s.text, err = base64.RawURLEncoding.AppendDecode(s.text[:0], []byte(body)); err != nil {
		return c, false
	}
	return parseClaims(unsafe.String(unsafe.SliceData(s.text), len(s.text)), &s.last)
}

// errUnsigned does not say more: what is wrong with a token that nobody here has signed is nobody's business.
var errUnsigned = fmt.Errorf("%w: it is malformed, for another use, or signed by somebody else", ErrToken)

// Check returns to whom a token was given, "" for a holder of the secret. The error is ErrToken, unless the token covers the blob.
func (t *Trust) Check(use Use, token string, fid blob.FileID) (subject string, err error) {
	return t.CheckWith(nil, use, token, fid)
}

// CheckWith is Check for a caller that may see the same token again.
func (t *Trust) CheckWith(m *Memo, use Use, token string, fid blob.FileID) (subject string, err error) {
	if token == "" {
		return "", fmt.Errorf("%w: there is none. A master gives one with /dir/assign and /dir/lookup?fileId=FID, and one to read with &read=yes", ErrToken)
	}
	now := t.now()
	c, ok := m.read(t.at(now), use, token)
	if !ok {
		return t.checkForeign(use, token, fid)
	}
	const slack = int64(leeway / time.Second)
	switch second, expires := now.Unix(), int64(c.expires); {
	case c.expires == 0:
		return "", t.explain(jwt.ErrTokenRequiredClaimMissing, nil)
	case second+slack < int64(c.issued):
		return "", t.explain(jwt.ErrTokenUsedBeforeIssued, nil)
	case second-slack >= expires:
		return "", t.explain(jwt.ErrTokenExpired, jwt.NewNumericDate(time.Unix(expires, 0)))
	}
	return c.who, covers(c.fid, max(c.count, 1), fid)
}

// explain turns an error of package jwt into an ErrToken.
func (t *Trust) explain(err error, expires *jwt.NumericDate) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, jwt.ErrTokenUsedBeforeIssued), errors.Is(err, jwt.ErrTokenNotValidYet):
		return fmt.Errorf("%w: by the clock of this server it was signed in the future: set the clocks of the servers", ErrToken)
	case errors.Is(err, jwt.ErrTokenExpired):
		return fmt.Errorf("%w: it expired %v ago by the clock of this server. Request a new token. If this token is new, set the clocks",
			ErrToken, t.now().Sub(expires.Time).Round(time.Second))
	case errors.Is(err, jwt.ErrTokenRequiredClaimMissing):
		return fmt.Errorf("%w: it has no expiry", ErrToken)
	}
	return errUnsigned
}

var errOtherBlob = fmt.Errorf("%w: it is for another blob", ErrToken)

// covers returns ErrToken unless fid is one of count blobs from a first one on.
func covers(first blob.FileID, count uint64, fid blob.FileID) error {
	if first.Volume != fid.Volume || first.Cookie != fid.Cookie || fid.Key < first.Key || uint64(fid.Key-first.Key) >= count {
		return errOtherBlob
	}
	return nil
}

// Bearer returns the token of an Authorization field, "" if there is none.
func Bearer(field string) string {
	const scheme = "bearer "
	if len(field) < len(scheme) || !strings.EqualFold(field[:len(scheme)], scheme) {
		return ""
	}
	return strings.TrimSpace(field[len(scheme):])
}
