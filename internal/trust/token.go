package trust

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"weed/internal/blob"
	"weed/internal/secret"
)

// A Use is what a token is good for.
type Use int

// Write is for puts and deletes, Read for reads. Manifest is for the put of a chunk manifest: its writer can read and delete all blobs
// that it lists, so a token for one blob is not enough.
const (
	Write Use = iota
	Read
	Manifest
)

var purposes = [...]string{Write: "tokens to write blobs", Read: "tokens to read blobs", Manifest: "tokens to write manifests"}

// Life is that of a token where nobody says another: it must be there when a request begins.
const Life = time.Minute

// ErrToken says that a token does not allow what was asked for. The error's text says why, and never has the token.
var ErrToken = errors.New("the token does not allow this")

// leeway is how far the clocks of two servers may be apart.
const leeway = 10 * time.Second

// tokenKeys sign by the first and accept all.
type tokenKeys [][]byte

func newTokenKeys(s *secret.Secret, purpose string) (keys tokenKeys) {
	for _, one := range s.All() {
		keys = append(keys, one.Key(purpose))
	}
	return keys
}

// accept reports whether one of the keys has signed. The comparison takes the same time for all signatures.
func (k tokenKeys) accept(signed string, signature []byte) bool {
	for _, key := range k {
		if jwt.SigningMethodHS256.Verify(signed, signature, key) == nil {
			return true
		}
	}
	return false
}

// header begins every token. One with another header is refused, whatever algorithm it asks for.
var header = base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"HS256","typ":"JWT"}`)) + "."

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
		quoted, _ := json.Marshal(subject) // any string can be
		b = append(append(b, `,"sub":`...), quoted...)
	}
	b = append(b, '}')
	var text [320]byte
	signed := base64.RawURLEncoding.AppendEncode(append(text[:0], header...), b)
	sum, err := jwt.SigningMethodHS256.Sign(string(signed), t.get().tokens[use][0])
	if err != nil {
		panic(err) // only for a key of another type
	}
	return string(base64.RawURLEncoding.AppendEncode(append(signed, '.'), sum))
}

// claims are those of a token. The rest of jwt.Claims it has from jwt.RegisteredClaims, which stay empty.
type claims struct {
	FID     string `json:"fid"`
	Who     string `json:"sub"`
	Count   uint64 `json:"n"`
	Issued  int64  `json:"iat"` // unix seconds, as Expires
	Expires int64  `json:"exp"`

	jwt.RegisteredClaims `json:"-"`
}

// GetIssuedAt implements jwt.Claims.
func (c *claims) GetIssuedAt() (*jwt.NumericDate, error) { return date(c.Issued), nil }

// GetExpirationTime implements jwt.Claims.
func (c *claims) GetExpirationTime() (*jwt.NumericDate, error) { return date(c.Expires), nil }

func date(seconds int64) *jwt.NumericDate {
	if seconds == 0 {
		return nil
	}
	return &jwt.NumericDate{Time: time.Unix(seconds, 0)}
}

// read returns what a token says, if it was signed for the use.
func (t *Trust) read(use Use, token string) (c *claims, ok bool) {
	body, ours := strings.CutPrefix(token, header)
	body, last, whole := strings.Cut(body, ".")
	if !ours || !whole {
		return nil, false
	}
	signature, err := base64.RawURLEncoding.Strict().DecodeString(last)
	if err != nil || !t.get().tokens[use].accept(token[:len(header)+len(body)], signature) {
		return nil, false
	}
	text, err := base64.RawURLEncoding.Strict().DecodeString(body)
	c = &claims{}
	return c, err == nil && json.Unmarshal(text, c) == nil
}

// errUnsigned does not say more: what is wrong with a token that nobody here has signed is nobody's business.
var errUnsigned = fmt.Errorf("%w: it is malformed, for another use, or signed by somebody else", ErrToken)

// Check returns to whom a token was given, "" for a holder of the secret. The error is ErrToken, unless the token covers the blob.
func (t *Trust) Check(use Use, token string, fid blob.FileID) (subject string, err error) {
	if token == "" {
		return "", fmt.Errorf("%w: there is none. A master gives one with /dir/assign and /dir/lookup?fileId=", ErrToken)
	}
	c, ok := t.read(use, token)
	if !ok {
		return t.checkForeign(use, token, fid)
	}
	if err := t.times.Validate(c); err != nil {
		return "", t.explain(err, date(c.Expires))
	}
	return c.Who, covers(c.FID, max(c.Count, 1), fid)
}

// explain turns an error of package jwt into an ErrToken.
func (t *Trust) explain(err error, expires *jwt.NumericDate) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, jwt.ErrTokenUsedBeforeIssued), errors.Is(err, jwt.ErrTokenNotValidYet):
		return fmt.Errorf("%w: by the clock of this server it was signed in the future: set the clocks of the servers", ErrToken)
	case errors.Is(err, jwt.ErrTokenExpired):
		return fmt.Errorf("%w: it expired %v ago by the clock of this server. Ask for another one, and if that is new, set the clocks",
			ErrToken, t.now().Sub(expires.Time).Round(time.Second))
	case errors.Is(err, jwt.ErrTokenRequiredClaimMissing):
		return fmt.Errorf("%w: it does not say until when", ErrToken)
	}
	return errUnsigned
}

// covers returns ErrToken unless fid is one of count blobs from a first one on.
func covers(from string, count uint64, fid blob.FileID) error {
	first, err := blob.ParseFileID(from)
	if err != nil || first.Volume != fid.Volume || first.Cookie != fid.Cookie || fid.Key < first.Key || uint64(fid.Key-first.Key) >= count {
		return fmt.Errorf("%w: it is for another blob", ErrToken)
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
