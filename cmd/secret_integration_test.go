//go:build integration

package cmd

import (
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/security/secret"
)

func TestSecret(t *testing.T) {
	code, printed, stderr := run(t, "secret")
	dir := t.TempDir()
	t.Chdir(dir)
	file := filepath.Join(dir, "sub", "cluster.secret")
	if s, err := secret.Parse(printed); code != exitOK || err != nil || s.Text()+"\n" != printed {
		t.Fatal(code, err, stderr)
	}
	if code, stdout, stderr := run(t, "secret", "-o="+file); code != exitOK || !strings.Contains(stdout, file) {
		t.Fatal(code, stdout, stderr)
	}
	if _, err := secret.Read(file); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := run(t, "secret", "-o="+file); code != exitFailure || !strings.Contains(stderr, "already exists") {
		t.Error(code, stderr)
	}
}
