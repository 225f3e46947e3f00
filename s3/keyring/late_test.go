package keyring

import (
	"errors"
	"testing"
	"time"

	"weed/internal/security/secret"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/signature"
)

func TestAKeyIsNotUnknownBeforeTheMastersHaveAnswered(t *testing.T) {
	ring, now := New(Config{Records: Records{Masters: &fakeMasters{}, Secret: secret.New()}}), time.Now()
	head := request.Head{Method: "GET", Host: "localhost", Path: "/bucket/key"}
	signer := signature.Signer{AccessKey: "KEY", Secret: "secret", Region: "us-east-1"}
	if err := signer.Presign(&head, time.Hour, now); err != nil {
		t.Fatal(err)
	}
	verifier := signature.New(ring)
	verifier.Late = ring
	for _, want := range []s3err.Code{s3err.ServiceUnavailable, s3err.InvalidAccessKeyID} {
		call, err := request.Parse(head, nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := verifier.Open(&call, nil, 0, 0, now); !errors.Is(err, want) {
			t.Errorf("%v, want %s", err, want)
		}
		ring.Refresh(t.Context())
	}
}
