//go:build integration && long

package testcluster

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weed/internal/test/testcert"
)

// TestMinioEncryption runs those of minio-go's functional tests that are about encryption, over TLS.
func TestMinioEncryption(t *testing.T) {
	dir := t.TempDir()
	run := func(env []string, command ...string) string {
		t.Helper()
		cmd := exec.Command(command[0], command[1:]...)
		cmd.Dir, cmd.Env = dir, env
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata", "s3", "go"))); err != nil {
		t.Fatal(err)
	}
	run(nil, "go", "mod", "download", "github.com/minio/minio-go/v7")
	source, err := os.ReadFile(filepath.Join(run(nil, "go", "list", "-m", "-f", "{{.Dir}}", "github.com/minio/minio-go/v7"), "functional_tests.go"))
	if err != nil {
		t.Fatal(err)
	}
	// The program has no way to choose tests, so the other calls are removed from its main function.
	tests, main, _ := strings.Cut(string(source), "\nfunc main() {")
	chosen := 0
	main = regexp.MustCompile(`(?m)^\t+test\w+\(.*\)$`).ReplaceAllStringFunc(main, func(call string) string {
		if !strings.Contains(call, "SSE") && !strings.Contains(strings.ToLower(call), "encrypt") {
			return ""
		}
		chosen++
		return call
	})
	if err := os.WriteFile(filepath.Join(dir, "main.go"), []byte(tests+"\nfunc main() {"+main), 0o600); err != nil {
		t.Fatal(err)
	}
	run(nil, "go", "build", "-mod=mod", "-o", "functional", "main.go")

	cert, err := testcert.Write(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	addr := startS3(t, "-s3.cert="+cert.CertFile, "-s3.key="+cert.KeyFile)
	out := run([]string{"SERVER_ENDPOINT=" + addr, "ACCESS_KEY=TESTER", "SECRET_KEY=secret", "ENABLE_HTTPS=1", "ENABLE_KMS=1", "SSL_CERT_FILE=" + cert.CertFile,
		"MINT_MODE=full", "RUN_ON_FAIL=1", "TMPDIR=" + dir}, filepath.Join(dir, "functional"))
	// The suite reports NotImplemented as NA, and not as FAIL.
	if passed := strings.Count(out, `"status":"PASS"`); passed < chosen || passed != strings.Count(out, `"status":`) || chosen == 0 {
		t.Errorf("%d of %d tests have passed:\n%s", passed, chosen, out)
	}
	t.Logf("%d tests", chosen)
}
