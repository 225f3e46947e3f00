package node

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/security/secret"
	"weed/internal/test/testfiles"
)

func TestFindSecret(t *testing.T) {
	t.Chdir(t.TempDir())
	printed, kept, file := secret.New().Text()+"\n", secret.New(), "other.secret"
	if err := secret.Write(file, kept); err != nil {
		t.Fatal(err)
	}
	flag := SecretFlag{}
	if s, err := flag.Find(); s != nil || err != nil {
		t.Error("found without one:", s, err)
	}
	testfiles.Write(t, usualSecret, []byte(printed))
	if err := os.Chmod(usualSecret, 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := flag.Find(); err == nil || !strings.Contains(err.Error(), "chmod 600 "+usualSecret) {
		t.Error(err)
	}
	t.Setenv(secretVariable, "nonsense")
	if _, err := flag.Find(); err == nil || !strings.Contains(err.Error(), secretVariable) || strings.Contains(err.Error(), "nonsense") {
		t.Error(err)
	}
	t.Setenv(secretVariable, printed)
	if s, err := flag.Find(); err != nil || s.Text()+"\n" != printed {
		t.Error(err)
	}
	flag.file = file
	if s, err := flag.Find(); err != nil || s.Text() != kept.Text() {
		t.Error("the file of the flag does not come first:", err)
	}
}

// TestWarnOpen: one line says what is open to anyone who can reach a server, and none comes where nobody can.
func TestWarnOpen(t *testing.T) {
	t.Setenv(secretVariable, "")
	file := filepath.Join(t.TempDir(), "cluster.secret")
	if err := secret.Write(file, secret.New()); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		flags nodeFlags
		want  string // of the log, "" for nothing
	}{
		{nodeFlags{ip: "127.0.0.1"}, ""},
		{nodeFlags{ip: "10.0.0.1"}, "may read, write, delete and administer: "},
		{nodeFlags{ip: "127.0.0.1", bind: "0.0.0.0"}, "address=0.0.0.0"},
		{nodeFlags{ip: "10.0.0.1", whiteList: "10.0.0.0/8"}, ""},
		{nodeFlags{ip: "10.0.0.1", secret: SecretFlag{file: file}}, ""},
		{nodeFlags{ip: "10.0.0.1", secret: SecretFlag{file: file, optional: true}}, "without -secretOptional"},
	} {
		var log strings.Builder
		c.flags.warnOpen(slog.New(slog.NewTextHandler(&log, nil)))
		if got := log.String(); !strings.Contains(got, c.want) || (c.want == "") != (got == "") || strings.Count(got, "\n") > 1 {
			t.Errorf("%+v: %q, want %q", c.flags, got, c.want)
		}
	}
}
