package s3

import (
	"crypto/tls"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"weed/filer/objects"
	"weed/internal/http/httpx"
	"weed/internal/meta/format"
	"weed/internal/test/testcert"
	"weed/s3/request"
	"weed/s3/xmlbody"
)

// websiteGateway is a gateway whose bucket "bkt" has some pages, and is served at bkt.sites.test.
type websiteGateway struct {
	*gateway
	port *gateway // sends requests to the port for websites
}

const (
	siteIndex = "<IndexDocument><Suffix>index.html</Suffix></IndexDocument>"
	siteError = "<ErrorDocument><Key>404.html</Key></ErrorDocument>"
	publicAll = "Allow s3:GetObject bkt/*"
)

func startWebsite(t *testing.T, cfg Config) *websiteGateway {
	t.Helper()
	ln, err := httpx.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	cfg.Website.Domains = []string{"sites.test"}
	w := &websiteGateway{gateway: startWith(t, cfg, func(s *Server) { s.websiteListener = ln }), port: &gateway{t: t, host: ln.Addr().String()}}
	w.port.client.DisableCompression = true
	t.Cleanup(w.port.client.CloseIdleConnections)
	w.as(rootKey, "PUT", "/bkt?website", siteDocument(siteIndex)).want(409, "run store.upgrade")
	if err := format.Raise(t.Context(), w.store, w.store); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"index.html", "a/index.html", "404.html", "a/b c.txt"} {
		w.as(rootKey, "PUT", "/bkt/"+strings.ReplaceAll(key, " ", "%20"), "page "+key, "Content-Type: text/html", "Cache-Control: max-age=60", "x-amz-meta-note: n").want(200, "")
	}
	w.configure(siteIndex + siteError)
	w.setPolicy(publicAll)
	return w
}

func siteDocument(inner string) string {
	return "<WebsiteConfiguration>" + inner + "</WebsiteConfiguration>"
}

func (w *websiteGateway) configure(inner string) {
	w.t.Helper()
	w.as(rootKey, "PUT", "/bkt?website", siteDocument(inner)).want(200, "")
}

func routingRules(rules ...string) string {
	return "<RoutingRules><RoutingRule>" + strings.Join(rules, "</RoutingRule><RoutingRule>") + "</RoutingRule></RoutingRules>"
}

func (w *websiteGateway) visit(method, host, target string, fields ...string) *answer {
	w.t.Helper()
	h := w.port.sign(nobody, method, target, "", fields...)
	h.Host = host
	return w.port.send(h, "")
}

func (w *websiteGateway) get(target string, fields ...string) *answer {
	w.t.Helper()
	return w.visit("GET", "bkt.sites.test", target, fields...)
}

// raw sends a path that Go's client would escape.
func (w *websiteGateway) raw(path string) *answer {
	w.t.Helper()
	_, next := w.port.dial(&request.Head{Method: "GET", Host: "bkt.sites.test", Path: path})
	return next()
}

func TestWebsitePages(t *testing.T) {
	w := startWebsite(t, Config{})
	etag := w.get("/").want(200, "page index.html").has("Content-Type: text/html", "Cache-Control: max-age=60", "x-amz-meta-note: ").header.Get("ETag")
	w.get("/a/").want(200, "page a/index.html")
	w.get("/a/b%20c.txt?v=1").want(200, "page a/b c.txt")
	w.get("/a?x=1&y").want(302, "").has("Location: /a/?x=1&y")
	w.get("/", "Range: bytes=0-3").want(206, "page").has("Content-Range: bytes 0-3/15")
	w.get("/", "Range: bytes=99-").want(416, "page 404.html").has("Content-Range: bytes */15")
	w.get("/", "If-None-Match: "+etag).want(304, "").has("ETag: "+etag, "Cache-Control: max-age=60")
	w.get("/", `If-Match: "other"`).want(412, "page 404.html")
	w.get("/a/b+c.txt").want(200, "page a/b c.txt")
	w.get("/a/b%2Bc.txt").want(404, "page 404.html")
	w.as(rootKey, "PUT", "/bkt/a/b%2Bc.txt", "plus").want(200, "")
	w.get("/a/b+c.txt").want(200, "plus")
	w.visit("HEAD", "BKT.sites.test.:81", "/").want(200, "").has("Content-Length: 15")
	w.visit("HEAD", "bkt.sites.test", "/none").want(404, "").has("Content-Length: 13")
	// Conditions and ranges are about the missing page, not about the error document.
	w.get("/none", "Range: bytes=0-1", "If-None-Match: *").want(404, "page 404.html").has("ETag: ", "Cache-Control: ", "Content-Type: text/html")
	w.get("/"+strings.Repeat("k", 1023)+"/").want(404, "page 404.html")
	w.get("/metrics").want(404, "page 404.html")
	w.raw("/%zz").want(400, "InvalidURI")
	for _, method := range []string{"PUT", "POST", "DELETE"} {
		w.visit(method, "bkt.sites.test", "/index.html").want(405, "").has("Allow: GET, HEAD, OPTIONS")
	}

	w.as(rootKey, "PUT", "/bkt/old", "", "x-amz-website-redirect-location: /a/?b#c").want(200, "")
	w.as(rootKey, "PUT", "/bkt/away/index.html", "", "x-amz-website-redirect-location: https://other.test/x").want(200, "")
	w.get("/old", "If-None-Match: *").want(301, "").has("Location: /a/?b#c")
	w.get("/away/").want(301, "").has("Location: https://other.test/x")

	w.as(rootKey, "PUT", "/bkt?cors", "<CORSConfiguration><CORSRule><AllowedOrigin>https://app.test</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>").want(200, "")
	w.get("/none", "Origin: https://app.test").has("Access-Control-Allow-Origin: https://app.test")
	w.get("/", "Origin: https://other.test").has("Access-Control-Allow-Origin: ")
	w.visit("OPTIONS", "bkt.sites.test", "/", "Origin: https://app.test", "Access-Control-Request-Method: GET").want(200, "").has("Access-Control-Allow-Origin: https://app.test")
	w.visit("OPTIONS", "bkt.sites.test", "/", "Origin: https://other.test", "Access-Control-Request-Method: GET").want(403, "")
	if page := w.visit("OPTIONS", "bkt.sites.test", "/", "Origin: x", "Access-Control-Request-Method: <script>").want(400, "&lt;script&gt;"); strings.Contains(page.body, "<script") {
		t.Error(page.body)
	}

	_, port, _ := net.SplitHostPort(w.port.host)
	w.as(reader, "GET", "/bkt?website", "").want(200, siteIndex+siteError).has(xmlbody.WebsiteURLHeader + ": http://bkt.sites.test:" + port + "/")
	w.as(rootKey, "DELETE", "/bkt?website", "").want(204, "")
	w.as(rootKey, "GET", "/bkt?website", "").want(404, "NoSuchWebsiteConfiguration")
	w.get("/index.html", "Origin: https://app.test").want(404, "No website").has("Access-Control-Allow-Origin: ")
}

func TestWebsiteHosts(t *testing.T) {
	for proxies, want := range map[string]string{"127.0.0.1/32": "https://bkt.sites.test/pre/x", "192.0.2.1/32": ""} {
		w := startWebsite(t, Config{Guard: &httpx.Guard{Proxies: httpx.Networks{netip.MustParsePrefix(proxies)}}})
		w.configure(siteIndex + routingRules("<Redirect><Protocol>https</Protocol></Redirect>"))
		w.visit("GET", "inner", "/x", "X-Forwarded-Host: bkt.sites.test", "X-Forwarded-Prefix: /pre").has("Location: " + want)
		w.visit("GET", "bkt.sites.test:8000", "/x").has("Location: https://bkt.sites.test/x")

		w.as(rootKey, "PUT", "/www.example.test", "").want(200, "")
		w.visit("GET", "www.example.test", "/").want(404, "No website")
		w.as(rootKey, "PUT", "/www.example.test?website", siteDocument("<RedirectAllRequestsTo><HostName>example.test</HostName></RedirectAllRequestsTo>")).want(200, "")
		w.visit("GET", "www.example.test", "/a%2Fb?c").want(301, "").has("Location: http://example.test/a%2Fb?c")
		for _, host := range []string{"sites.test", "none.sites.test", "127.0.0.1", "[::1]:80"} {
			w.visit("GET", host, "/bkt/index.html").want(404, "No website")
		}
	}
}

// The port for websites has its own TLS, which policies and redirects see.
func TestWebsiteOverTLS(t *testing.T) {
	files, err := testcert.Write(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	cert, err := tls.LoadX509KeyPair(files.CertFile, files.KeyFile)
	if err != nil {
		t.Fatal(err)
	}
	w := startWebsite(t, Config{Website: WebsiteConfig{TLS: &tls.Config{Certificates: []tls.Certificate{cert}}}})
	w.port.client.DialContext = (&tls.Dialer{Config: &tls.Config{RootCAs: files.Trust}}).DialContext
	w.setPolicy(publicAll + ` , "Condition": {"Bool": {"aws:SecureTransport": "true"}}`)
	w.configure(siteIndex + routingRules("<Condition><KeyPrefixEquals>x</KeyPrefixEquals></Condition><Redirect><HostName>other.test</HostName></Redirect>"))
	w.get("/").want(200, "page index.html")
	w.get("/x").has("Location: https://other.test/x")
	w.as(nobody, "GET", "/bkt/index.html", "").want(403, "")
}

func TestWebsiteRules(t *testing.T) {
	w := startWebsite(t, Config{})
	rules := routingRules(
		"<Condition><KeyPrefixEquals>docs/</KeyPrefixEquals></Condition><Redirect><ReplaceKeyPrefixWith>manual/</ReplaceKeyPrefixWith></Redirect>",
		"<Condition><KeyPrefixEquals>strip</KeyPrefixEquals></Condition><Redirect><HttpRedirectCode>307</HttpRedirectCode><ReplaceKeyPrefixWith></ReplaceKeyPrefixWith></Redirect>",
		"<Condition><HttpErrorCodeReturnedEquals>404</HttpErrorCodeReturnedEquals><KeyPrefixEquals>a/</KeyPrefixEquals></Condition>"+
			"<Redirect><HostName>old.test:8443</HostName><Protocol>https</Protocol><ReplaceKeyPrefixWith>#!/</ReplaceKeyPrefixWith></Redirect>",
		"<Condition><HttpErrorCodeReturnedEquals>404</HttpErrorCodeReturnedEquals></Condition><Redirect><HttpRedirectCode>200</HttpRedirectCode><ReplaceKeyWith>index.html</ReplaceKeyWith></Redirect>")
	w.configure(siteIndex + siteError + rules)
	w.as(rootKey, "GET", "/bkt?website", "").want(200, siteIndex+siteError+rules)
	w.get("/docs/x%3Fy%0D%0Az?q").want(301, "").has("Location: /manual/x%3Fy%0D%0Az?q")
	w.get("/a/").want(200, "page a/index.html")
	w.get("/a/gone?q").want(301, "").has("Location: https://old.test:8443/#!/gone")
	w.get("/a").want(302, "").has("Location: /a/")
	etag := w.get("/users/7").want(200, "page index.html").header.Get("ETag")
	w.get("/users/8", "If-None-Match: "+etag).want(304, "")
	w.as(rootKey, "DELETE", "/bkt/index.html", "").want(204, "")
	w.get("/users/7").want(404, "page 404.html")

	// The rest of the path keeps its spelling, except in a query or a fragment.
	w.raw("/stripa+b").want(307, "").has("Location: /a+b")
	w.raw("/d%6Fcs%2Fa+b%2Bc%20d").want(301, "").has("Location: /manual/a+b%2Bc%20d")
	w.raw("/a/x&y=z").want(301, "").has("Location: https://old.test:8443/#!/x%26y%3Dz")

	// No path leads to another host.
	for path, want := range map[string]string{"/strip/evil.test": "/%2Fevil.test", "/strip%2F%2Fevil.test": "/%2F%2Fevil.test", `/strip\evil.test`: "/%5Cevil.test",
		"/strip%09/evil.test": "/%09/evil.test", "/striphttps://evil.test": "/https://evil.test"} {
		w.raw(path).want(307, "").has("Location: " + want)
	}
	w.as(rootKey, "PUT", "/bkt//evil.test/index.html", "here").want(200, "")
	w.as(rootKey, "PUT", "/bkt/%5Cevil.test/index.html", "here").want(200, "")
	w.as(rootKey, "PUT", "/bkt/old", "", "x-amz-website-redirect-location: //evil.test").want(200, "")
	w.raw("//evil.test").want(302, "").has("Location: /%2Fevil.test/")
	w.raw("/%2Fevil.test/").want(200, "here")
	w.raw(`/\evil.test`).want(302, "").has("Location: /%5Cevil.test/")
	w.get("/old").want(301, "").has("Location: /%2Fevil.test")
}

func TestWebsiteShowsOnlyWhatIsPublic(t *testing.T) {
	w := startWebsite(t, Config{ACLs: true})
	w.as(rootKey, "PUT", "/bkt?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>").want(200, "")
	version := w.as(rootKey, "PUT", "/bkt/page", "first", "x-amz-tagging: team=blue").header.Get("x-amz-version-id")
	w.as(rootKey, "PUT", "/bkt/page", "second", "x-amz-tagging: team=blue").want(200, "")
	w.setPolicy("Allow s3:* bkt/*", "Allow s3:* bkt")
	for _, query := range []string{"versionId=" + version, "tagging", "acl", "partNumber=2", "response-content-type=text/x", "%zz"} {
		w.get("/page?"+query).want(200, "second").has("x-amz-version-id: ", "x-amz-tagging-count: ")
	}
	w.get("/?list-type=2").want(200, "page index.html")
	w.as(rootKey, "DELETE", "/bkt/page", "").want(204, "")
	w.get("/page").want(404, "page 404.html").has("x-amz-delete-marker: ")

	// A private folder, redirect or error document shows nothing, also to a request with a key.
	w.as(rootKey, "PUT", "/bkt/a/moved", "", "x-amz-website-redirect-location: /secret").want(200, "")
	w.setPolicy(publicAll, "Deny s3:GetObject bkt/a/*", "Deny s3:GetObject bkt/404.html")
	w.get("/a").want(404, "Code: NoSuchKey. Request")
	w.get("/a/", "If-None-Match: *").want(403, "AccessDenied")
	w.get("/a/moved").want(403, "AccessDenied").has("Location: ")
	w.as(rootKey, "DELETE", "/bkt?policy", "").want(204, "")
	signed := request.Head{Method: "GET", Host: "bkt.sites.test", Path: "/index.html"}
	if err := rootKey.Presign(&signed, time.Hour, w.time()); err != nil {
		t.Fatal(err)
	}
	w.port.send(&signed, "").want(403, "AccessDenied")
	w.configure(siteIndex + routingRules("<Redirect><HttpRedirectCode>200</HttpRedirectCode><ReplaceKeyWith>404.html</ReplaceKeyWith></Redirect>"))
	w.get("/").want(403, "AccessDenied")

	// Where an ACL or a tag decides, a missing object looks like a private object. The error document has its own ACL and tags.
	w.configure(siteIndex + siteError)
	w.as(rootKey, "PUT", "/bkt/404.html?acl", "", "x-amz-acl: public-read").want(200, "")
	w.get("/index.html").want(403, "page 404.html")
	w.get("/none").want(403, "page 404.html")
	w.as(rootKey, "PUT", "/bkt/tagged", "secret", "x-amz-tagging: secret=yes").want(200, "")
	w.setPolicy(publicAll, `Deny s3:GetObject bkt/* , "Condition": {"StringEquals": {"s3:ExistingObjectTag/secret": "yes"}}`)
	w.get("/").want(200, "page index.html")
	w.get("/tagged").want(403, "page 404.html")
	w.get("/none").want(403, "page 404.html")

	w.setPolicy(publicAll + ` , "Condition": {"StringEquals": {"aws:Referer": "https://app.test/"}}`)
	w.get("/", "Referer: https://app.test/").want(200, "")
	w.get("/").want(403, "")
	w.setPolicy(publicAll)
	w.as(rootKey, "PUT", "/bkt?publicAccessBlock", string((&xmlbody.PublicAccess{IgnoreACLs: true, RestrictBuckets: true}).AppendXML(nil))).want(200, "")
	w.get("/").want(403, "AccessDenied")
}

// Another gateway replaces the bucket while this gateway has the settings of the public site in its cache.
func TestWebsiteEndsWithItsBucket(t *testing.T) {
	w := startWebsite(t, Config{})
	w.get("/").want(200, "page index.html")
	w.replace(objects.Bucket{})
	w.get("/k").want(404, "No website")

	w.configure(siteIndex)
	w.setPolicy(publicAll)
	w.get("/k").want(200, "private")
	w.replace(objects.Bucket{})
	w.get("/none").want(404, "No website")
}
