package httpapi

import (
	"bytes"
	"errors"
	"net"
	"net/http"
	"strings"
)

// isForGateway reports whether a request has an S3 signature. A filer would store the upload as a plain file, with the signatures of its chunks.
func isForGateway(r *call) bool {
	login := r.http.Request.Header.Peek("Authorization")
	return bytes.HasPrefix(login, []byte("AWS4-")) || bytes.HasPrefix(login, []byte("AWS ")) ||
		r.query.Has("X-Amz-Signature") || r.query.Has("AWSAccessKeyId") && r.query.Has("Signature")
}

// errS3Form says that a form has the fields of an S3 upload.
var errS3Form = errors.New("the form is signed for S3")

func isS3Field(name string) bool {
	return strings.EqualFold(name, "X-Amz-Signature") || name == "AWSAccessKeyId"
}

// mayBeS3Form is a quick test of a whole form. Both kinds of S3 form have a field whose name ends in "signature".
func mayBeS3Form(body []byte) bool { return bytes.Contains(body, []byte(`ignature"`)) }

// refuseS3 responds in the form of S3, because S3 clients show no other kind of message.
func (a *Server) refuseS3(r *call) {
	where := "weed server -s3 and weed filer -s3 serve S3 on port 8333 by default."
	if _, port, err := net.SplitHostPort(a.cfg.Gateway); err == nil {
		where = "S3 is served on port " + port + "."
	}
	r.status(http.StatusBadRequest)
	r.set("Content-Type", "application/xml")
	r.http.SetBodyString(`<?xml version="1.0" encoding="UTF-8"?>` + "\n" +
		"<Error><Code>InvalidRequest</Code><Message>This is the port of the filer, which does not speak S3. " + where + "</Message></Error>")
}
