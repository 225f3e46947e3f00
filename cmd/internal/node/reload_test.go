package node

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/test/testcert"
	"weed/s3"
)

func TestFailedCertificateLoadIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		cert, err := testcert.Write(dir)
		if err != nil {
			t.Fatal(err)
		}
		var files reloader
		if _, err := files.tlsConfig(serverFiles{cert: cert.CertFile, key: cert.KeyFile}); err != nil {
			t.Fatal(err)
		}
		loader := files.certificates[0]
		first := loader.chain()[0]

		// The renewed key is unusable at first, and its repair leaves the size, the time and the mode unchanged, as chown would.
		_, err = testcert.Write(dir)
		key, readErr := os.ReadFile(cert.KeyFile)
		writeKey := func(content []byte) error {
			return errors.Join(os.WriteFile(cert.KeyFile, content, 0o600), os.Chtimes(cert.KeyFile, time.Unix(1, 0), time.Unix(1, 0)))
		}
		if err := errors.Join(err, readErr, writeKey(bytes.Repeat([]byte("x"), len(key)))); err != nil {
			t.Fatal(err)
		}
		if !loader.chain()[0].Equal(first) {
			t.Fatal("a bad key has replaced the certificate")
		}
		if err := writeKey(key); err != nil {
			t.Fatal(err)
		}
		time.Sleep(certificateRetry)
		if loader.chain()[0].Equal(first) {
			t.Error("the failed load was not retried")
		}
	})
}

func writeIdentity(t *testing.T, file, accessKey string) {
	t.Helper()
	text := `{"identities": [{"name": "app", "credentials": [{"accessKey": "` + accessKey + `", "secretKey": "secret"}], "actions": ["Read"]}]}`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestReloadKeepsTheKeysOfOtherSources(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "ENV")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "another secret")
	flags := s3Flags{config: filepath.Join(t.TempDir(), "s3.json")}
	writeIdentity(t, flags.config, "OLD")
	var files reloader
	keys, err := flags.identities(&files)
	if err := errors.Join(err, keys.addFirstKey(s3.Key{AccessKey: "FIRST", Secret: "a third secret"})); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct{ inFile, logged, valid string }{
		{"NEW", "reloaded the identities", "NEW ENV FIRST"},
		{`"`, "were not reloaded", "NEW ENV FIRST"},
		{"ENV", "has another secret elsewhere", "NEW ENV FIRST"},
		{"FIRST", "has another secret elsewhere", "NEW ENV FIRST"},
		{"OLD", "reloaded the identities", "OLD ENV FIRST"},
	} {
		writeIdentity(t, flags.config, step.inFile)
		var log strings.Builder
		files.reload(slog.New(slog.NewTextHandler(&log, nil)))
		var valid []string
		for _, accessKey := range []string{"OLD", "NEW", "ENV", "FIRST"} {
			if _, found := keys.current().Secret(accessKey); found {
				valid = append(valid, accessKey)
			}
		}
		if strings.Join(valid, " ") != step.valid || !strings.Contains(log.String(), step.logged) {
			t.Errorf("with %s in the file, the keys are %v, want %s; log: %s", step.inFile, valid, step.valid, &log)
		}
	}
}

// A child of -disks may be restarted while a file is bad. It must serve its disk, and load the file later.
func TestChildStartsWithBadFiles(t *testing.T) {
	dir := t.TempDir()
	flags := s3Flags{config: filepath.Join(dir, "s3.json")}
	pair := serverFiles{cert: filepath.Join(dir, "cert.pem"), key: filepath.Join(dir, "key.pem")}
	files := reloader{isChild: true}
	keys, keysErr := flags.identities(&files)
	config, err := files.tlsConfig(pair)
	if err := errors.Join(keysErr, err); err != nil {
		t.Fatal(err)
	}
	if _, err := config.GetConfigForClient(nil); err == nil || keys.HasKeys() {
		t.Error("a client is accepted without the files")
	}
	writeIdentity(t, flags.config, "APP")
	if _, err := testcert.Write(dir); err != nil {
		t.Fatal(err)
	}
	files.reload(slog.New(slog.DiscardHandler))
	if _, err := config.GetConfigForClient(nil); err != nil || !keys.HasKeys() {
		t.Errorf("the corrected files are not in effect: %v", err)
	}
}
