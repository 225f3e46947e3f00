package trust

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"weed/internal/blob"
	"weed/internal/security/secret"
)

// serve answers connections by what TLS says of them, and returns its address.
func serve(t *testing.T, trust *Trust) string {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				if trust == nil { // like a server without TLS
					_, _ = conn.Read(make([]byte, 1))
					fmt.Fprint(conn, "HTTP/1.1 400 Bad Request\r\n\r\n")
					return
				}
				secured := tls.Server(conn, trust.Server())
				if secured.Handshake() == nil {
					fmt.Fprint(secured, secured.ConnectionState().NegotiatedProtocol)
					_ = secured.Close()
				}
			}()
		}
	}()
	return ln.Addr().String()
}

// talk dials, and returns what the server says.
func talk(from *Trust, to string) (string, error) {
	conn, err := from.Dial(context.Background(), &net.Dialer{Timeout: 10 * time.Second}, to, Raft)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if _, secured := conn.(*tls.Conn); !secured {
		return "plain", nil
	}
	text, err := io.ReadAll(conn)
	return string(text), err
}

func parse(t *testing.T, secrets ...*secret.Secret) *secret.Secret {
	t.Helper()
	text := ""
	for _, s := range secrets {
		text += s.Text() + "\n"
	}
	s, err := secret.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestDial: who has the secret gets through, in each step of its change, and nobody else.
func TestDial(t *testing.T) {
	t.Parallel()
	a, b := secret.New(), secret.New()
	for _, c := range []struct {
		name             string
		client, server   *secret.Secret
		mode             Mode
		want             string
		err              error
		refusedByTheirs  bool // TLS 1.3 tells that with the first read
		serverHasNothing bool
	}{
		{name: "same", client: a, server: a, want: Raft},
		{name: "other", client: a, server: b, err: ErrStranger},
		{name: "other, optional", client: a, server: b, mode: Optional, want: "plain"},
		{name: "server without", client: a, serverHasNothing: true, err: ErrOpen},
		{name: "server without, optional", client: a, serverHasNothing: true, mode: Optional, want: "plain"},
		{name: "server accepts another", client: a, server: parse(t, a, b), want: Raft},
		{name: "client accepts another", client: parse(t, a, b), server: a, want: Raft},
		{name: "server signs by the new one", client: parse(t, a, b), server: parse(t, b, a), want: Raft},
		{name: "client signs by the new one, which the server does not know", client: parse(t, b, a), server: a, want: Raft},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var server *Trust
			if !c.serverHasNothing {
				server = New(c.server, Required)
			}
			if got, err := talk(New(c.client, c.mode), serve(t, server)); got != c.want || !errors.Is(err, c.err) {
				t.Errorf("%q, %v", got, err)
			}
		})
	}
}

// TestClientNeedsCertificate: TLS alone is no right.
func TestClientNeedsCertificate(t *testing.T) {
	t.Parallel()
	conn, err := tls.Dial("tcp", serve(t, New(secret.New(), Required)), &tls.Config{InsecureSkipVerify: true, ServerName: Name, NextProtos: []string{HTTP}}) //nolint:gosec // like an attacker
	if err != nil {
		return // refused at once
	}
	defer conn.Close()
	if text, err := io.ReadAll(conn); err == nil || len(text) > 0 {
		t.Errorf("served: %q, %v", text, err)
	}
}

// TestFile: another secret in the file holds within a second, and a broken file changes nothing.
func TestFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "secret")
	first, second := secret.New(), secret.New()
	if err := secret.Write(path, first); err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	trust, err := Open(path, Required, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	trust.now = func() time.Time { return now }
	fid := blob.FileID{Volume: 1, Key: 2, Cookie: 3}
	write := func(text string) {
		t.Helper()
		now = now.Add(time.Second)
		if err := errors.Join(os.WriteFile(path, []byte(text), 0o600), os.Chtimes(path, now, now)); err != nil {
			t.Fatal(err)
		}
	}
	signs := func(s *secret.Secret) {
		t.Helper()
		theirs := New(s, Required)
		theirs.now = trust.now
		if _, err := theirs.Check(Write, trust.Sign(Write, fid, 1, Life), fid); err != nil {
			t.Error(err)
		}
	}
	signs(first)
	write(second.Text() + "\n" + first.Text())
	signs(second)
	write("broken " + second.Text()[:40])
	signs(second)
	if text := log.String(); !strings.Contains(text, "stays as it was") || strings.Contains(text, second.Text()[14:40]) {
		t.Error(text)
	}

	// chmod changes neither the time nor the size of the file.
	write(first.Text())
	for _, step := range []struct {
		mode   os.FileMode
		signer *secret.Secret
	}{{0o644, second}, {0o644, second}, {0o600, first}} {
		if err := os.Chmod(path, step.mode); err != nil {
			t.Fatal(err)
		}
		now = now.Add(time.Second)
		signs(step.signer)
	}
	if n := strings.Count(log.String(), "stays as it was"); n != 2 {
		t.Errorf("two failures were logged %d times", n)
	}
}

func TestTokens(t *testing.T) {
	t.Parallel()
	s := secret.New()
	trust, now := New(s, Required), time.Now().Truncate(time.Second)
	trust.now = func() time.Time { return now }
	fid := blob.FileID{Volume: 3, Key: 100, Cookie: 0xabcd}
	at := func(d time.Duration, use Use, count uint64) string {
		other := New(s, Required)
		other.now = func() time.Time { return now.Add(d) }
		return other.Sign(use, fid, count, Life)
	}
	forge := func(head, body string, key []byte) string {
		text := base64.RawURLEncoding.EncodeToString([]byte(head)) + "." + base64.RawURLEncoding.EncodeToString([]byte(body))
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(text))
		return text + "." + base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
	}
	const hs256 = `{"alg":"HS256","typ":"JWT"}`
	body := fmt.Sprintf(`{"fid":%q,"exp":%d}`, fid, now.Add(Life).Unix())
	key := s.Key(purposes[Write])
	good := trust.Sign(Write, fid, 1, Life)
	unsigned := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + base64.RawURLEncoding.EncodeToString([]byte(body)) + "."
	with := func(change func(*blob.FileID)) blob.FileID {
		f := fid
		change(&f)
		return f
	}
	for _, c := range []struct {
		name, token string
		fid         blob.FileID
		want        string // of the error, "" for none
	}{
		{"good", good, fid, ""},
		{"as SeaweedFS has it", forge(hs256, body, key), fid, ""},
		{"a clock that is a little off", at(5*time.Second, Write, 1), fid, ""},
		{"the last of three", at(0, Write, 3), with(func(f *blob.FileID) { f.Key += 2 }), ""},
		{"none", "", fid, "there is none"},
		{"garbage", "a.b.c", fid, "malformed"},
		{"cut short", good[:len(good)-1], fid, "malformed"},
		{"past the last of three", at(0, Write, 3), with(func(f *blob.FileID) { f.Key += 3 }), "another blob"},
		{"before the first", at(0, Write, 3), with(func(f *blob.FileID) { f.Key-- }), "another blob"},
		{"another volume", good, with(func(f *blob.FileID) { f.Volume++ }), "another blob"},
		{"another cookie", good, with(func(f *blob.FileID) { f.Cookie++ }), "another blob"},
		{"no blob", forge(hs256, strings.Replace(body, fid.String(), "", 1), key), fid, "malformed"},
		{"to read", at(0, Read, 1), fid, "somebody else"},
		{"another secret", New(secret.New(), Required).Sign(Write, fid, 1, Life), fid, "somebody else"},
		{"expired", at(-2*time.Minute, Write, 1), fid, "expired 1m0s ago"},
		{"signed in the future", at(time.Hour, Write, 1), fid, "set the clocks"},
		{"for ever", forge(hs256, fmt.Sprintf(`{"fid":%q}`, fid), key), fid, "has no expiry"},
		{"no algorithm", unsigned, fid, "malformed"},
		{"none, but signed", forge(`{"alg":"none","typ":"JWT"}`, body, key), fid, "malformed"},
		{"another algorithm", forge(`{"alg":"RS256","typ":"JWT"}`, body, key), fid, "malformed"},
		{"a longer one", forge(`{"alg":"HS512","typ":"JWT"}`, body, key), fid, "malformed"},
	} {
		_, err := trust.Check(Write, c.token, c.fid)
		if c.want == "" && err != nil || c.want != "" && (!errors.Is(err, ErrToken) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
		if err != nil && c.token != "" && strings.Contains(err.Error(), c.token) {
			t.Errorf("%s: the error has the token", c.name)
		}
	}
	both := New(parse(t, secret.New(), s), Required)
	both.now = trust.now
	if _, err := both.Check(Write, good, fid); err != nil {
		t.Errorf("signed by the second secret: %v", err)
	}
}

// FuzzClaims: a token says what was signed, also to package jwt, and no text breaks the parser.
func FuzzClaims(f *testing.F) {
	f.Add(`{"fid":"3,01","exp":1,"sub":"%`, uint64(1))
	f.Add(`certificate é","n":99`, uint64(1)<<63)
	s := secret.New()
	trust, fid := New(s, Required), blob.FileID{Volume: 3, Key: 100, Cookie: 0xabcd}
	f.Fuzz(func(t *testing.T, who string, count uint64) {
		parseClaims(who, new(subject))
		token := trust.SignFor(who, Write, fid, count, time.Hour)
		c, ok := trust.get().tokens[Write].read(token)
		_, err := jwt.Parse(token, func(*jwt.Token) (any, error) { return s.Key(purposes[Write]), nil })
		if !ok || err != nil || c.who != who || c.fid != fid || max(c.count, 1) != max(count, 1) || c.expires != c.issued+3600 {
			t.Errorf("%+v, %v, %v", c, ok, err)
		}
	})
}

// Claims are decoded in memory that the next token uses again.
func TestSubjectOutlivesCheck(t *testing.T) {
	trust, fid := New(secret.New(), Required), blob.FileID{Volume: 3, Key: 100, Cookie: 0xabcd}
	who, err := trust.Check(Write, trust.SignFor("alice", Write, fid, 1, Life), fid)
	trust.SignFor("bob", Write, fid, 1, Life)
	if who != "alice" || err != nil {
		t.Errorf("%q, %v", who, err)
	}
}

func TestBearer(t *testing.T) {
	for field, want := range map[string]string{"Bearer x": "x", "BEARER x ": "x", "Basic x": "", "": "", "Bearer": ""} {
		if got := Bearer(field); got != want {
			t.Errorf("%q: %q", field, got)
		}
	}
}

func BenchmarkTokens(b *testing.B) {
	trust, fid := New(secret.New(), Required), blob.FileID{Volume: 3, Key: 100, Cookie: 0xabcd}
	b.Run("sign", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			trust.Sign(Write, fid, 1, Life)
		}
	})
	b.Run("check", func(b *testing.B) {
		b.ReportAllocs()
		token := trust.Sign(Write, fid, 1, Life)
		for b.Loop() {
			if _, err := trust.Check(Write, token, fid); err != nil {
				b.Fatal(err)
			}
		}
	})
}

func TestStoppingServerIsNotTakenForAnOpenOne(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		if conn, err := ln.Accept(); err == nil {
			_, _ = ln.Close(), conn.Close()
		}
	}()
	optional, address := New(secret.New(), Optional), ln.Addr().String()
	if _, err := optional.Dial(t.Context(), &net.Dialer{}, address, HTTP); err == nil || optional.open.has(address, optional.now()) {
		t.Errorf("the server is remembered as open: %v", err)
	}
}

func TestBusyServerIsNotTakenForAnOpenOne(t *testing.T) {
	t.Parallel()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	optional, address := New(secret.New(), Optional), ln.Addr().String()
	if _, err := optional.Dial(t.Context(), &net.Dialer{Timeout: 1500 * time.Millisecond}, address, HTTP); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("a server that stands still: %v", err)
	}
	go func() { // now it responds to plain HTTP, and to nothing else
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			go func() {
				defer conn.Close()
				first := make([]byte, 1)
				if _, _ = conn.Read(first); first[0] == 'G' {
					_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
				}
				_, _ = io.Copy(io.Discard, conn)
			}()
		}
	}()
	conn, err := optional.Dial(t.Context(), &net.Dialer{Timeout: time.Minute}, address, HTTP)
	if err != nil || !optional.open.has(address, optional.now()) {
		t.Fatalf("a server that ignores handshakes: %v", err)
	}
	_ = conn.Close()
}
