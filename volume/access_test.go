package volume

import (
	"strings"
	"testing"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/wire"
)

// TestEveryPageIsDecided: a page says who may call it, and servers keep theirs to themselves.
func TestEveryPageIsDecided(t *testing.T) {
	s, err := New(Config{Bind: "127.0.0.1:0", Masters: []string{"127.0.0.1:1"}})
	if err != nil {
		t.Fatal(err)
	}
	defer s.node.Client.Close()
	defer s.reporting.Close()
	defer s.proxying.Close()
	for path, p := range s.pages {
		switch {
		case p.Access == httpx.AccessUndecided:
			t.Errorf("%s: say with Access who may call it in a cluster with a secret", path)
		case strings.HasPrefix(path, "/internal/") && p.Access != httpx.AccessSecret:
			t.Errorf("%s is for servers only", path)
		case (p.Access == httpx.AccessOpen) != (path == "/healthz" || path == "/readyz"):
			t.Errorf("%s: open to everybody is %v", path, p.Access == httpx.AccessOpen)
		}
	}
}

// TestTokens: with a secret everybody may read, and who writes needs a token for the blob.
func TestTokens(t *testing.T) {
	known := trust.New(secret.New(), trust.Required)
	n := run(t, func(c *Config) {
		c.Guard, c.ReadRedirect = &httpx.Guard{Trust: known}, false
	})
	id, err := blob.ParseFileID(fid[1:])
	if err != nil {
		t.Fatal(err)
	}
	good := known.Sign(trust.Write, id, 2, trust.Life)
	other := known.Sign(trust.Write, blob.FileID{Volume: id.Volume, Key: id.Key + 1, Cookie: id.Cookie}, 1, trust.Life)
	reads := known.Sign(trust.Read, id, 1, trust.Life)
	const missing = 404 // there is no volume: the request has got through
	for _, c := range []struct {
		method, path, token string
		status              int
	}{
		{"GET", fid, "", missing}, {"HEAD", fid, "", missing},
		{"PUT", fid, "", 401}, {"POST", fid, "", 401}, {"DELETE", fid, "", 401}, {"PUT", fid, "nonsense", 401},
		{"PUT", fid, other, 401}, {"DELETE", fid, other, 401},
		{"PUT", fid, good, missing}, {"POST", fid + "_1", good, missing}, {"PUT", fid + "_2", good, 401},
		{"DELETE", strings.Replace(fid, ",", "/", 1) + "/name.txt", good, missing},
		{"POST", wire.PathVolumeCreate, good, 401}, {"GET", wire.PathVolumeLog, "", 401}, {"GET", "/status", "", 401},
		{"PUT", fid, reads, 401},
		{"GET", "/healthz", "", 200}, {"PUT", "/3,nonsense", "", 400},
	} {
		body := ""
		if c.method == "PUT" || c.method == "POST" {
			body = "x"
		}
		if got := n.do(c.method, c.path, body, "Authorization", "BEARER "+c.token); got.StatusCode != c.status {
			t.Errorf("%s %s: %d %s, want %d", c.method, c.path, got.StatusCode, got.body, c.status)
		}
		if c.token != "" {
			if got := n.do(c.method, c.path+"?jwt="+c.token, body); got.StatusCode != c.status {
				t.Errorf("%s %s with the token in the query: %d, want %d", c.method, c.path, got.StatusCode, c.status)
			}
		}
	}
	// The deletion of a manifest takes the blobs along that it lists, so the token for one blob writes none.
	for token, want := range map[string]int{good: 401, known.Sign(trust.Manifest, id, 1, trust.Life): missing} {
		if got := n.do("PUT", fid+"?cm=true&jwt="+token, "{}"); got.StatusCode != want {
			t.Errorf("a manifest: %d %s, want %d", got.StatusCode, got.body, want)
		}
	}
}

// TestReadTokens: with -readTokens who reads needs a token for that, and one to write does not do.
func TestReadTokens(t *testing.T) {
	known := trust.New(secret.New(), trust.Required)
	n := run(t, func(c *Config) { c.Guard, c.ReadRedirect = &httpx.Guard{Trust: known, ReadTokens: true}, false })
	id, err := blob.ParseFileID(fid[1:])
	if err != nil {
		t.Fatal(err)
	}
	for token, want := range map[string]int{
		"": 401, known.Sign(trust.Write, id, 1, trust.Life): 401, known.Sign(trust.Read, id, 1, trust.Life): 404,
	} {
		for _, method := range []string{"GET", "HEAD"} {
			if got := n.do(method, fid+"?jwt="+token, ""); got.StatusCode != want {
				t.Errorf("%s: %d %s, want %d", method, got.StatusCode, got.body, want)
			}
		}
	}
}

// Without a Host header, the beginning of a target that starts with two slashes counts as the host. The primary would read the same target
// as a path, and find another blob than the one for which the first server has checked the token.
func TestForwardedRequestNamesTheCheckedBlob(t *testing.T) {
	p := pairUpWith(t, "", func(int, *Config) {})
	p.nodes[0].put("/3,02637037d6", "of another user")
	p.nodes[0].put("/3,03637037d6", "own")
	if got := p.nodes[1].talk("DELETE //3%2f02637037d6%2f@x/../3,03637037d6 HTTP/1.0\r\n\r\n"); !strings.Contains(got, " 202 ") {
		t.Fatal(got)
	}
	p.nodes[0].get("/3,02637037d6").want(200)
	p.nodes[0].get("/3,03637037d6").want(404)
}

// The primary's address may have gone to a server with a stale copy, which would acknowledge the write.
func TestForwardedWriteReachesOnlyThePrimary(t *testing.T) {
	p, other := pairUpWith(t, "", func(int, *Config) {}), start(t, func(*Config) {})
	p.nodes[1].do("PUT", "/3,02637037d6?server=any", "a client names no server").want(201)
	p.nodes[1].node.Places.Store(&wire.Places{Addresses: map[string]string{p.nodes[0].addr: other.addr}})
	p.nodes[1].do("PUT", "/3,03637037d6", "astray").want(503)
	other.get("/3,03637037d6").want(404)
}
