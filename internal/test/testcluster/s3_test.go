//go:build integration

package testcluster

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"weed/client"
	"weed/internal/erasure/stripe"
)

// startS3 starts a server with a gateway that takes the key TESTER, and returns the gateway's address.
func startS3(t *testing.T, flags ...string) string {
	t.Helper()
	addr, _ := startS3Store(t, flags...)
	return addr
}

// startS3Store is startS3 that also returns the master.
func startS3Store(t *testing.T, flags ...string) (string, *Server) {
	t.Helper()
	addr := FreeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	master, _ := New(t).StartServer(append(flags, "-s3", "-s3.port="+port, "-s3.config="+testerConfig(t))...)
	return addr, master
}

// testerConfig returns a file with the key TESTER.
func testerConfig(t *testing.T) string {
	t.Helper()
	ids := filepath.Join(t.TempDir(), "identities.json")
	if err := os.WriteFile(ids, []byte(`{"identities": [{"name": "TESTER", "actions": ["Admin"], "credentials": [{"accessKey": "TESTER", "secretKey": "secret"}]}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	return ids
}

// startStripedS3 is startS3 for a store with stripes of 2+1. The test fails unless its clients have written stripes.
func startStripedS3(t *testing.T, flags ...string) string {
	t.Helper()
	c, addr := New(t), FreeAddr(t)
	master := c.StartMaster("-defaultReplication=001", "-erasure=2+1")
	for range 3 {
		c.StartVolume("-max=40")
	}
	c.WaitWritable()
	_, port, _ := net.SplitHostPort(addr)
	c.StartFiler(append(flags, "-s3", "-s3.port="+port, "-s3.config="+testerConfig(t))...)
	WaitFor(t, "the gateway listens", func() error {
		conn, err := dial(t.Context(), "tcp", addr)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	masters, err := client.New(client.Config{Masters: []string{master.Addr}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		defer masters.Close()
		WaitFor(t, "a column has got fragments", func() error {
			volumes, err := masters.VolumeList(context.Background())
			if !slices.ContainsFunc(volumes, func(v client.Volume) bool { return v.Column.Set != 0 && v.Size() > stripe.MinPieceBytes }) {
				return fmt.Errorf("%+v, %v", volumes, err)
			}
			return nil
		})
	})
	return addr
}
