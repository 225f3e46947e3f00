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
		flags   nodeFlags
		hasS3   bool
		want    string // of the log, "" for nothing
		exposed bool
	}{
		{nodeFlags{ip: "127.0.0.1"}, true, "", false},
		{nodeFlags{ip: "10.0.0.1"}, false, "level=WARN msg=\"anyone who can reach this server may read, write, delete and administer", true},
		{nodeFlags{ip: "127.0.0.1", bind: "0.0.0.0"}, false, "address=0.0.0.0", true},
		{nodeFlags{ip: "10.0.0.1", whiteList: "10.0.0.0/8"}, false, "", true},
		{nodeFlags{ip: "10.0.0.1", whiteList: "10.0.0.0/8"}, true, "level=ERROR msg=\"the S3 keys do not protect", true},
		{nodeFlags{ip: "10.0.0.1", secret: SecretFlag{file: file}}, true, "", false},
		{nodeFlags{ip: "10.0.0.1", secret: SecretFlag{file: file, optional: true}}, false, "without -secretOptional", true},
		{nodeFlags{ip: "10.0.0.1", wholeStore: true}, true, "add -closed", true},
		{nodeFlags{ip: "10.0.0.1", wholeStore: true, exposure: exposureFlags{closed: true}}, true, "", false},
		{nodeFlags{ip: "10.0.0.1", wholeStore: true, exposure: exposureFlags{open: true}}, true, "", false},
		{nodeFlags{ip: "10.0.0.1", wholeStore: true, readTokens: true}, true, "", false},
	} {
		var log strings.Builder
		var err error
		if c.flags.protected, err = c.flags.protection(nil); err != nil {
			t.Fatal(err)
		}
		c.flags.warnOpen(c.hasS3, slog.New(slog.NewTextHandler(&log, nil)))
		if got := log.String(); !strings.Contains(got, c.want) || (c.want == "") != (got == "") || strings.Count(got, "\n") > 1 {
			t.Errorf("%+v: %q, want %q", c.flags, got, c.want)
		}
		if err := c.flags.protected.adopt(secret.New()); err != nil || c.flags.protected.guardOf("master").Exposed != c.exposed {
			t.Errorf("%+v: exposed is not %v: %v", c.flags, c.exposed, err)
		}
	}
}
