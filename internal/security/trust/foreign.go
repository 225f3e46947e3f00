package trust

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/golang-jwt/jwt/v5"

	"weed/internal/blob"
	"weed/internal/security/auth"
)

// ForeignKeys are those of SeaweedFS's security.toml. Programs that were written for it sign their own tokens with them. An empty
// key accepts nothing.
type ForeignKeys struct {
	WriteBlobs, ReadBlobs, WriteFiles, ReadFiles string
}

// Accept has tokens accepted that are signed with these keys. It is called before the Trust is used.
func (t *Trust) Accept(keys ForeignKeys) { t.foreign = keys }

// foreignClaims are those of both kinds of SeaweedFS's tokens. They need not expire.
type foreignClaims struct {
	FID          string   `json:"fid"`
	Session      string   `json:"sid"` // of a token for its S3 gateway, which has the same key
	Prefixes     []string `json:"allowed_prefixes"`
	ReadPrefixes []string `json:"read_prefixes"`
	Methods      []string `json:"allowed_methods"`
	jwt.RegisteredClaims
}

func (t *Trust) readForeign(key, token string) (*foreignClaims, error) {
	if key == "" {
		return nil, errUnsigned
	}
	c := &foreignClaims{}
	_, err := jwt.ParseWithClaims(token, c, func(*jwt.Token) (any, error) { return []byte(key), nil },
		jwt.WithValidMethods([]string{"HS256", "HS384", "HS512"}), jwt.WithIssuedAt(), jwt.WithLeeway(leeway), jwt.WithTimeFunc(t.now))
	return c, t.explain(err, c.ExpiresAt)
}

// checkForeign is Check for a token that the cluster has not signed. It covers the fids of one assign, as it does in SeaweedFS.
func (t *Trust) checkForeign(use Use, token string, fid blob.FileID) (subject string, err error) {
	keys := [len(purposes)]string{Write: t.foreign.WriteBlobs, Read: t.foreign.ReadBlobs}
	c, err := t.readForeign(keys[use], token)
	if err != nil {
		return "", err
	}
	first, err := blob.ParseFileID(c.FID)
	if err != nil {
		return "", errOtherBlob
	}
	return c.Who(), covers(first, ^uint64(0), fid)
}

// FilerUser returns the rights that a token gives to a request at a filer. The error is ErrToken.
func (t *Trust) FilerUser(token, method string) (auth.User, error) {
	key := t.foreign.WriteFiles
	if method == "GET" || method == "HEAD" {
		key = t.foreign.ReadFiles
	}
	c, err := t.readForeign(key, token)
	switch {
	case err != nil:
		return nil, err
	case c.FID != "" || c.Session != "":
		return nil, fmt.Errorf("%w: it is not for a filer", ErrToken)
	case len(c.Methods) > 0 && !slices.Contains(c.Methods, method):
		return nil, fmt.Errorf("%w: it is for other methods", ErrToken)
	}
	return c, nil
}

// Who implements auth.User.
func (c *foreignClaims) Who() string { return "token of " + cmp.Or(c.Subject, "security.toml") }

// May implements auth.User.
func (c *foreignClaims) May(right auth.Right, path string) bool {
	within := func(dir string) bool { return dir != "" && auth.Within(path, dir) }
	if len(c.Prefixes)+len(c.ReadPrefixes) == 0 {
		return within("/")
	}
	return slices.ContainsFunc(c.Prefixes, within) || (right == auth.Read || right == auth.List) && slices.ContainsFunc(c.ReadPrefixes, within)
}
