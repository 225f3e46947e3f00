package access

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"

	"weed/internal/security/auth"
	"weed/internal/text/jsonfile"
	"weed/internal/text/plaintext"
)

// Anonymous is the name of the identity for requests without a signature.
const Anonymous = "anonymous"

// An Identity is somebody who sends requests.
type Identity struct {
	Name    string
	Account string // the id of owners and grantees: the name, unless the file says another or the name was used before
	grants  []grant
	policy  *Policy // all of its own in one, nil for none

	temporary bool                     // it is that of a temporary key
	limit     *Policy                  // the session policy, which takes rights away and gives none; nil for none
	confined  func(bucket string) bool // the only buckets in which it has any right; nil for all
	batch     *batch                   // nil unless a request asks about many keys
}

// may reports whether one of rights is granted. With anyKey a grant for some keys of the bucket is enough.
func (q *question) may(rights right, anyKey bool) bool {
	q.left.spend(len(q.who.grants))
	for _, g := range q.who.grants {
		if g.right&rights != 0 && g.dir == "" && (g.bucket == "" || q.left.match(g.bucket, q.bucket, false)) &&
			(g.key == "" || anyKey || q.left.match(g.key, q.key, false)) {
			return true
		}
	}
	return false
}

// Identities are all that the server knows.
type Identities struct {
	keys      map[string]credential
	accounts  map[string]bool
	anonymous *Identity
}

type credential struct {
	secret string
	who    *Identity
}

// Secret finds the secret of an access key.
func (s *Identities) Secret(accessKey string) (string, bool) {
	c, found := s.keys[accessKey]
	return c.secret, found
}

// Of returns the identity of an access key. That of "", and of a key that is unknown, is the anonymous one.
func (s *Identities) Of(accessKey string) *Identity {
	if c, found := s.keys[accessKey]; found {
		return c.who
	}
	return s.anonymous
}

// Knows implements auth.Users.
func (s *Identities) Knows(accessKey, secret string) (bool, error) {
	c, found := s.keys[accessKey]
	return auth.Matches(auth.Hash(c.secret), secret) && found, nil
}

// User implements auth.Users.
func (s *Identities) User(accessKey string) auth.User { return s.Of(accessKey) }

// NewIdentities returns none, but for the anonymous one, which may do nothing.
func NewIdentities() *Identities {
	return &Identities{keys: map[string]credential{}, accounts: map[string]bool{}, anonymous: &Identity{Name: Anonymous, Account: Anonymous}}
}

// root is whose keys may do everything and belong to nobody else.
var root = &Identity{Name: Root, Account: Root, grants: []grant{{right: admin}}}

// Root is the name of the identity of keys that AddAdmin has added.
const Root = "root"

// AddAdmin adds a key that may do everything. One that is there with the same secret keeps its actions.
func (s *Identities) AddAdmin(accessKey, secret string) error {
	if accessKey == "" || secret == "" {
		return errors.New("a key has an access key and a secret: one is missing")
	}
	if c, taken := s.keys[accessKey]; taken {
		if c.secret != secret {
			return fmt.Errorf("the access key %q has another secret elsewhere", accessKey)
		}
		return nil
	}
	s.keys[accessKey], s.accounts[Root] = credential{secret, root}, true
	return nil
}

// All returns each access key with its identity.
func (s *Identities) All() iter.Seq2[string, *Identity] {
	return func(yield func(string, *Identity) bool) {
		for accessKey, c := range s.keys {
			if !yield(accessKey, c.who) {
				return
			}
		}
	}
}

// HasRights reports whether the identity has an action or a policy.
func (i *Identity) HasRights() bool { return len(i.grants) > 0 || i.policy != nil }

// HasAccount reports whether a key belongs to an identity with this id.
func (s *Identities) HasAccount(id string) bool { return s.accounts[id] }

// HasKeys reports whether anybody can sign a request.
func (s *Identities) HasKeys() bool { return len(s.keys) > 0 }

// maxIdentitiesBytes has space for some 300,000 identities. Longer JSON is cut off there, and so is refused.
const maxIdentitiesBytes = 64 << 20

type identityFile struct {
	Identities []struct {
		Name        string `json:"name"`
		Credentials []struct {
			AccessKey string `json:"accessKey"`
			SecretKey string `json:"secretKey"`
		} `json:"credentials"`
		Actions []string `json:"actions"`
		Account struct {
			ID          string `json:"id"`
			DisplayName string `json:"displayName"`
			Email       string `json:"emailAddress"`
		} `json:"account"`
		Disabled bool `json:"disabled"`
	} `json:"identities"`
}

// ReadIdentities reads a file in SeaweedFS's form:
//
//	{"identities": [{"name": "alice", "credentials": [{"accessKey": "…", "secretKey": "…"}], "actions": ["Read", "Write:photos"]}]}
//
// An action is Admin, Read, Write, List or Tagging, alone or with a bucket or a bucket and a key behind a colon, which may
// hold stars. docs/reference/security.md has the actions for filers and blobs. The identity "anonymous" needs no credentials. Whatever is not understood is an error: it might be a limit.
func ReadIdentities(r io.Reader) (*Identities, error) {
	var file identityFile
	text, err := io.ReadAll(io.LimitReader(plaintext.NewReader(r), maxIdentitiesBytes))
	if err == nil {
		err = jsonfile.Decode(text, &file)
	}
	if err != nil {
		return nil, fmt.Errorf("identities: %w", err)
	}
	s := NewIdentities()
	names := map[string]bool{}
	for _, one := range file.Identities {
		if one.Name == "" || names[one.Name] {
			return nil, fmt.Errorf("identities: each needs a unique name, and %q is empty or used twice", one.Name)
		}
		names[one.Name] = true
		who := &Identity{Name: one.Name, Account: one.Account.ID}
		if who.Account == "" {
			who.Account = one.Name
		}
		for _, text := range one.Actions {
			g, err := parseGrant(text)
			if err != nil {
				return nil, fmt.Errorf("identities: %s: %w", one.Name, err)
			}
			who.grants = append(who.grants, g)
		}
		if one.Disabled {
			continue
		}
		if one.Name == Anonymous {
			s.anonymous = who
		}
		for _, c := range one.Credentials {
			c.AccessKey = strings.TrimSpace(c.AccessKey) // no signature can carry such spaces
			if _, taken := s.keys[c.AccessKey]; taken || c.AccessKey == "" || c.SecretKey == "" {
				return nil, fmt.Errorf("identities: %s: a credential needs an accessKey that no other has (%q) and a secretKey", one.Name, c.AccessKey)
			}
			s.keys[c.AccessKey], s.accounts[who.Account] = credential{c.SecretKey, who}, true
		}
	}
	return s, nil
}
