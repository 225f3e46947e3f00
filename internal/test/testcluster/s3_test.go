//go:build integration

package testcluster

import (
	"net"
	"os"
	"path/filepath"
	"testing"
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
	ids := filepath.Join(t.TempDir(), "identities.json")
	if err := os.WriteFile(ids, []byte(`{"identities": [{"name": "TESTER", "actions": ["Admin"], "credentials": [{"accessKey": "TESTER", "secretKey": "secret"}]}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	addr := FreeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	master, _ := New(t).StartServer(append(flags, "-s3", "-s3.port="+port, "-s3.config="+ids)...)
	return addr, master
}
