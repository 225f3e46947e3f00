// Package iam answers the calls of AWS's STS and IAM: temporary keys, users, access keys, groups and policies.
//
// It owns their parameters, their XML and their error codes. The gateway checks the signature, and package keyring keeps the records.
// There are no roles: a temporary key has the rights of the key or the web identity that asked for it.
package iam

import (
	"context"
	"log/slog"
	"net/url"
	"strconv"
	"strings"

	"weed/internal/security/auth"
	"weed/internal/security/webid"
	"weed/s3/access"
	"weed/s3/keyring"
)

// Service answers calls. Many goroutines may use it at once.
type Service struct{ backend }

type backend struct {
	ring   *keyring.Ring // nil without the cluster's secret
	log    *slog.Logger
	tokens webid.Verifier
}

// New returns a Service. Without a ring it only answers GetCallerIdentity.
func New(ring *keyring.Ring, logger *slog.Logger) *Service {
	return &Service{backend{ring: ring, log: logger}}
}

// A Call is one request.
type Call struct {
	Params           url.Values
	ID               string
	AccessKey, Token string           // of the verified signature
	Who              *access.Identity // nil if the call needs no signature

	// Serve sets these for the audit log.
	WebIdentity string
	Created     string // the access key that the call has created
}

// Action returns the name of the call.
func (c *Call) Action() string { return c.Params.Get("Action") }

// Service returns the service that the signature of the call must name.
func (c *Call) Service() string {
	if stsActions[c.Action()] != nil || c.Params.Get("Version") == stsVersion {
		return "sts"
	}
	return "iam"
}

// NeedsSignature is false for the call that a token authenticates.
func (c *Call) NeedsSignature() bool { return c.Action() != "AssumeRoleWithWebIdentity" }

// Concerns returns the call and what it is about, without secrets.
func (c *Call) Concerns() string {
	text := c.Action()
	for _, name := range []string{"UserName", "GroupName", "PolicyName", "PolicyArn", "AccessKeyId", "Status", "RoleSessionName"} {
		if value := c.Params.Get(name); value != "" {
			text += " " + name + "=" + value[:min(len(value), 200)]
		}
	}
	if c.Created != "" {
		text += " created=" + c.Created
	}
	return text
}

// A request is a call with what its handler works with.
type request struct {
	*Call
	*backend
	ctx     context.Context
	records *keyring.Records
}

// A handler returns the content of the result element.
type handler func(*request) ([]element, error)

// Serve returns the response to a call. Failure turns its error into one.
func (s *Service) Serve(ctx context.Context, c *Call) ([]byte, error) {
	action, r := c.Action(), &request{Call: c, backend: &s.backend, ctx: ctx}
	serve, isIAM := stsActions[action], false
	if serve == nil {
		serve, isIAM = iamActions[action], true
	}
	switch {
	case serve == nil:
		return nil, invalidAction.because("weed does not implement the action %.100q. It has temporary keys, users, access keys, groups and policies, and no roles.", action)
	case isIAM && c.Token != "":
		return nil, accessDenied.because("A temporary key can't call IAM. Use a lasting key with the action Admin.")
	case isIAM && !c.Who.May(auth.Administer, ""):
		return nil, accessDenied.because("IAM calls need the action Admin for the whole cluster, and %s lacks it.", c.Who.Name)
	case s.ring != nil:
		r.records = s.ring.Records()
	case action != "GetCallerIdentity":
		return nil, invalidAction.because(`%s needs the cluster's secret. Create one with "weed secret", and give it to all servers with -secretFile.`, action)
	}
	result, err := serve(r)
	if err != nil {
		return nil, err
	}
	if isIAM && !strings.HasPrefix(action, "Get") && !strings.HasPrefix(action, "List") {
		s.ring.Refresh(ctx)
	}
	return document(c, group(action+"Response", group(action+"Result", result...), group("ResponseMetadata", text("RequestId", c.ID)))), nil
}

// need returns a parameter that the call must have.
func (r *request) need(name string) (string, error) {
	if value := r.Params.Get(name); value != "" {
		return value, nil
	}
	return "", validationError.because("The parameter %s is missing.", name)
}

// members returns a list parameter. field is the part of each member to return, such as ".Key", or "".
func (r *request) members(list, field string) (values []string) {
	for i := 1; r.Params.Has(list + ".member." + strconv.Itoa(i) + field); i++ {
		values = append(values, r.Params.Get(list+".member."+strconv.Itoa(i)+field))
	}
	return values
}
