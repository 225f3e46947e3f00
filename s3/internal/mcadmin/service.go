// Package mcadmin answers the calls of MinIO's admin API that setup scripts make with mc or an SDK: users, service accounts, groups, policies,
// quotas and "admin info".
//
// The calls manage the same records as IAM, and need the same rights. Policies are translated by their effect in MinIO. The gateway checks
// the signature.
package mcadmin

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/url"
	"strings"

	"weed/filer/objects"
	"weed/internal/minio/envelope"
	"weed/internal/security/auth"
	"weed/s3/access"
	"weed/s3/keyring"
)

// Prefix begins the path of every call.
const Prefix = "/minio/admin/"

// Service answers calls. Many goroutines may use it at once.
type Service struct {
	ring    *keyring.Ring // nil without the cluster's secret
	buckets *objects.Buckets
	log     *slog.Logger
	opener  *envelope.Opener
}

// New returns a Service. Without a ring it answers only the calls about buckets.
func New(ring *keyring.Ring, buckets *objects.Buckets, logger *slog.Logger) *Service {
	return &Service{ring, buckets, logger, envelope.NewOpener()}
}

// A Call is one request.
type Call struct {
	ID, Method, Host string
	Name             string // the path after Prefix, such as v3/add-user
	Params           url.Values
	Body             []byte
	TakesPBKDF2      bool // in an encrypted response. Other clients than Go's read only Argon2id

	AccessKey, Secret, Token string // of the verified signature
	Who                      *access.Identity

	about string // what the body names, for the audit log
}

// Concerns returns the call and what it is about, without secrets.
func (c *Call) Concerns() string {
	text := c.Operation()
	for _, name := range []string{"accessKey", "status", "group", "name", "bucket", "userOrGroup", "isGroup", "policyName", "action"} {
		if value := c.Params.Get(name); value != "" {
			text += " " + name + "=" + value[:min(len(value), 200)]
		}
	}
	return text + c.about[:min(len(c.about), 1000)]
}

// Operation returns the name of a call that IsServed.
func (c *Call) Operation() string { return "mc-admin/" + strings.TrimPrefix(c.Name, "v3/") }

// A request is a call with what its handler works with.
type request struct {
	*Call
	*Service
	ctx     context.Context
	records *keyring.Records
}

// A Response is what the client gets.
type Response struct {
	Status int
	Body   []byte
}

type route struct {
	serve     func(*request) (Response, error)
	ofBuckets bool // it works without the records
}

var routes = map[string]route{
	"PUT v3/add-user":                    {serve: addUser},
	"GET v3/list-users":                  {serve: listUsers},
	"GET v3/user-info":                   {serve: showUser},
	"PUT v3/set-user-status":             {serve: setUserStatus},
	"DELETE v3/remove-user":              {serve: removeUser},
	"PUT v3/update-group-members":        {serve: updateGroup},
	"PUT v3/set-group-status":            {serve: setGroupStatus},
	"GET v3/groups":                      {serve: listGroups},
	"GET v3/group":                       {serve: showGroup},
	"PUT v3/add-service-account":         {serve: addAccount},
	"GET v3/list-service-accounts":       {serve: listAccounts},
	"GET v3/list-access-keys-bulk":       {serve: listAccountsOfMany},
	"GET v3/info-service-account":        {serve: showAccount},
	"GET v3/info-access-key":             {serve: showAccount},
	"POST v3/update-service-account":     {serve: editAccount},
	"DELETE v3/delete-service-account":   {serve: removeAccount},
	"PUT v3/add-canned-policy":           {serve: createPolicy},
	"GET v3/list-canned-policies":        {serve: listPolicies},
	"GET v3/info-canned-policy":          {serve: showPolicy},
	"DELETE v3/remove-canned-policy":     {serve: removePolicy},
	"POST v3/idp/builtin/policy/attach":  {serve: attach},
	"POST v3/idp/builtin/policy/detach":  {serve: detach},
	"PUT v3/set-user-or-group-policy":    {serve: setPolicies},
	"GET v3/idp/builtin/policy-entities": {serve: listEntities},
	"POST v3/service":                    {serve: restart, ofBuckets: true},
	"GET v3/info":                        {serve: showServer, ofBuckets: true},
	"GET v3/get-bucket-quota":            {serve: showQuota, ofBuckets: true},
	"PUT v3/set-bucket-quota":            {serve: setQuota, ofBuckets: true},
}

// IsServed reports whether Serve knows the call. All others get the Refusal.
func (c *Call) IsServed() bool { return routes[c.Method+" "+c.Name].serve != nil }

// TakesList reports whether a parameter may be repeated. The signature does not cover the order of its values, so only sets may.
func (c *Call) TakesList(parameter string) bool {
	return parameter == "users" || c.Name == "v3/idp/builtin/policy-entities"
}

// Serve checks the caller's rights before it looks at the body. Failure turns its error into a response.
func (s *Service) Serve(ctx context.Context, c *Call) (Response, error) {
	r, route := &request{Call: c, Service: s, ctx: ctx}, routes[c.Method+" "+c.Name]
	switch {
	case c.Token != "" || !c.Who.May(auth.Administer, ""):
		return Response{}, accessDenied.because("mc admin and mc quota need a lasting key with the action Admin for the whole cluster, and without a narrowing policy")
	case route.ofBuckets:
		return route.serve(r)
	case s.ring == nil:
		return Response{}, notImplemented.because(`Users need the cluster's secret. Create one with "weed secret", and give it to all servers with -secretFile`)
	}
	if r.records = s.ring.Records(); c.Method != http.MethodGet {
		defer s.ring.Refresh(ctx) // the next line of a script uses the change
	}
	return route.serve(r)
}

// readBody decodes a body in plain JSON.
func readBody[T any](body []byte) (into T, err error) {
	if json.Unmarshal(body, &into) != nil {
		err = invalid.because("The body is not the JSON that this call takes")
	}
	return into, err
}

// openBody decodes an encrypted body.
func openBody[T any](r *request) (into T, err error) {
	text, err := r.opener.Open(r.ctx, r.Secret, r.Body)
	if err != nil {
		return into, err
	}
	return readBody[T](text)
}

var done = Response{Status: http.StatusOK}

func plain[T any](value T) (Response, error) {
	body, err := json.Marshal(value)
	return Response{http.StatusOK, body}, err
}

func sealed[T any](r *request, value T) (Response, error) {
	response, err := plain(value)
	if err == nil && r.TakesPBKDF2 {
		response.Body, err = envelope.Seal(r.Secret, response.Body)
	} else if err == nil {
		response.Body, err = r.opener.SealWithArgon2(r.ctx, r.Secret, response.Body)
	}
	return response, err
}
