package s3

import (
	"strings"
	"testing"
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
