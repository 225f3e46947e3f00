//go:build integration && !linux

package testcluster_test

import (
	"testing"

	"weed/internal/test/testcluster"
)

func newGround(t *testing.T) *ground {
	t.Helper()
	return &ground{place: func() testcluster.Place { return testcluster.FreePlace(t) }}
}
