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
	ids := filepath.Join(t.TempDir(), "identities.json")
	if err := os.WriteFile(ids, []byte(`{"identities": [{"name": "TESTER", "actions": ["Admin"], "credentials": [{"accessKey": "TESTER", "secretKey": "secret"}]}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	addr := FreeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	New(t).StartServer(append(flags, "-s3", "-s3.port="+port, "-s3.config="+ids)...)
	return addr
}
