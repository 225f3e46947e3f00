package s3

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/internal/http/httpx"
	"weed/internal/security/audit"
	"weed/s3/request"
	"weed/s3/signature"
)

var proxies = httpx.Networks{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("10.0.0.0/8")}

// through returns a request that a client has signed for one URL, as a proxy passes it on to the gateway.
func (g *gateway) through(who signature.Signer, method, signed, target string, fields ...string) *request.Head {
	h := request.Head{Method: method}
	h.SetTarget(signed)
	if _, err := who.Sign(&h, "UNSIGNED-PAYLOAD", g.time()); err != nil {
		g.t.Fatal(err)
	}
	h.Host = g.host
	h.SetTarget(target)
	return with(&h, fields...)
}

func TestForwardedByAStranger(t *testing.T) {
	g := start(t, Config{Domains: []string{"s3.example.com"}})
	g.as(rootKey, "PUT", "/open", "").want(200, "")
	g.as(rootKey, "PUT", "/open/k", "real").want(200, "")
	g.as(rootKey, "PUT", "/bkt/open/k", "poison").want(200, "")
	g.setPolicy("Allow s3:GetObject bkt/open/*", `Allow s3:ListBucket bkt , "Condition": {"IpAddress": {"aws:SourceIp": "192.0.2.1"}}`)
	const other = "X-Forwarded-Host: bkt.s3.example.com"
	g.as(nobody, "GET", "/open/k", "", other).want(200, "real")
	g.as(nobody, "GET", "/bkt", "", "X-Forwarded-For: 192.0.2.1").want(403, "AccessDenied")
	g.send(with(g.sign(rootKey, "GET", "/open/k", ""), other), "").want(200, "real")
	g.send(with(g.link("GET", "/open/k"), other), "").want(200, "real")
	g.send(g.through(rootKey, "GET", "http://bkt.s3.example.com/open/k", "/open/k", other), "").want(200, "poison")
	g.send(g.through(rootKey, "GET", "http://"+g.host+"/s3/open/k", "/open/k", "X-Forwarded-Prefix: /s3"), "").want(403, "SignatureDoesNotMatch")

	body, kind := formOf("k", "new")
	g.as(nobody, "POST", "/", body, kind, "X-Forwarded-Host: open.s3.example.com").want(403, "-trustedProxies")
	policy := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, `{"expiration": %q, "conditions": [{"bucket": "bkt"}, {"key": "k"}]}`,
		g.time().Add(time.Hour).UTC().Format(time.RFC3339)))
	body, kind = formOf("k", "new", "policy: "+policy, "AWSAccessKeyId: "+rootKey.AccessKey, "signature: "+signV2(rootKey.Secret, policy))
	g.as(nobody, "POST", "/", body, kind, "X-Forwarded-Host: open.s3.example.com").want(403, "AccessDenied")
	g.as(nobody, "POST", "/", body, kind, other, "X-Forwarded-Proto: https").want(204, "").has("Location: http://bkt.s3.example.com/k")
	g.holds("/open/k", "real")
}

func TestForwardedByAProxy(t *testing.T) {
	g := start(t, Config{Domains: []string{"s3.example.com"}, Guard: &httpx.Guard{Proxies: proxies}})
	g.as(rootKey, "PUT", "/bkt/k", "x").want(200, "")
	g.setPolicy(`Allow s3:GetObject bkt/* , "Condition": {"IpAddress": {"aws:SourceIp": "192.0.2.1"}, "Bool": {"aws:SecureTransport": true}}`)
	const host, https = "X-Forwarded-Host: bkt.s3.example.com", "X-Forwarded-Proto: https"
	g.as(nobody, "GET", "/k", "", host, https, "X-Forwarded-For: 192.0.2.1, 10.0.0.7").want(200, "x")
	g.as(nobody, "GET", "/k", "", host, https, "X-Forwarded-For: 192.0.2.1, 198.51.100.1").want(403, "AccessDenied")
	g.as(nobody, "GET", "/k", "", host, "X-Forwarded-For: 192.0.2.1").want(403, "AccessDenied")

	under := []string{"X-Forwarded-Host: example.com", "X-Forwarded-Prefix: /s3/", https}
	g.send(g.through(rootKey, "GET", "https://example.com/s3/bkt/k", "/bkt/k", under...), "").want(200, "x")
	g.send(g.through(rootKey, "GET", "https://example.com/other/bkt/k", "/bkt/k", under...), "").want(403, "SignatureDoesNotMatch")
	g.send(g.through(rootKey, "PUT", "https://example.com/s3/open", "/open", under...), "").want(200, "").has("Location: /s3/open")
	expires := fmt.Sprint(g.time().Unix() + 60)
	v2 := url.Values{"AWSAccessKeyId": {rootKey.AccessKey}, "Expires": {expires}, "Signature": {signV2(rootKey.Secret, "GET\n\n\n"+expires+"\n/s3/bkt/a%2Bb")}}
	g.as(nobody, "GET", "/bkt/a+b?"+v2.Encode(), "", under...).want(404, "NoSuchKey")
	body, kind := formOf("a b", "x")
	g.as(nobody, "POST", "/open", body, append(under, kind)...).want(204, "").has("Location: https://example.com/s3/open/a%20b")
}

// Mail programs and scripts damage links. The log must not keep what is needed to repair them.
func TestLogsKeepNoSignatureOfADamagedLink(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	log, err := audit.Open(path, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = log.Close() })
	g := start(t, Config{Guard: &httpx.Guard{Audit: log, AccessLog: log}})
	const query = "versionId=null&X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Security-Token=hunter1&X-Amz-Signature=hunter2"
	targets := []string{"?" + url.QueryEscape(query), url.QueryEscape("?" + query), "?other=hunter3&versionId=shown"}
	for _, and := range []string{"&amp;", "&%2338;", ";", "%26", "%2526", "%5Cu0026"} {
		targets = append(targets, "?"+strings.ReplaceAll(query, "&", and))
	}
	for _, target := range targets {
		g.as(nobody, "PUT", "/bkt/k"+target, "x")
	}
	text, _ := os.ReadFile(path)
	if strings.Contains(string(text), "hunter") || strings.Count(string(text), `"method":"PUT","path":"/bkt/k`) != len(targets) || !strings.Contains(string(text), "other&versionId=shown") {
		t.Errorf("the logs have:\n%s", text)
	}
}

func TestAuditLog(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit")
	log, err := audit.Open(path, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = log.Close() })
	g := start(t, Config{Guard: &httpx.Guard{Audit: log, Proxies: proxies}})
	g.as(rootKey, "PUT", "/bkt/k", "x", "X-Forwarded-For: 198.51.100.1, 192.0.2.1").want(200, "")
	g.as(reader, "GET", "/bkt/k", "").want(200, "x")
	g.as(writer, "GET", "/bkt/k", "").want(403, "")
	g.as(nobody, "GET", "/bkt/k", "").want(403, "")
	g.as(rootKey, "PUT", "/bkt/copy", "", "x-amz-copy-source: /bkt/k").want(200, "")
	g.as(reader, "PUT", "/bkt/copy", "", "x-amz-copy-source: /bkt/k").want(403, "")
	g.as(writer, "PUT", "/bkt/own/k", "x", "Content-MD5: x").want(400, "InvalidDigest")
	g.as(writer, "POST", "/bkt?delete", "<Delete><Object><Key>own/k</Key></Object><Object><Key>k</Key></Object></Delete>").want(200, "")
	g.as(signature.Signer{AccessKey: "READER", Secret: "guess", Region: "x"}, "GET", "/bkt/k", "").want(403, "")
	g.send(with(g.link("GET", "/bkt/k"), "x-amz-unsigned: 1"), "").want(403, "")
	_, next := g.dial(g.sign(reader, "PUT", "/bkt/k", "", "Expect: 100-continue", "Content-Length: 9"))
	next().want(403, "")
	want := []string{
		"root ROOT 127.0.0.1 200 [CreateBucket bkt/]",
		"root ROOT 192.0.2.1 200 [PutObject bkt/k]",
		"writer WRITER 127.0.0.1 403 [GetObject bkt/k]",
		"anonymous  127.0.0.1 403 [GetObject bkt/k]",
		"root ROOT 127.0.0.1 200 [CopyObject bkt/copy from bkt/k]",
		"reader READER 127.0.0.1 403 [CopyObject bkt/copy from bkt/k]",
		"writer WRITER 127.0.0.1 400 [PutObject bkt/own/k]",
		"writer WRITER 127.0.0.1 200 [DeleteObjects bkt/ deleted own/k refused k]",
		"a wrong login  127.0.0.1 403 [GetObject bkt/k]",
		"an unverified signature  127.0.0.1 403 [GetObject bkt/k]",
		"reader READER 127.0.0.1 403 [PutObject bkt/k]",
	}
	text, _ := os.ReadFile(path)
	var got []string
	for line := range strings.Lines(string(text)) {
		var e audit.Event
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatal(err)
		}
		got = append(got, fmt.Sprintf("%s %s %s %d %v", e.Who, e.AccessKey, e.From, e.Status, e.Names))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the log has:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
