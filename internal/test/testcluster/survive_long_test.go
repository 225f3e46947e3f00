//go:build integration && long

package testcluster_test

import (
	"testing"
)

func TestSurviveIsRaisedAfterRelease040(t *testing.T) {
	raiseSurvive(t, "0.4.0", func(c diskMachines, m *machine) { c.refused(m, "newer") })
}

func TestSurviveIsRaisedAfterRelease060(t *testing.T) { raiseSurvive(t, "0.6.0", servesTheRaisedStore) }
