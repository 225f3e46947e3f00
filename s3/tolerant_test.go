package s3

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"io"
	"mime"
	"strings"
	"testing"

	"weed/filer/objects"
	"weed/s3/internal/arg"
)

// signByHand signs exactly these fields, which are in lower case and in order, without package signature.
func (g *gateway) signByHand(method, path, payload string, fields ...string) string {
	var lines, names []string
	for _, f := range fields {
		name, value, _ := strings.Cut(f, ": ")
		lines, names = append(lines, name+":"+value+"\n"), append(names, name)
	}
	now, signed := g.time().UTC().Format("20060102T150405Z"), strings.Join(names, ";")
	scope := now[:8] + "/x/s3/aws4_request"
	canonical := sha256.Sum256([]byte(method + "\n" + path + "\n\n" + strings.Join(lines, "") + "\n" + signed + "\n" + payload))
	key := []byte("AWS4" + rootKey.Secret)
	for _, text := range append(strings.Split(scope, "/"), fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", now, scope, canonical)) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(text))
		key = mac.Sum(nil)
	}
	return fmt.Sprintf("Authorization: AWS4-HMAC-SHA256 Credential=ROOT/%s, SignedHeaders=%s, Signature=%x", scope, signed, key)
}

func TestSignaturesOfRealClients(t *testing.T) {
	g := start(t, Config{})
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte("data")))
	host, now := "host: "+g.host, g.time().UTC()
	amzDate, mailDate := "x-amz-date: "+now.Format("20060102T150405Z"), "date: "+now.Format("Mon, 02 Jan 2006 15:04:05")+" -0000"
	for name, c := range map[string]struct {
		signed, sent []string
		status       int
	}{
		"the hash is not a signed header": {[]string{host, amzDate}, []string{amzDate}, 200},
		"a proxy has removed Expect":      {[]string{"expect: 100-continue", host, amzDate}, []string{amzDate}, 200},
		"a proxy has joined the chunks":   {[]string{host, "transfer-encoding: chunked", amzDate}, []string{amzDate}, 200},
		"Date alone":                      {[]string{mailDate, host}, []string{mailDate}, 200},
		"a cookie":                        {[]string{"cookie: a=1;b", host, amzDate}, []string{"Cookie: a=1;b", amzDate}, 200},
		"Connection":                      {[]string{"connection: Close", host, amzDate}, []string{"Connection: Close", amzDate}, 200},
		"a header twice":                  {[]string{host, "user-agent: a,b", amzDate}, []string{"User-Agent: a", "user-agent: b", amzDate}, 200},
		"a folded line":                   {[]string{host, amzDate, "x-amz-meta-a: b c"}, []string{"x-amz-meta-a: b\r\n\tc", amzDate}, 200},
		"another header was removed":      {[]string{"if-none-match: *", host, amzDate}, []string{amzDate}, 403},
		"metadata is not signed":          {[]string{host, amzDate}, []string{"x-amz-meta-a: b", amzDate}, 403},
	} {
		conn, next := g.dial(with(g.sign(nobody, "PUT", "/bkt/k", "", c.sent...), "Content-Length: 4", "x-amz-content-sha256: "+sum, g.signByHand("PUT", "/bkt/k", sum, c.signed...)))
		io.WriteString(conn, "data")
		if a := next(); a.status != c.status {
			t.Errorf("%s: %d %s, want %d", name, a.status, a.body, c.status)
		}
	}
	// The hash need not be a signed header, since the signature covers it anyway.
	forged := fmt.Sprintf("x-amz-content-sha256: %x", sha256.Sum256([]byte("evil")))
	g.as(nobody, "PUT", "/bkt/k", "evil", amzDate, forged, g.signByHand("PUT", "/bkt/k", sum, host, amzDate)).want(403, "SignatureDoesNotMatch")
	g.send(with(g.link("PUT", "/bkt/k"), "x-amz-content-sha256: "+sum), "evil").want(400, "XAmzContentSHA256Mismatch")
	g.send(with(g.link("PUT", "/bkt/k"), "x-amz-content-sha256: "+sum), "data").want(200, "")
	h := g.through(rootKey, "GET", "https://example.com:443/bkt/k", "/bkt/k")
	h.Host = "example.com"
	g.send(h, "").want(200, "data")
}

func TestHarmlessAdditions(t *testing.T) {
	g := start(t, Config{})
	for _, name := range []string{"x-amz-tagging", "x-amz-acl", "x-amz-storage-class", "x-amz-server-side-encryption", "x-amz-grant-read", arg.Redirect} {
		g.as(writer, "PUT", "/bkt/own/k", "x", name+": ").want(200, "")
	}
	g.as(writer, "PUT", "/bkt/own/k", "y", "x-amz-write-offset-bytes: ").want(501, "NotImplemented")
	for _, query := range []string{"1700000000", "v2", "download", "_=1"} {
		g.as(reader, "GET", "/bkt/own/k?"+query, "").want(200, "x")
	}
	g.as(reader, "GET", "/bkt?1700000000", "").want(200, "<Key>own/k</Key>")
	g.as(writer, "PUT", "/bkt/own/k?_=1", "x").want(200, "")
	g.as(writer, "PUT", "/bkt/own/k?append", "y").want(501, "NotImplemented")
	var many []string
	for i := range 100 {
		many = append(many, fmt.Sprintf("x-amz-meta-%d: v", i))
	}
	g.as(rootKey, "PUT", "/bkt/many", "x", many...).want(200, "")
	g.as(rootKey, "GET", "/bkt/many", "").has(many...)
}

func TestRepeatedCreateBucket(t *testing.T) {
	g := start(t, Config{})
	const in = "<CreateBucketConfiguration>%s</CreateBucketConfiguration>"
	europe := fmt.Sprintf(in, "<LocationConstraint>eu-west-1</LocationConstraint>")
	g.as(rootKey, "PUT", "/bkt/k", "x").want(200, "")
	g.setPolicy("Allow s3:GetObject bkt/*")
	g.as(rootKey, "PUT", "/bkt", "").want(200, "").has("Location: /bkt")
	g.as(nobody, "GET", "/bkt/k", "").want(200, "x")
	g.as(al, "PUT", "/bkt", "").want(409, "BucketAlreadyOwnedByYou") // after which rclone uploads
	g.as(al, "PUT", "/new", "").want(403, "AccessDenied")
	g.as(reader, "PUT", "/bkt", "").want(403, "AccessDenied")
	g.as(rootKey, "PUT", "/bkt", europe).want(409, "BucketAlreadyOwnedByYou")
	g.as(rootKey, "PUT", "/bkt", fmt.Sprintf(in, "<Tags><Tag><Key>a</Key><Value>b</Value></Tag></Tags>")).want(409, "BucketAlreadyOwnedByYou")
	g.as(rootKey, "PUT", "/far", europe).want(200, "")
	g.as(rootKey, "PUT", "/far", "").want(409, "BucketAlreadyOwnedByYou")
	g.as(nobody, "HEAD", "/far", "").want(403, "").has("x-amz-bucket-region: eu-west-1")
}

func TestResponsesAsInAWS(t *testing.T) {
	g := start(t, Config{})
	id := g.begin("/bkt/k", "x-amz-storage-class: STANDARD_IA", "x-amz-checksum-algorithm: CRC32")
	g.as(rootKey, "GET", "/bkt/k?uploadId="+id, "").want(200, "<NextPartNumberMarker>0<")
	etag := g.as(rootKey, "PUT", "/bkt/k?partNumber=1&uploadId="+id, "x", "x-amz-checksum-crc32: "+crc32Of("x")).want(200, "").header.Get("ETag")
	g.as(rootKey, "GET", "/bkt/k?uploadId="+id, "").want(200, "<NextPartNumberMarker>1<").want(200, "<StorageClass>STANDARD_IA<")
	g.as(rootKey, "GET", "/bkt?uploads", "").want(200, "<NextKeyMarker>k</NextKeyMarker><NextUploadIdMarker>"+id).want(200, "<StorageClass>STANDARD_IA<")
	g.as(rootKey, "POST", "/bkt/k?uploadId="+id, "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"+etag+"</ETag><ChecksumCRC32>"+crc32Of("x")+
		"</ChecksumCRC32></Part></CompleteMultipartUpload>").want(200, "")
	g.as(rootKey, "HEAD", "/bkt/k?partNumber=1", "", "x-amz-checksum-mode: ENABLED").
		has("x-amz-checksum-type: COMPOSITE", "x-amz-checksum-crc32: "+crc32Of("x"), "x-amz-storage-class: STANDARD_IA")

	g.as(rootKey, "PUT", "/open", "").want(200, "")
	body, kind := formOf("k", "x", "x-amz-checksum-crc32: "+crc32Of("x"), "Cache-Control: max-age=9", "acl: ")
	g.as(nobody, "POST", "/open", body, kind).want(204, "").has("x-amz-checksum-crc32: "+crc32Of("x"), "x-amz-checksum-type: FULL_OBJECT")
	g.as(nobody, "GET", "/open/k", "").want(200, "x").has("x-amz-storage-class: ")
	g.as(nobody, "GET", "/open/k", "", "If-None-Match: *").want(304, "").has("Cache-Control: max-age=9")
}

func TestMetadataBeyondASCII(t *testing.T) {
	g := start(t, Config{})
	long := strings.Repeat("日本語 ", 40) + "=?x"
	g.as(rootKey, "PUT", "/bkt/k", "x", "x-amz-meta-utf: Orléans", "x-amz-meta-latin: Orl\xe9ans", "x-amz-meta-long: "+long, "x-amz-meta-coded: =?UTF-8?q?a?=").want(200, "")
	a := g.as(rootKey, "GET", "/bkt/k", "").has("x-amz-meta-utf: =?UTF-8?Q?Orl=C3=A9ans?=", "x-amz-meta-latin: =?UTF-8?Q?Orl=C3=A9ans?=", "x-amz-meta-coded: =?UTF-8?q?a?=")
	if got, err := new(mime.WordDecoder).DecodeHeader(a.header.Get("x-amz-meta-long")); got != long {
		t.Errorf("a long value comes back as %q: %v", got, err)
	}
}

func TestWhatCannotBeAHeader(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/open", "").want(200, "")
	for _, query := range []string{"x-amz-meta-a%0D%0Aset-cookie=b", "x-amz-meta-a%3Ab=c", "x-amz-meta-%C3%A4=b", "x-amz-meta-a=b%0D%0Ac", "x-amz-meta-a=%00"} {
		g.send(g.link("PUT", "/open/k?"+query), "x").want(400, "InvalidArgument")
		g.send(g.link("POST", "/open/k?uploads&"+query), "").want(400, "InvalidArgument")
	}
	for _, f := range []string{"x-amz-meta-a b: c", "x-amz-meta-a: b\r\nc", "Cache-Control: a\nb"} {
		body, kind := formOf("k", "x", f)
		g.as(nobody, "POST", "/open", body, kind).want(400, "InvalidArgument")
	}
	_, next := g.dial(g.sign(nobody, "PUT", "/open/k", "", "x-amz-meta-a b: c", "Content-Length: 0"))
	next().want(400, "InvalidArgument")
	g.holds("/open/k", "")

	stored := &objects.Object{Key: "k", Headers: map[string]string{"Set-Cookie": "a=1", "Expires": "a\x00", "Content-Language": "de"},
		Metadata: map[string]string{"a: 1\r\nset-cookie": "b=2", "nul": "\x00", "good": "yes"}}
	if _, err := g.buckets.Put(t.Context(), "bkt", stored, strings.NewReader("x"), 1, objects.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	g.as(rootKey, "GET", "/bkt/k", "").want(200, "x").
		has("Set-Cookie: ", "Expires: ", "x-amz-meta-a: ", "x-amz-meta-nul: ", "Content-Language: de", "x-amz-meta-good: yes", "x-amz-missing-meta: 2")
}

func TestDefaultOrigins(t *testing.T) {
	g := start(t, Config{Origins: []string{"https://app.example.com"}})
	ask := func(target, origin string) *answer {
		return g.as(nobody, "OPTIONS", target, "", "Origin: "+origin, "Access-Control-Request-Method: PUT", "Access-Control-Request-Headers: authorization")
	}
	const app, allowed = "https://app.example.com", "Access-Control-Allow-Origin: https://app.example.com"
	ask("/bkt/k", app).want(200, "").has(allowed, "Access-Control-Allow-Headers: authorization")
	ask("/new-bucket", app).want(200, "").has(allowed)
	ask("/", app).want(204, "").has(allowed)
	ask("/bkt/k", "https://example.org").want(403, "")
	g.as(rootKey, "PUT", "/bkt/k", "x", "Origin: "+app).want(200, "").has(allowed, "Access-Control-Expose-Headers: ETag, *")
	g.as(rootKey, "GET", "/bkt?cors", "").want(404, "NoSuchCORSConfiguration")
	g.as(rootKey, "PUT", "/bkt?cors", "<CORSConfiguration><CORSRule><AllowedOrigin>https://example.org</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>").want(200, "")
	ask("/bkt/k", app).want(403, "").has("Access-Control-Allow-Origin: ")
}

func TestMessagesNameTheRule(t *testing.T) {
	g := start(t, Config{})
	for rule, a := range map[string]*answer{
		"1 to 1000 Object":              g.as(rootKey, "POST", "/bkt?delete", "<Delete>"+strings.Repeat("<Object><Key>a</Key></Object>", 1001)+"</Delete>"),
		"1 to 10000 Part":               g.as(rootKey, "POST", "/bkt/k?uploadId=x", "<CompleteMultipartUpload>"+strings.Repeat("<Part/>", 10_001)+"</CompleteMultipartUpload>"),
		"lower-case letters":            g.as(rootKey, "PUT", "/Upper", ""),
		"at most 1024 bytes":            g.as(rootKey, "PUT", "/bkt/"+strings.Repeat("k", 1025), ""),
		"at most 2048 bytes":            g.as(rootKey, "PUT", "/bkt/k", "x", "x-amz-meta-a: "+strings.Repeat("v", 2048)),
		"s3:GetObjekt is not an S3 act": g.as(rootKey, "PUT", "/bkt?policy", `{"Statement": {"Effect": "Deny", "Principal": "*", "Action": "s3:GetObjekt", "Resource": "*"}}`),
	} {
		if message, _, _ := strings.Cut(a.body, "</Message>"); a.status != 400 || !strings.Contains(message, rule) {
			t.Errorf("%.80s: %d %s, want %q in the message", a.asked, a.status, message, rule)
		}
	}
}
