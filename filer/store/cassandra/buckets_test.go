package cassandra

import (
	"errors"
	"testing"

	"weed/filer/store"
)

// TestNoBuckets: who wants S3 buckets is told what keeps them.
func TestNoBuckets(t *testing.T) {
	if _, err := new(Store).Buckets(); !errors.Is(err, store.ErrNoBuckets) {
		t.Errorf("buckets on Cassandra: %v", err)
	}
}
