//go:build integration && long

package testcluster_test

import (
	"net/http"
	"testing"
	"time"

	"weed/internal/test/testcluster"
)

// The gateway refuses the test's signatures while its clock is wrong, so the objects are read after the clock has come back.
func TestClockJumpsUnderARunningServer(t *testing.T) {
	t.Parallel()
	c := freeMachines(t, 1)
	s := &mortals{machines: c, machine: c.all[0]}
	program, setClock := testcluster.JumpingClock(t)
	s.at.Program = program
	c.alone(s.machine, "-secretFile="+c.secret, "-s3.config="+c.identities, "-s3.lifecycleDay=1s")
	s.fill()
	to1970 := time.Until(time.Unix(0, 0))
	for kind, shift := range map[string]time.Duration{"clock_jumped": tenYears, "clock_wrong": to1970} {
		held := s.heldVersion()
		setClock(shift)
		s.says("status -json", kind)
		s.file(200, http.MethodGet, "/mortal", "")
		s.file(201, http.MethodPut, "/"+kind+"?ttl=1h", "x")
		setClock(0)
		s.says("status", "All is well")
		s.awaitExpiry(held)
		s.wantAll(200)
		s.file(200, http.MethodGet, "/"+kind, "")
	}

	// The store is off for 20 days, starts in 1970, and NTP corrects its clock.
	s.Term()
	setClock(to1970)
	s.Restart()
	s.file(201, http.MethodPut, "/of1970?ttl=1d", "x")
	setClock(20 * 24 * time.Hour)
	s.file(404, http.MethodGet, "/clock_wrong", "")
	s.file(200, http.MethodGet, "/of1970", "")
}
