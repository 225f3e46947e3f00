//go:build integration

package testcluster

import (
	"testing"
	"time"

	"weed/s3/request"
	"weed/s3/signature"
)

// askSigned sends a request of S3 with the key TESTER, whose secret is "secret". It wants 200, and returns the body.
func askSigned(t *testing.T, method, gateway, target, body string) string {
	t.Helper()
	head := request.Head{Method: method, Host: gateway}
	head.SetTarget(target)
	signer := signature.Signer{AccessKey: "TESTER", Secret: "secret", Region: "us-east-1"}
	if _, err := signer.Sign(&head, "UNSIGNED-PAYLOAD", time.Now()); err != nil {
		t.Fatal(err)
	}
	var fields []string
	for _, f := range head.Fields {
		fields = append(fields, f.Name+": "+f.Value)
	}
	a := Do(method, "http://"+gateway+target, body, fields...)
	if err := a.Want(200); err != nil {
		t.Fatal(err)
	}
	return string(a.Body)
}
