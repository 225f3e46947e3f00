package httpx

import (
	"strings"
	"testing"
)

// TestOrigins: what pages of other sites may do is decided by what browsers say of them.
func TestOrigins(t *testing.T) { // the handler answers DELETE with 405
	origins, err := ParseOrigins("https://app.example.com,\nHTTP://Localhost:3000/")
	if err != nil {
		t.Fatal(err)
	}
	s := start(t, Config{Handler: echoSize(NewBudget(0, 0), 1<<20), Guard: &Guard{Origins: origins}})
	const mine, foreign = "Origin: https://app.example.com\r\n", "Origin: https://evil.example\r\n"
	for _, c := range []struct {
		method, path, header string
		status               int
		shared               string
	}{
		{"DELETE", "/x", "", 405, ""},
		{"DELETE", "/x", "Sec-Fetch-Site: same-origin\r\n", 405, ""},
		{"DELETE", "/x", "Sec-Fetch-Site: none\r\n", 405, ""}, // typed into the address bar
		{"DELETE", "/x", "Origin: http://h\r\n", 405, ""},
		{"DELETE", "/x", "Sec-Fetch-Site: same-site\r\nOrigin: http://h:81\r\n", 403, ""},
		{"DELETE", "/x", "Sec-Fetch-Site: cross-site\r\n" + foreign, 403, ""},
		{"DELETE", "/x", foreign, 403, ""},
		{"DELETE", "/x", "Origin: null\r\n", 403, ""},
		{"GET", "/admin/x", "Sec-Fetch-Site: cross-site\r\n", 403, ""}, // the address of a picture
		{"GET", "/x", "Sec-Fetch-Site: cross-site\r\n" + foreign, 200, ""},
		{"DELETE", "/x", "Sec-Fetch-Site: cross-site\r\n" + mine, 405, "https://app.example.com"},
		{"GET", "/x", mine, 200, "https://app.example.com"},
		{"GET", "/x", "Origin: http://localhost:3000\r\n", 200, "http://localhost:3000"},
		{"OPTIONS", "/x", mine + "Access-Control-Request-Method: PUT\r\nAccess-Control-Request-Headers: x-a\r\n", 204, "https://app.example.com"},
		{"OPTIONS", "/x", foreign + "Access-Control-Request-Method: PUT\r\n", 204, ""},
	} {
		r := dial(t, s.addr).send(c.method + " " + c.path + " HTTP/1.1\r\nHost: h\r\n" + c.header + "\r\n").read(c.method)
		if got := r.Header.Get("Access-Control-Allow-Origin"); r.StatusCode != c.status || got != c.shared {
			t.Errorf("%s %s with %q: status %d for %q, want %d for %q", c.method, c.path, c.header, r.StatusCode, got, c.status, c.shared)
		}
		if asks := c.method == "OPTIONS" && c.shared != ""; asks != (r.Header.Get("Access-Control-Allow-Methods") == "PUT") ||
			asks != (r.Header.Get("Access-Control-Allow-Headers") == "x-a") {
			t.Errorf("%s with %q: %v", c.method, c.header, r.Header)
		}
	}
}

func TestParseOrigins(t *testing.T) {
	for text, why := range map[string]string{
		"": "", ",": "", "*": "", "http://[::1]:80": "",
		"app.example.com": "app.example.com", "https://a/b": "https://a/b", "https://": "https:",
	} {
		if _, err := ParseOrigins(text); (err == nil) != (why == "") || err != nil && !strings.Contains(err.Error(), why) {
			t.Errorf("%q: %v", text, err)
		}
	}
	all, err := ParseOrigins("*")
	if err != nil || all.Check("h", "cross-site", "https://a") != nil || all.Share("https://a")[0][1] != "*" {
		t.Errorf("%+v, %v", all, err)
	}
}
