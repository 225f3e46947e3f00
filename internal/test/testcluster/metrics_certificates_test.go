//go:build integration

package testcluster_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"weed/internal/test/testcert"
	"weed/internal/test/testcluster"
)

func TestExpiryOfCertificatesIsReported(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	write := func(dir string, left time.Duration) (*testcert.Certificate, time.Time) {
		end := time.Now().Add(left).Truncate(time.Second)
		cert, err := testcert.WriteValid(dir, end.Add(-90*day), end)
		if err != nil {
			t.Fatal(err)
		}
		return cert, end
	}
	c, dir, secret := testcluster.New(t), t.TempDir(), "-secretFile="+freeMachines(t, 1).secret
	m := c.StartMaster(secret)
	authority, _ := write(t.TempDir(), 60*day)
	c.StartVolume(secret, "-max=20", "-tls.cert="+authority.CertFile, "-tls.key="+authority.KeyFile, "-tls.clientCA="+authority.Both)
	cert, end := write(dir, 10*day)
	f := c.StartFiler(secret, "-s3", "-s3.config="+s3Config(t), "-s3.port="+portIn(testcluster.FreeAddr(t)), "-s3.cert="+cert.CertFile, "-s3.key="+cert.KeyFile)
	tool := []string{"-master=" + m.Addr, secret}
	wantMetric := func(end time.Time) {
		t.Helper()
		wantAnswer(t, testcluster.Do(http.MethodGet, f.URL("/metrics"), "", s3Login), http.StatusOK,
			fmt.Sprintf("weed_certificate_expiry_timestamp_seconds{file=%q} %s\n", cert.CertFile, strconv.FormatFloat(float64(end.Unix()), 'g', -1, 64)))
	}
	awaitStatusText(t, cert.CertFile+" on 127.0.0.1 expires on "+end.UTC().Format(time.DateOnly), tool...)
	wantMetric(end)

	_, end = write(dir, -time.Hour)
	f.Signal(syscall.SIGHUP)
	awaitRefusals(t, tool, cert.CertFile+" on 127.0.0.1 has expired")
	wantMetric(end)

	_, end = write(dir, 89*day) // without a signal
	awaitStatusText(t, "All is well", tool...)
	wantMetric(end)

	write(filepath.Dir(authority.Both), -time.Hour)
	awaitRefusals(t, tool, authority.CertFile+" on 127.0.0.1 has expired", authority.Both+" on 127.0.0.1 has expired")
}
