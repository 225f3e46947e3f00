package seaweed

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"weed/internal/security/trust"
)

func readSecurity(t *testing.T, text string, environment ...string) (*Security, error) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "security.toml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return ReadSecurity([]string{t.TempDir(), dir}, environment)
}

func TestSecurity(t *testing.T) {
	got, err := readSecurity(t, "\ufeff"+strings.ReplaceAll(`
[jwt.signing]
key = "from the file"
expires_after_seconds = 20
[jwt.signing.read]
key = ""
expires_after_seconds = 5
[jwt.filer_signing.read]
key = "files"
[access]
ui = true
[filer.expose_directory_metadata]
enabled = false
[https.filer]
cert = "c"
key = "k"
ca = "a"
[https.client]
enabled = false
ca = "a"
[s3.sse]
kek = ""
[guard]
white_list = ["10.0.0.1", "10.1.0.0/16"]
`, "\n", "\r\n"), "WEED_JWT_SIGNING_KEY=blobs", "WEED_SECRET_FILE=x", "WEED_ACCESS_KEY=x", "HTTPS_PROXY=x")
	if err != nil {
		t.Fatal(err)
	}
	want := &Security{File: got.File, Keys: trust.ForeignKeys{WriteBlobs: "blobs", ReadFiles: "files"}, TokenLife: 20 * time.Second,
		WhiteList: "10.0.0.1,10.1.0.0/16", NoListing: true, HTTPS: map[string]HTTPS{"filer": {"c", "k", "a"}}, Closes: "WEED_JWT_SIGNING_KEY"}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
	if got, err := readSecurity(t, "grpc.volume.cert = 'c'"); err != nil || !strings.HasPrefix(got.Closes, "grpc.volume.cert in ") {
		t.Errorf("%+v, %v", got, err)
	}
}

// What can't be honoured is named, without its value.
func TestSecurityRefused(t *testing.T) {
	for text, want := range map[string]string{
		"s3.sse.kek = 'hidden'":                                      "s3.sse.kek in",
		"jwt.singing.key = 'hidden'":                                 "jwt.singing.key in",
		"[jwt.signing]\nkey = hidden":                                "line 2 is not TOML",
		"[jwt.signing]\nkey = 'k'\nexpires_after_seconds = 'hidden'": "not a number of seconds",
	} {
		if _, err := readSecurity(t, text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%q: %v", text, err)
		}
	}
}
