package website

import (
	"net/url"
	"strings"
	"testing"

	"weed/s3/xmlbody"
)

func TestBucketOf(t *testing.T) {
	for host, want := range map[string]string{"blog.example.com:80": "blog", "Blog.sites.example.com.": "blog", "my.blog.example.com": "my.blog",
		"example.com": "example.com", "blogexample.com": "blogexample.com", "a/b.example.com": "", "": "", "[::1]:80": "", "blog@evil.test": ""} {
		if got := bucketOf(hostName(host), []string{"example.com", "sites.example.com"}); got != want {
			t.Errorf("%q is the bucket %q, want %q", host, got, want)
		}
	}
}

// FuzzRedirects: whatever the client and the owner write, a redirect leaves the host only for a HostName, and is plain ASCII.
func FuzzRedirects(f *testing.F) {
	for _, path := range []string{"/a", "//evil.test", `/\evil.test`, "/%2Fevil.test", "/%5Cevil.test", "/\t/evil.test", "/a/@evil.test", "/a%0D%0ASet-Cookie:x", "/ahttp://evil.test"} {
		f.Add("blog.test", path, "x=\r\n#", "a", "")
		f.Add("blog.test:80@evil.test", path, "", "", "/")
	}
	f.Fuzz(func(t *testing.T, host, path, query, prefix, replacement string) {
		key, err := keyOf(path)
		if host = hostName(host); err != nil || bucketOf(host, nil) == "" {
			return
		}
		to := target{host: host, path: path, key: key, query: query}
		check := func(location, wantHost string) {
			// Browsers accept a lone percent sign, and Go does not.
			u, err := url.Parse(strings.ReplaceAll(location, "%", "%25"))
			if err != nil || u.Host != wantHost || u.User != nil || wantHost == "" && (location[0] != '/' || strings.HasPrefix(location, "//")) ||
				strings.ContainsFunc(location, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`\<>"`, r) }) {
				t.Fatalf("%q leads to %q (%v), want the host %q", path, location, err, wantHost)
			}
		}
		check(to.asFolder(), "")
		check(to.stored("/"+replacement), "")
		folder, _, _ := strings.Cut(to.asFolder(), "?")
		if again, err := keyOf(folder); len(key) < 1024 && (err != nil || again != key+"/") {
			t.Fatalf("the folder of %q is %q, %v", key, again, err)
		}
		for _, redirect := range []xmlbody.WebsiteRedirect{{}, {Key: &replacement}, {Prefix: &replacement}} {
			for _, c := range []struct{ protocol, host, want string }{{}, {"https", "", host}, {"", "other.test", "other.test"}} {
				redirect.Protocol, redirect.Host = c.protocol, c.host
				if rule := ruleFor([]xmlbody.RoutingRule{{Prefix: &prefix, Redirect: redirect}}, key, 0); rule != nil {
					_, location := to.follow(rule)
					check(location, c.want)
				}
			}
		}
	})
}
