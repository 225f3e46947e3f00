package iam

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"weed/client"
	"weed/internal/security/webid"
	"weed/s3/keyring"
	"weed/s3/s3err"
)

// A code is an error of IAM or STS, as their clients know it.
type code struct {
	name   string
	status int
}

var (
	accessDenied    = code{"AccessDenied", http.StatusForbidden}
	alreadyExists   = code{"EntityAlreadyExists", http.StatusConflict}
	deleteConflict  = code{"DeleteConflict", http.StatusConflict}
	invalidAction   = code{"InvalidAction", http.StatusBadRequest}
	limitExceeded   = code{"LimitExceeded", http.StatusConflict}
	malformedPolicy = code{"MalformedPolicyDocument", http.StatusBadRequest}
	noSuchEntity    = code{"NoSuchEntity", http.StatusNotFound}
	unavailable     = code{"ServiceUnavailable", http.StatusServiceUnavailable}
	unknownKey      = code{"InvalidClientTokenId", http.StatusForbidden}
	validationError = code{"ValidationError", http.StatusBadRequest}
)

type refusal struct {
	code
	message string
}

func (r *refusal) Error() string { return r.message }

func (c code) because(format string, args ...any) error {
	return &refusal{c, fmt.Sprintf(format, args...)}
}

// codes says which error each failure of another package is. The first row that fits counts.
var codes = []struct {
	kind error
	is   code
}{
	{keyring.ErrNoEntry, noSuchEntity},
	{keyring.ErrNoKey, noSuchEntity},
	{keyring.ErrInUse, deleteConflict},
	{keyring.ErrNameUsed, alreadyExists},
	{keyring.ErrCompound, validationError},
	{keyring.ErrMirrored, validationError},
	{keyring.ErrTooLarge, limitExceeded},
	{client.ErrNoSpace, limitExceeded},
	{client.ErrInvalid, validationError},
	{client.ErrUnavailable, unavailable},
	{context.DeadlineExceeded, unavailable},
	{context.Canceled, unavailable},
	{webid.ErrInvalid, code{"InvalidIdentityToken", http.StatusBadRequest}},
	{webid.ErrExpired, code{"ExpiredTokenException", http.StatusBadRequest}},
	{webid.ErrUnreachable, code{"IDPCommunicationError", http.StatusBadRequest}},
	{s3err.MalformedPolicy, malformedPolicy},
	{s3err.EntityTooLarge, code{"PackedPolicyTooLarge", http.StatusBadRequest}},
	{s3err.InvalidAccessKeyID, unknownKey},
	{s3err.InvalidToken, unknownKey},
}

func refusalOf(err error) *refusal {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r
	}
	ofS3 := s3err.From(err)
	r := &refusal{code{string(ofS3.Code), ofS3.Code.Status()}, ofS3.Text()}
	for _, c := range codes {
		if errors.Is(err, c.kind) {
			if r.code = c.is; ofS3.Code == s3err.InternalError {
				r.message = err.Error()
			}
			break
		}
	}
	return r
}

// Failure returns the response for an error of a call, or of its signature.
func (s *Service) Failure(c *Call, err error) (status int, body []byte) {
	r, culprit := refusalOf(err), "Sender"
	if r.status >= http.StatusInternalServerError {
		culprit = "Receiver"
	}
	if r.status == http.StatusInternalServerError {
		s.log.Error("request failed", "operation", c.Action(), "request", c.ID, "error", err)
	}
	return r.status, document(c, group("ErrorResponse",
		group("Error", text("Type", culprit), text("Code", r.name), text("Message", r.message)), text("RequestId", c.ID)))
}
