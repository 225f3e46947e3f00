package s3

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"weed/internal/cluster/clusterid"
	"weed/internal/http/httpx"
)

func TestHealthWaitsForTheFirstBuckets(t *testing.T) {
	checks := []string{"/readyz", "/minio/health/live", "/minio/health/ready", "/minio/health/cluster"}
	// No store takes this name, which New would have refused.
	g := startWith(t, Config{}, func(s *Server) { s.cfg.Buckets = []string{"first", strings.Repeat("a", 1<<16)} })
	g.as(nobody, "GET", "/healthz", "").want(200, "")
	for _, path := range checks {
		g.as(nobody, "GET", path, "").want(503, "do not exist yet")
	}
}

// A load balancer must not send writes to a gateway that refuses them all.
func TestGatewayInDoubtIsReadyOnlyForReads(t *testing.T) {
	t.Parallel()
	pin := new(clusterid.Pin)
	g := start(t, Config{Guard: &httpx.Guard{Pin: pin}})
	pin.Doubt()
	g.as(nobody, "GET", "/readyz", "").want(503, "its masters")
	for _, path := range []string{"/healthz", "/minio/health/live", "/minio/health/cluster/read"} {
		g.as(nobody, "GET", path, "").want(200, "")
	}
	pin.Confirm()
	g.as(nobody, "GET", "/readyz", "").want(200, "")
}

func TestGatewayInDoubtCreatesNoBucket(t *testing.T) {
	var s *Server
	pin := new(clusterid.Pin)
	startWith(t, Config{Guard: &httpx.Guard{Pin: pin}}, func(started *Server) { s = started })
	pin.Doubt()
	if err := s.ensureBucket(t.Context(), "bkt"); err != nil {
		t.Errorf("a bucket that exists: %v", err)
	}
	brief, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if err := s.ensureBucket(brief, "first"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a new bucket: %v", err)
	}
	pin.Confirm()
	if err := s.ensureBucket(t.Context(), "first"); err != nil {
		t.Error(err)
	}
	if _, err := s.settings.Read(t.Context(), "first"); err != nil {
		t.Error(err)
	}
}
