//go:build integration

package testcluster_test

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"weed/internal/test/testcert"
	"weed/internal/test/testcluster"
)

// TestHealthOverTLS: weed health finds out that a port needs TLS, verifies its certificate, and notices the end of the server.
func TestHealthOverTLS(t *testing.T) {
	t.Parallel()
	cert, err := testcert.Write(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	m, v := testcluster.New(t).StartServer("-tls.cert="+cert.CertFile, "-tls.key="+cert.KeyFile)
	health := func(code int, text string, args ...string) error {
		cmd := exec.Command(testcluster.Binary(t), append([]string{"health"}, args...)...)
		out, _ := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), text) {
			return fmt.Errorf("weed health %v: exit code %d, %q", args, cmd.ProcessState.ExitCode(), out)
		}
		return nil
	}
	testcluster.WaitFor(t, "both are ready", func() error { return health(0, "ready: "+m.Addr+", "+v.Addr, "-tls.ca="+cert.CertFile, m.Addr, v.Addr) })
	if err := health(1, "unknown authority", "https://"+m.Addr); err != nil {
		t.Error(err)
	}
	m.Kill()
	if err := health(1, m.Addr+" is not ready: connect: connection refused", m.Addr); err != nil {
		t.Error(err)
	}
}
