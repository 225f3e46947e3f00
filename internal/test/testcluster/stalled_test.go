//go:build integration

package testcluster_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/internal/test/testcluster"
)

// goClient returns a client of the masters that ends with the test.
func goClient(t *testing.T, c *testcluster.Cluster) *client.Client {
	t.Helper()
	var cfg client.Config
	for _, m := range c.Masters {
		cfg.Masters = append(cfg.Masters, m.Addr)
	}
	program, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = program.Close() })
	return program
}

// New blobs do not wait for a server that stands still, though it has the only volumes, and the master has not missed it yet.
func TestNewBlobsPassAStoppedServer(t *testing.T) {
	t.Parallel()
	const beforeTimeout = 25 * time.Second // a put that nobody gives up fails after 30 s
	for _, way := range []string{"filer", "client"} {
		t.Run(way, func(t *testing.T) {
			c := testcluster.New(t)
			m := c.StartMaster("-pulseSeconds=60")
			still := c.StartVolume()
			c.WaitWritable()
			filer := c.StartFiler()
			expect(t, http.StatusCreated, "*", http.MethodPut, filer.URL("/before"), "the filer has fids now")
			well := c.StartVolume()
			testcluster.WaitFor(t, "the second server", func() error {
				return testcluster.Do(http.MethodGet, m.URL("/dir/assign?collection=other&dataNode="+well.Addr), "").Want(http.StatusOK)
			})
			still.Pause()
			defer still.Resume()

			if way == "filer" {
				if err := testcluster.DoWithin(beforeTimeout, http.MethodPut, filer.URL("/new"), "content").Want(http.StatusCreated); err != nil {
					t.Fatal(err)
				}
				expect(t, http.StatusOK, "content", http.MethodGet, filer.URL("/new"), "")
				return
			}
			ctx, cancel := context.WithTimeout(t.Context(), beforeTimeout)
			defer cancel()
			s, err := goClient(t, c).Submit(ctx, client.AssignOptions{}, &client.Blob{Reader: strings.NewReader("content"), Size: 7})
			if err != nil {
				t.Fatal(err)
			}
			expect(t, http.StatusOK, "content", http.MethodGet, well.URL("/"+s.FID), "")
		})
	}
}

// A write that a follower has passed on is answered when its stopped primary is left out, and that one never appends it.
func TestPassedOnWriteEndsWithItsPrimary(t *testing.T) {
	t.Parallel()
	const beforeTimeout = 14 * time.Second // of a write that is passed on
	k := startKnown(t, 2)
	primary, follower := k.holders[0], k.holders[1]
	primary.Pause()
	err := testcluster.DoWithin(beforeTimeout, http.MethodPut, follower.URL("/"+k.fid), "given up").Want(http.StatusGatewayTimeout)
	primary.Resume()
	if err != nil {
		t.Fatal(err)
	}
	blobs := map[string]string{k.fid: "old"}
	put(t, k.master, blobs, k.fid+"_1", "which takes both copies")
	readLast(t, k.master, blobs)
}
