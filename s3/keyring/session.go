package keyring

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"time"

	"weed/internal/security/auth"
	"weed/s3/s3err"
)

// A temporary key is stored nowhere. Its token is a ticket in JSON, sealed with the cluster's secret for the access key, in base64.
// The ticket holds no rights. It names where they come from, and each server looks them up in its current records.
const (
	sessionPurpose = "S3 session 1"
	// MaxSessionPolicyBytes bounds a session policy without white space.
	MaxSessionPolicyBytes = 4 << 10
	// maxTokenBytes lets a token fit into one header line of common proxies.
	maxTokenBytes = 7 << 10
)

type ticket struct {
	Secret        string          `json:"s"`
	ExpiresSecond int64           `json:"e"`
	Name          string          `json:"n,omitempty"`
	Policy        json.RawMessage `json:"p,omitempty"`
	Policies      []string        `json:"ps,omitempty"`
	PolicyStamps  []policyStamp   `json:"pt,omitempty"` // one for each of Policies; release 0.3.0 has none
	Parent        string          `json:"k,omitempty"`  // the access key that has asked
	Stamp         []byte          `json:"st,omitempty"`
	Web           *webTicket      `json:"w,omitempty"` // instead of a parent
}

// Terms are what a client asks of a temporary key.
type Terms struct {
	Name     string // of the session
	Life     time.Duration
	Policy   []byte   // a session policy; may be nil
	Policies []string // stored policies that count as session policies, too
	OfAWS    []string // the Policies that the client has named by an ARN of AWS
}

// A Session is a temporary key.
type Session struct {
	AccessKey, Secret, Token string
	Identity                 string
	ID                       string // of the identity
	Expires                  time.Time
}

// stamp changes when a key or its user is created again, or was disabled. So its sessions do not come back with it. The time of creation
// serves as the counter, because it survives a change of the cluster's secret, and a key can be disabled without that secret. See birth.
func (c *credential) stamp() []byte {
	return auth.Hash(fmt.Sprint(c.created, c.who.Name, " ", c.secret))[:12]
}

// parent returns a lasting key that can sign. A narrowed key is no parent, because a session policy would replace the key's policy.
func (o *opened) parent(stored *credential, accessKey string) (c credential, valid bool) {
	if secret, found := o.ring.clusterSecret(accessKey); found {
		return credential{secret: secret, who: clusterAdmin}, true
	}
	if c, kept := stored.now(); kept {
		return c, c.secret != "" && !c.narrowed
	}
	secret, found := o.own.Secret(accessKey)
	return credential{secret: secret, who: o.own.Of(accessKey)}, found
}

// Stamp returns a text that changes for good when a stored key or its user is disabled or deleted. It is "" for all other keys.
func (r *Ring) Stamp(accessKey string) string {
	if c, _ := r.view().credential(accessKey); c.who != nil {
		return string(c.stamp())
	}
	return ""
}

// Assume returns a temporary key with the rights of a lasting key, cut by the session policies. The errors are of package s3err.
func (r *Ring) Assume(accessKey string, terms Terms) (Session, error) {
	now := r.view()
	c, valid := now.parent(now.stored(accessKey), accessKey)
	if !valid {
		return Session{}, s3err.AccessDenied.For("only a lasting key can ask for a temporary key, and only without a narrowing policy")
	}
	return r.issue(now, &ticket{Parent: accessKey, Stamp: c.stamp()}, terms)
}

func (r *Ring) issue(now *opened, t *ticket, terms Terms) (Session, error) {
	if terms.Policy != nil {
		var short bytes.Buffer
		if json.Compact(&short, terms.Policy) != nil {
			return Session{}, s3err.MalformedPolicy.Because("The session policy is not valid JSON.")
		}
		if t.Policy = short.Bytes(); short.Len() > MaxSessionPolicyBytes {
			return Session{}, s3err.EntityTooLarge.Because("The session policy has %d bytes without white space, and may have %d.", short.Len(), MaxSessionPolicyBytes)
		}
	}
	for _, name := range terms.OfAWS {
		if now.all != nil && now.all.hasOwnPolicy(name) {
			return Session{}, s3err.InvalidArgument.Because("%v", NotOfAWS(name))
		}
	}
	if len(terms.Policies) > MaxSessionPolicies {
		return Session{}, s3err.EntityTooLarge.Because("A session names at most %d policies.", MaxSessionPolicies)
	}
	for _, name := range terms.Policies {
		if now.all == nil { // redeem says why
			break
		}
		stamp, found := now.all.stampPolicy(name)
		if !found {
			return Session{}, s3err.MalformedPolicy.Because("There is no policy %.100s.", name)
		}
		t.PolicyStamps = append(t.PolicyStamps, stamp)
	}
	key := draw("", nil)
	t.Secret, t.Name, t.Policies, t.ExpiresSecond = key.Secret, terms.Name, terms.Policies, time.Now().Add(terms.Life).Unix()
	c, _, err := r.redeem(now, t)
	if err != nil {
		return Session{}, err
	}
	text, err := json.Marshal(t)
	if err != nil {
		return Session{}, err
	}
	s := Session{AccessKey: "WTMP" + rand.Text()[:16], Secret: t.Secret, Identity: c.who.Name, ID: c.who.Account, Expires: c.expires}
	if s.Token = base64.RawURLEncoding.EncodeToString(r.secret().Seal(sessionPurpose, text, []byte(s.AccessKey))); len(s.Token) > maxTokenBytes {
		return Session{}, s3err.EntityTooLarge.Because("The session's policies and groups do not fit into a token of %d bytes.", maxTokenBytes)
	}
	return s, nil
}

var (
	errEnded = s3err.InvalidToken.For("its session has ended, because its key, user, policy or mapping was disabled or deleted. " +
		"If those are new, try again in two seconds")
	errUnknown = s3err.InvalidToken.For("it was not issued by this cluster for this access key; a lasting key needs no token")
)

// redeem returns what a ticket is worth with the current records, and the memory that only its identity holds.
func (r *Ring) redeem(now *opened, t *ticket) (c credential, heldBytes int, err error) {
	if now.all == nil { // a disabled key would look like one of the gateway's own
		return credential{}, 0, s3err.ServiceUnavailable.For("no master has reported the keys yet")
	}
	limits, heldBytes, err := now.all.limits(t)
	if err != nil {
		return credential{}, 0, err
	}
	c = credential{secret: t.Secret, hash: auth.Hash(t.Secret), expires: time.Unix(t.ExpiresSecond, 0)}
	if t.Web != nil {
		if c.who = now.all.webIdentity(t.Web); c.who == nil {
			return credential{}, 0, errEnded
		}
		if !t.Web.Console {
			c.who = c.who.Temporary(limits...)
		}
		return c, heldBytes + c.who.BytesBeyond(nil), nil
	}
	parent, valid := now.parent(now.stored(t.Parent), t.Parent)
	if !valid || !bytes.Equal(parent.stamp(), t.Stamp) {
		return credential{}, 0, errEnded
	}
	if !parent.expires.IsZero() && parent.expires.Before(c.expires) {
		c.expires = parent.expires
	}
	c.who = parent.who.Temporary(limits...)
	return c, heldBytes + c.who.BytesBeyond(parent.who), nil
}

func (r *Ring) openTicket(accessKey, token string) (*ticket, error) {
	sealed, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || len(token) > maxTokenBytes || r.secret() == nil {
		return nil, errUnknown
	}
	var t ticket
	if text, err := r.secret().Open(sessionPurpose, sealed, []byte(accessKey)); err != nil || json.Unmarshal(text, &t) != nil {
		return nil, errUnknown
	}
	return &t, nil
}

// session returns a temporary key that is valid now.
func (r *Ring) session(accessKey, token string) (credential, error) {
	now := r.view()
	c, found := now.sessions.find(accessKey, token)
	if !found {
		t, err := r.openTicket(accessKey, token)
		if err != nil {
			return c, err
		}
		var heldBytes int
		if c, heldBytes, err = r.redeem(now, t); err != nil {
			return c, err
		}
		now.sessions.keep(accessKey, token, c, heldBytes)
	}
	if hasPassed(c.expires) {
		return credential{}, s3err.ExpiredToken
	}
	return c, nil
}

// SessionSecret implements signature.Sessions.
func (r *Ring) SessionSecret(accessKey, token string) (string, error) {
	c, err := r.session(accessKey, token)
	return c.secret, err
}

// SessionName returns the name that the client has given to a temporary key.
func (r *Ring) SessionName(accessKey, token string) (string, error) {
	t, err := r.openTicket(accessKey, token)
	if err != nil {
		return "", err
	}
	return t.Name, nil
}
