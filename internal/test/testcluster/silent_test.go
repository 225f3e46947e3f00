//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"testing"
	"time"

	"weed/internal/test/testcluster"
)

// The machine with the leading master and a volume server stops. No regular heartbeat is due meanwhile, and no timeout of a connection.
func TestSilentMachineIsLeft(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	c.StartMasters(3, "-defaultReplication=001", "-pulseSeconds=600")
	leader := c.WaitLeader(c.Masters...)
	c.Masters = append([]*testcluster.Server{leader}, c.Others(leader)...) // servers ask it first
	start := func() *testcluster.Server {
		v := c.StartVolume("-max=30", "-pulseSeconds=600")
		waitForText(t, leader, "/dir/status", v.Addr)
		return v
	}
	stopped := start()
	start()
	f := c.StartFiler()
	// One attempt is shorter than the 30 s after which a connection times out.
	until := func(status int, method, path, body string) {
		t.Helper()
		testcluster.WaitFor(t, method+" "+path, func() error {
			return testcluster.DoWithin(25*time.Second, method, f.URL(path), body).Want(status)
		})
	}
	until(http.StatusCreated, http.MethodPut, "/old", "content")
	start() // so all volumes are on the first two servers, and the next leader has to create more
	leader.Pause()
	stopped.Pause()
	for i := range 2 {
		until(http.StatusCreated, http.MethodPut, fmt.Sprint("/new", i), "content")
		until(http.StatusOK, http.MethodGet, "/old", "")
	}
	// Reads end with the stopped server's lease, unless the other copy reaches the new leader and goes on alone.
	testcluster.WaitFor(t, "the stopped server is left out", func() error {
		a := testcluster.Do(http.MethodGet, c.WaitLeader(c.Others(leader)...).URL("/metrics"), "")
		if !regexp.MustCompile(`trouble="incomplete"} [1-9]`).Match(a.Body) {
			return errors.New("no volume lacks a copy")
		}
		return nil
	})
	until(http.StatusOK, http.MethodGet, "/old", "")
}
