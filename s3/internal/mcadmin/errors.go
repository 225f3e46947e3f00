package mcadmin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"weed/client"
	"weed/internal/meta/format"
	"weed/internal/minio/envelope"
	"weed/s3/internal/reply"
	"weed/s3/keyring"
	"weed/s3/s3err"
)

// A code is an error as MinIO's clients know it.
type code struct {
	name   string
	status int
}

var (
	accessDenied   = code{"AccessDenied", http.StatusForbidden}
	invalid        = code{"XMinioAdminInvalidArgument", http.StatusBadRequest}
	noUser         = code{"XMinioAdminNoSuchUser", http.StatusNotFound}
	noGroup        = code{"XMinioAdminNoSuchGroup", http.StatusNotFound}
	noPolicy       = code{"XMinioAdminNoSuchPolicy", http.StatusNotFound}
	noAccount      = code{"XMinioAdminNoSuchServiceAccount", http.StatusNotFound}
	noChange       = code{"XMinioAdminPolicyChangeAlreadyApplied", http.StatusBadRequest}
	notImplemented = code{"NotImplemented", http.StatusNotImplemented}
	otherVersion   = code{"XMinioAdminVersionMismatch", http.StatusUpgradeRequired}
	unavailable    = code{"ServiceUnavailable", http.StatusServiceUnavailable}
)

type refusal struct {
	code
	message string
}

func (r *refusal) Error() string { return r.message }

func (c code) because(format string, args ...any) error {
	return &refusal{c, fmt.Sprintf(format, args...)}
}

// codes lists the errors of other packages whose own text the client gets.
var codes = map[code][]error{
	invalid: {keyring.ErrNoEntry, keyring.ErrNoKey, keyring.ErrInUse, keyring.ErrNameUsed, keyring.ErrTooLarge, keyring.ErrBadKey, keyring.ErrKeyExists,
		keyring.ErrMirrored, client.ErrNoSpace, client.ErrInvalid, envelope.ErrInvalid, format.ErrOld, format.ErrFrozen},
	unavailable: {client.ErrUnavailable, context.DeadlineExceeded, context.Canceled},
}

func refusalOf(err error) *refusal {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r
	}
	for _, c := range []code{invalid, unavailable} {
		for _, kind := range codes[c] {
			if errors.Is(err, kind) {
				return &refusal{c, err.Error()}
			}
		}
	}
	ofS3 := s3err.From(reply.S3Error(err))
	return &refusal{code{string(ofS3.Code), ofS3.Code.Status()}, ofS3.Text()}
}

// Failure returns the response for an error of a call, or of its signature, and the error's code.
func (s *Service) Failure(c *Call, err error) (Response, string) {
	r := refusalOf(err)
	if r.name == string(s3err.InternalError) {
		s.log.Error("request failed", "operation", c.Operation(), "request", c.ID, "error", err)
	}
	return r.response(c), r.name
}

func (r *refusal) response(c *Call) Response {
	response, _ := plain(struct{ Code, Message, RequestID string }{r.name, r.message, c.ID}) // strings have no error
	response.Status = r.status
	return response
}

const advice = "This server is weed. It answers mc admin user, group, policy, accesskey and info, and mc quota, but not this call. " +
	"Use 'weed shell' (try help, or cluster.status), the console, or 'aws iam' at this endpoint"

// Refusal returns the response to a call that is not served.
func Refusal(c *Call) Response {
	if version, _, _ := strings.Cut(c.Name, "/"); version != "v3" && strings.HasPrefix(version, "v") { // newer clients then repeat the call as v3
		return (&refusal{otherVersion, "This server has version v3 of the admin API"}).response(c)
	}
	if c.Name != "v3/trace" {
		return (&refusal{notImplemented, advice}).response(c)
	}
	// mc discards the body of a failed trace before it reads the error. So the advice is the only record of a trace that ends at once.
	response, _ := plain(struct {
		Type     int       `json:"type"`
		Time     time.Time `json:"time"`
		FuncName string    `json:"funcname"`
	}{1, time.Now(), "This server is weed, and has no trace for mc. Run 'weed trace' instead."})
	return response
}
