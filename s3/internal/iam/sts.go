package iam

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"weed/internal/security/webid"
	"weed/s3/access"
	"weed/s3/keyring"
)

var stsActions = map[string]handler{
	"AssumeRole":                assumeRole,
	"GetSessionToken":           assumeRole,
	"AssumeRoleWithWebIdentity": assumeWebIdentity,
	"GetCallerIdentity":         getCallerIdentity,
}

var validSessionName = regexp.MustCompile(`^[\w+=,.@-]{1,64}$`)

// terms reads what the client asks of a temporary key. RoleArn is ignored: clients must send one, and there are no roles.
func (r *request) terms() (keyring.Terms, error) {
	seconds, err := r.number("DurationSeconds", 3600, 900, 12*3600)
	terms := keyring.Terms{Name: cmp.Or(r.Params.Get("RoleSessionName"), "session"), Life: time.Duration(seconds) * time.Second}
	switch {
	case err != nil:
		return terms, err
	case !validSessionName.MatchString(terms.Name):
		return terms, validationError.because("RoleSessionName has up to 64 letters, digits and _+=,.@-")
	case r.Params.Has("SerialNumber") || r.Params.Has("TokenCode"):
		return terms, validationError.because("weed has no MFA devices.")
	case r.Params.Has("Policy"): // also an empty one: a script whose variable is unset must not get all rights
		terms.Policy = append([]byte{}, r.Params.Get("Policy")...)
	}
	arns := r.members("PolicyArns", ".arn")
	named := 0
	for name, values := range r.Params {
		if strings.HasPrefix(name, "PolicyArns.") {
			named += len(values)
		}
	}
	if named > keyring.MaxSessionPolicies {
		return terms, validationError.because("PolicyArns has at most %d members.", keyring.MaxSessionPolicies)
	} else if named != len(arns) { // a policy that is skipped may deny something
		return terms, validationError.because("The policies are named PolicyArns.member.1.arn and so on, each number once.")
	}
	for _, arn := range arns {
		name, err := policyName(arn)
		if err != nil {
			return terms, err
		}
		terms.Policies = append(terms.Policies, name)
		if strings.HasPrefix(arn, awsPolicyPrefix) {
			terms.OfAWS = append(terms.OfAWS, name)
		}
	}
	return terms, nil
}

func sessionARN(identity, session string) string {
	return "arn:aws:sts::" + access.AccountNumber + ":assumed-role/" + identity + "/" + session
}

func (r *request) issued(s *keyring.Session, name string) []element {
	r.Created = s.AccessKey
	return []element{
		group("Credentials", text("AccessKeyId", s.AccessKey), text("SecretAccessKey", s.Secret), text("SessionToken", s.Token), date("Expiration", s.Expires)),
		group("AssumedRoleUser", text("Arn", sessionARN(s.Identity, name)), text("AssumedRoleId", s.ID+":"+name)),
	}
}

func assumeRole(r *request) ([]element, error) {
	if r.Token != "" {
		return nil, accessDenied.because("A temporary key can't ask for another key. Use the lasting key or the web identity again.")
	}
	terms, err := r.terms()
	if err != nil {
		return nil, err
	}
	s, err := r.ring.Assume(r.AccessKey, terms)
	if err != nil {
		return nil, err
	}
	return r.issued(&s, terms.Name), nil
}

func assumeWebIdentity(r *request) ([]element, error) {
	terms, err := r.terms()
	if err != nil {
		return nil, err
	}
	token, err := r.need("WebIdentityToken")
	if err != nil {
		return nil, err
	}
	who, err := r.tokens.Verify(r.ctx, r.ring.Providers(), strings.TrimSpace(token)) // a file with a token often ends with a line feed
	if errors.Is(err, webid.ErrUnreachable) {
		r.log.Warn("a web identity was refused: check the issuer and the authority in oidc.list", "error", err)
		return nil, fmt.Errorf("%w: the gateway's log says more", webid.ErrUnreachable)
	} else if err != nil {
		return nil, err
	}
	r.WebIdentity = who.Provider + ":" + who.Name
	s, err := r.ring.AssumeWeb(&who, terms)
	if err != nil {
		return nil, err
	}
	return append(r.issued(&s, terms.Name), text("SubjectFromWebIdentityToken", who.Subject), text("Provider", who.Issuer), text("Audience", who.Audience)), nil
}

func getCallerIdentity(r *request) ([]element, error) {
	name, id := arn(keyring.User, r.Who.Name), r.Who.Account
	if r.Token != "" {
		session, err := r.ring.SessionName(r.AccessKey, r.Token)
		if err != nil {
			return nil, err
		}
		name, id = sessionARN(r.Who.Name, session), id+":"+session
	}
	return []element{text("Arn", name), text("UserId", id), text("Account", access.AccountNumber)}, nil
}
