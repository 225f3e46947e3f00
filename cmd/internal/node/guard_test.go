package node

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"weed/cmd/internal/cli"
	"weed/internal/security/secret"
	"weed/internal/test/testcert"
	"weed/internal/wire"
)

// A server does not start with protection that would not hold. `weed server` takes its own secret for it.
func TestProtectionNeedsASecret(t *testing.T) {
	cert, err := testcert.Write(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		flags     nodeFlags
		key, want string
		closes    bool
	}{
		{nodeFlags{}, "k", "WEED_JWT_SIGNING_KEY protects", true},
		{nodeFlags{exposure: exposureFlags{closed: true}}, "", "-closed needs a secret", true},
		{nodeFlags{readTokens: true}, "", "-readTokens needs a secret", true},
		{nodeFlags{guard: guardFlags{tls: serverFiles{cert: cert.CertFile, key: cert.KeyFile}}}, "", "need a secret to reach each other", false},
	} {
		t.Setenv("WEED_JWT_SIGNING_KEY", c.key)
		if _, err := c.flags.protection([]string{"volume"}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v, want %s", err, c.want)
		}
		c.flags.wholeStore = true
		p, err := c.flags.protection([]string{"volume"})
		if err != nil || p.adopt(nil) == nil || p.adopt(secret.New()) != nil || p.guard.Closed() != c.closes {
			t.Errorf("%s: weed server has %+v, %v", c.want, p.guard, err)
		}
	}
}

func TestCertificateIsReadAgain(t *testing.T) {
	dir := t.TempDir()
	cert, err := testcert.Write(dir)
	if err != nil {
		t.Fatal(err)
	}
	_ = os.Chtimes(cert.CertFile, time.Unix(1, 0), time.Unix(1, 0)) // the next one may come within the same tick of the file system
	config, err := new(reloader).tlsConfig(serverFiles{cert: cert.CertFile, key: cert.KeyFile, clientCA: cert.CertFile})
	if err != nil {
		t.Fatal(err)
	}
	get := func() *tls.Config {
		now, _ := config.GetConfigForClient(nil)
		return now
	}
	first := get()
	if _ = os.Remove(cert.KeyFile); get() != first {
		t.Error("half a renewal is used")
	}
	if cert, err = testcert.Write(dir); err != nil || get().Certificates[0].Leaf.Equal(first.Certificates[0].Leaf) || !get().ClientCAs.Equal(cert.Trust) {
		t.Errorf("the old files are used: %v", err)
	}
}

func TestSecretIsNotForgottenOrShown(t *testing.T) {
	closed := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(wire.HeaderRefusal, string(wire.RefusedNoSecret))
		http.Error(w, `{"error": "tools take -secretFile"}`, http.StatusUnauthorized)
	}))
	defer closed.Close()
	p, err := new(nodeFlags).protection(nil)
	for tries := 0; err == nil && tries < 100; tries++ { // on a busy machine the master may be too slow
		err = p.join(t.Context(), []string{closed.Listener.Addr().String()}, nil, cli.NewLogger())
	}
	if err == nil || !strings.Contains(err.Error(), "would be open") {
		t.Errorf("a server without the secret: %v", err)
	}
	text := secret.New().Text()
	if _, err := (&SecretFlag{file: text}).given(); err == nil || strings.Contains(err.Error(), text) {
		t.Errorf("the secret in the place of its file: %v", err)
	}
}
