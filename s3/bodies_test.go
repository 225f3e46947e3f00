package s3

import (
	"bufio"
	"crypto/hmac"
	"crypto/md5"
	"crypto/sha1" //nolint:gosec // signature version 2
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weed/s3/request"
)

func signV2(secret, text string) string {
	mac := hmac.New(sha1.New, []byte(secret))
	_, _ = io.WriteString(mac, text)
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// Content-MD5 is compared with the MD5 that the filer computes for the ETag, over all chunks.
func TestContentMD5(t *testing.T) {
	g := start(t, Config{})
	id, content := g.begin("/bkt/up"), strings.Repeat("x", 5<<20)
	sum := md5.Sum([]byte(content))
	field := "Content-MD5: " + base64.StdEncoding.EncodeToString(sum[:])
	for _, target := range []string{"/bkt/k", "/bkt/up?partNumber=1&uploadId=" + id} {
		g.as(rootKey, "PUT", target, content, field).want(200, "")
		g.as(rootKey, "PUT", target, content+"y", field).want(400, "BadDigest")
	}
	g.holds("/bkt/k", content)
	g.as(rootKey, "GET", "/bkt/up?uploadId="+id, "").want(200, "<Size>5242880</Size>")
}

// TestBadBodies sends contents that are not what their heads say, to objects and to parts: nothing changes.
func TestBadBodies(t *testing.T) {
	g := start(t, Config{})
	id := g.begin("/bkt/up")
	for _, target := range []string{"/bkt/k", "/bkt/up?partNumber=1&uploadId=" + id} {
		for _, c := range []struct {
			payload, body, want string
			fields              []string
		}{
			{"UNSIGNED-PAYLOAD", "x", "BadDigest", []string{"Content-MD5: " + base64.StdEncoding.EncodeToString(make([]byte, 16))}},
			{"UNSIGNED-PAYLOAD", "x", "InvalidDigest", []string{"Content-MD5: x"}},
			{"UNSIGNED-PAYLOAD", "x", "BadDigest", []string{"x-amz-checksum-crc32: AAAAAA=="}},
			{strings.Repeat("0", 64), "x", "XAmzContentSHA256Mismatch", nil},
			{"STREAMING-UNSIGNED-PAYLOAD-TRAILER", "1\r\nx\r\n0\r\nx-amz-checksum-crc32:AAAAAA==\r\n\r\n", "BadDigest",
				[]string{"x-amz-decoded-content-length: 1", "x-amz-trailer: x-amz-checksum-crc32"}},
			{"STREAMING-UNSIGNED-PAYLOAD-TRAILER", "1\r\nxy\r\n0\r\n\r\n", "IncompleteBody", []string{"x-amz-decoded-content-length: 1"}},
			{"STREAMING-UNSIGNED-PAYLOAD-TRAILER", "2\r\nxy\r\n0\r\n\r\n", "IncompleteBody", []string{"x-amz-decoded-content-length: 3"}},
			{"STREAMING-UNSIGNED-PAYLOAD-TRAILER", "2\r\nx", "IncompleteBody", []string{"x-amz-decoded-content-length: 2"}},
			{"STREAMING-AWS4-HMAC-SHA256-PAYLOAD", "1;chunk-signature=" + strings.Repeat("0", 64) + "\r\nx\r\n0;chunk-signature=" + strings.Repeat("0", 64) + "\r\n\r\n",
				"SignatureDoesNotMatch", []string{"x-amz-decoded-content-length: 1"}},
		} {
			h := request.Head{Method: "PUT", Host: g.host}
			h.SetTarget(target)
			for _, f := range c.fields {
				name, value, _ := strings.Cut(f, ": ")
				h.Fields = append(h.Fields, request.Field{Name: name, Value: value})
			}
			if _, err := rootKey.Sign(&h, c.payload, g.time()); err != nil {
				t.Fatal(err)
			}
			if a := g.send(&h, c.body); a.status < 400 || !strings.Contains(a.body, "<Code>"+c.want+"</Code>") {
				t.Errorf("%s %s %q %q: %d %s, want %s", target, c.payload, c.fields, c.body, a.status, a.body, c.want)
			}
		}
	}
	g.holds("/bkt/k", "")
	if a := g.as(rootKey, "GET", "/bkt/up?uploadId="+id, "").want(200, ""); strings.Contains(a.body, "<Part>") {
		t.Errorf("a part was kept: %s", a.body)
	}
}

// TestBrokenOffBody ends the connection, or falls silent, in the middle of a body and before it.
func TestBrokenOffBody(t *testing.T) {
	g := start(t, Config{IdleTimeout: time.Second})
	h := request.Head{Method: "PUT", Host: g.host, Path: "/bkt/k"}
	if _, err := rootKey.Sign(&h, "UNSIGNED-PAYLOAD", g.time()); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		sent, want string
		ends       bool
	}{{"half", "IncompleteBody", true}, {"", "IncompleteBody", true}, {"half", "RequestTimeout", false}, {"", "RequestTimeout", false}} {
		text := fmt.Sprintf("PUT /bkt/k HTTP/1.1\r\nHost: %s\r\nContent-Length: 10\r\n", g.host)
		for _, f := range h.Fields {
			text += f.Name + ": " + f.Value + "\r\n"
		}
		conn, err := net.Dial("tcp", g.host)
		if err != nil {
			t.Fatal(err)
		}
		if _, err = io.WriteString(conn, text+"\r\n"+c.sent); err == nil && c.ends {
			err = conn.(*net.TCPConn).CloseWrite()
		}
		if err != nil {
			t.Fatal(err)
		}
		resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatal(err)
		}
		answer, _ := io.ReadAll(resp.Body)
		if conn.Close(); resp.StatusCode != 400 || !strings.Contains(string(answer), "<Code>"+c.want+"</Code>") {
			t.Errorf("after %q: %d %s, want %s", c.sent, resp.StatusCode, answer, c.want)
		}
	}
	g.holds("/bkt/k", "")
}

func TestBadXML(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/bkt/k", "x").want(200, "")
	id := g.begin("/bkt/up")
	for _, c := range []struct{ method, target, body, want string }{
		{"POST", "/bkt?delete", `<!DOCTYPE x [<!ENTITY a "k">]><Delete><Object><Key>&a;</Key></Object></Delete>`, "MalformedXML"},
		{"POST", "/bkt?delete", "<Delete>" + strings.Repeat("<Object><Key>k</Key></Object>", 1001) + "</Delete>", "MalformedXML"},
		{"POST", "/bkt?delete", "<Delete><Object><Key>k</Key></Object>" + strings.Repeat(" ", 9<<20) + "</Delete>", "MaxMessageLengthExceeded"},
		{"PUT", "/bkt?tagging", strings.Repeat("<a>", 1<<20), "MaxMessageLengthExceeded"},
		{"POST", "/bkt/up?uploadId=" + id, "<CompleteMultipartUpload>" + strings.Repeat("<Part><PartNumber>1</PartNumber><ETag>x</ETag></Part>", 10001) + "</CompleteMultipartUpload>", "MalformedXML"},
		{"PUT", "/bkt?cors", "", "MissingRequestBodyError"},
	} {
		g.as(rootKey, c.method, c.target, c.body).want(400, "<Code>"+c.want+"</Code>")
	}
	g.holds("/bkt/k", "x")
}

// TestUnset asks for what nobody has set, as Terraform and others do, and sets what this server does not do.
func TestUnset(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "GET", "/bkt?versioning", "").want(200, "<VersioningConfiguration")
	g.as(rootKey, "GET", "/bkt?lifecycle", "").want(404, "NoSuchLifecycleConfiguration")
	g.as(rootKey, "GET", "/bkt?requestPayment", "").want(200, "<Payer>BucketOwner</Payer>")
	g.as(rootKey, "GET", "/bkt?acl", "").want(200, "FULL_CONTROL")
	g.as(rootKey, "PUT", "/bkt?acl", "", "x-amz-acl: private").want(200, "")
	g.as(rootKey, "PUT", "/bkt?logging", "<BucketLoggingStatus><LoggingEnabled><TargetBucket>bkt</TargetBucket></LoggingEnabled></BucketLoggingStatus>").want(501, "NotImplemented")
	const ownership = "<OwnershipControls><Rule><ObjectOwnership>%s</ObjectOwnership></Rule></OwnershipControls>"
	g.as(rootKey, "GET", "/bkt?ownershipControls", "").want(200, "BucketOwnerEnforced")
	g.as(rootKey, "DELETE", "/bkt?ownershipControls", "").want(204, "")
	g.as(rootKey, "GET", "/bkt?ownershipControls", "").want(404, "OwnershipControlsNotFoundError")
	g.as(rootKey, "PUT", "/bkt?ownershipControls", fmt.Sprintf(ownership, "BucketOwnerEnforced")).want(200, "")
	g.as(rootKey, "GET", "/bkt?ownershipControls", "").want(200, "BucketOwnerEnforced")
	g.as(rootKey, "PUT", "/bkt?ownershipControls", fmt.Sprintf(ownership, "x")).want(400, "MalformedXML")
	for op, o := range g.server.operations {
		if o.Serve == nil && op != request.Preflight {
			t.Errorf("%s has no handler", op)
		}
	}
}

func TestPages(t *testing.T) {
	g := start(t, Config{Buckets: []string{"metrics"}})
	for _, page := range []string{"/healthz", "/readyz", "/minio/health/live", "/minio/health/ready", "/minio/health/cluster"} {
		g.as(nobody, "GET", page, "").want(200, "{}")
	}
	g.as(nobody, "GET", "/metrics", "").want(200, `weed_s3_requests_total{class="2xx",method="put"}`)
	for g.as(rootKey, "HEAD", "/metrics", "").status == 404 { // it is being made
	}
	g.as(rootKey, "GET", "/metrics", "").want(200, "<Name>metrics</Name>")
	g.store.Fail(io.ErrClosedPipe)
	g.as(nobody, "GET", "/readyz", "").want(503, "")
	g.store.Fail(nil)
}

func TestFirstKey(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data", "key")
	if _, found, err := ReadKey(path); found || err != nil {
		t.Fatal(found, err)
	}
	key, err := MakeKey(path)
	if err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info.Mode(), err)
	}
	if again, found, err := ReadKey(path); again != key || !found || err != nil || len(key.AccessKey) != 20 || len(key.Secret) != 40 {
		t.Errorf("%v, %v, %v", again, found, err)
	}
	if _, err := MakeKey(path); err == nil {
		t.Error("a key was replaced")
	}
	if left, _ := os.ReadDir(filepath.Dir(path)); len(left) != 1 {
		t.Errorf("%v", left)
	}
	if err := os.WriteFile(path, []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := ReadKey(path); err == nil {
		t.Error("a file without a key was read")
	}
}
