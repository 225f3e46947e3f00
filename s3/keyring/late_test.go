package keyring

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"weed/client"
	"weed/internal/security/secret"
	"weed/internal/wire"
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

func TestOnlyTheKeysOrMastersWithoutKeysSettleARing(t *testing.T) {
	for name, c := range map[string]struct {
		away error
		want bool
	}{
		"keys":           {nil, true},
		"another secret": {&client.StatusError{Status: http.StatusUnauthorized}, false},
		"an old release": {client.ErrNoS3Keys, true},
		"no leader":      {&client.StatusError{Status: http.StatusServiceUnavailable}, false},
		"a fault":        {&client.StatusError{Status: http.StatusInternalServerError}, false},
		"no response":    {context.DeadlineExceeded, false},
	} {
		ring := New(Config{Records: Records{Masters: &fakeMasters{away: c.away}, Secret: secret.New()}})
		if got := ring.Settled(t.Context()); got != c.want {
			t.Errorf("%s: settled: %v, want %v", name, got, c.want)
		}
		late, cancel := context.WithCancel(t.Context()) // slow masters respond only to Run
		cancel()
		if got := ring.Settled(late); got != c.want {
			t.Errorf("%s: settled without time for a request: %v, want %v", name, got, c.want)
		}
	}
}

type hangingMasters struct{ fakeMasters }

func (*hangingMasters) S3Keys(ctx context.Context, known wire.S3Keys) (wire.S3Keys, error) {
	<-ctx.Done()
	return known, ctx.Err()
}

func TestAHangingRefreshHoldsNoCallerBeyondItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ring := New(Config{Records: Records{Masters: &hangingMasters{}, Secret: secret.New()}})
		go ring.Run(t.Context())
		synctest.Wait()
		within, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		if settled := ring.Settled(within); settled || time.Since(began) != time.Second {
			t.Errorf("settled: %v after %v, want false after one second", settled, time.Since(began))
		}
	})
}
