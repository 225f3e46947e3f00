package signature

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weed/s3/checksum"
	"weed/s3/request"
	"weed/s3/s3err"
)

// keyring is the Keys of tests.
type keyring map[string]string

func (k keyring) Secret(accessKey string) (string, bool) { s, found := k[accessKey]; return s, found }

// A vectorSet is a file in testdata: requests as a client sent them.
type vectorSet struct {
	AccessKey string    `json:"accessKey"`
	Secret    string    `json:"secret"`
	Time      time.Time `json:"time"`
	Domain    string    `json:"domain"`
	Requests  []vector  `json:"requests"`
}

type vector struct {
	Name    string      `json:"name"`
	Method  string      `json:"method"`
	Host    string      `json:"host"`
	Target  string      `json:"target"`
	Headers [][2]string `json:"headers"`
	Body    []byte      `json:"body"`
	Op      string      `json:"op"`
	Bucket  string      `json:"bucket"`
	Key     string      `json:"key"`
}

func (v *vector) head() request.Head {
	h := request.Head{Method: v.Method, Host: v.Host}
	h.SetTarget(v.Target)
	for _, f := range v.Headers {
		h.Fields = append(h.Fields, request.Field{Name: f[0], Value: f[1]})
	}
	return h
}

// open runs a request as a gateway does, and returns its content.
func open(v *Verifier, h request.Head, body []byte, domain string, now time.Time) (request.Call, string, []byte, error) {
	c, err := request.Parse(h, []string{domain})
	if err != nil {
		return c, "", nil, err
	}
	o, err := v.Open(&c, bytes.NewReader(body), int64(len(body)), checksum.SetOf(checksum.MD5), now)
	if err != nil || o.Body == nil {
		return c, o.AccessKey, nil, err
	}
	defer o.Body.Close()
	content, err := io.ReadAll(o.Body)
	if err == nil {
		_, err = o.Body.Finish()
	}
	return c, o.AccessKey, content, err
}

func loadVectors(t testing.TB) map[string]*vectorSet {
	t.Helper()
	files, err := filepath.Glob("testdata/*.json")
	if err != nil || len(files) == 0 {
		t.Fatal("no vectors", err)
	}
	sets := map[string]*vectorSet{}
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		set := new(vectorSet)
		if err := json.Unmarshal(text, set); err != nil {
			t.Fatal(name, err)
		}
		sets[filepath.Base(name)] = set
	}
	return sets
}

func TestVectors(t *testing.T) {
	for file, set := range loadVectors(t) {
		v := New(keyring{set.AccessKey: set.Secret})
		other := New(keyring{set.AccessKey: set.Secret + "x"})
		for i := range set.Requests {
			r := &set.Requests[i]
			t.Run(file+"/"+r.Name, func(t *testing.T) {
				c, who, content, err := open(v, r.head(), r.Body, set.Domain, set.Time)
				if err != nil {
					t.Fatalf("%s %s: %v\n%+v", r.Method, r.Target, err, s3err.From(err).Fields)
				}
				if who != set.AccessKey || string(c.Op) != r.Op || c.Bucket != r.Bucket || c.Key != r.Key {
					t.Errorf("%q %s %q %q, want %s %q %q", who, c.Op, c.Bucket, c.Key, r.Op, r.Bucket, r.Key)
				}
				if bytes.Contains(content, []byte("x-amz-")) || bytes.Contains(content, []byte("hello")) != bytes.Contains(r.Body, []byte("hello")) {
					t.Errorf("content %.100q", content)
				}
				if _, _, _, err := open(other, r.head(), r.Body, set.Domain, set.Time); !errors.Is(err, s3err.SignatureDoesNotMatch) {
					t.Errorf("with another secret: %v", err)
				}
				for _, later := range []time.Duration{MaxLinkSeconds*time.Second + time.Hour, -time.Hour} {
					_, _, _, err := open(v, r.head(), r.Body, set.Domain, set.Time.Add(later))
					if late := errors.Is(err, s3err.RequestTimeTooSkewed) || errors.Is(err, s3err.AccessDenied); !late && !isLinkV2(&c, later) {
						t.Errorf("after %v: %v", later, err)
					}
				}
			})
		}
	}
}

// isLinkV2: such links say when they end, and not when they begin.
func isLinkV2(c *request.Call, later time.Duration) bool {
	return later < 0 && c.Params.Get("AWSAccessKeyId") != ""
}

// TestPublished holds the examples of the S3 documentation of signature version 4.
func TestPublished(t *testing.T) {
	const secret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"
	v := New(keyring{"AKIAIOSFODNN7EXAMPLE": secret})
	now := time.Date(2013, 5, 24, 0, 0, 0, 0, time.UTC)
	const credential = "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request,"
	a64, a1 := strings.Repeat("a", 65536), strings.Repeat("a", 1024)
	for _, c := range []struct {
		name, method, host, target string
		fields                     []string
		body, content              string
	}{
		{"get", "GET", "examplebucket.s3.amazonaws.com", "/test.txt", []string{"Range: bytes=0-9", "x-amz-content-sha256: " + emptySHA256,
			"x-amz-date: 20130524T000000Z", "Authorization: " + credential + "SignedHeaders=host;range;x-amz-content-sha256;x-amz-date," +
				"Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"}, "", ""},
		{"put", "PUT", "examplebucket.s3.amazonaws.com", "/test$file.text", []string{"Date: Fri, 24 May 2013 00:00:00 GMT",
			"x-amz-date: 20130524T000000Z", "x-amz-storage-class: REDUCED_REDUNDANCY",
			"x-amz-content-sha256: 44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072",
			"Authorization: " + credential + "SignedHeaders=date;host;x-amz-content-sha256;x-amz-date;x-amz-storage-class," +
				"Signature=98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"}, "Welcome to Amazon S3.", "Welcome to Amazon S3."},
		{"lifecycle", "GET", "examplebucket.s3.amazonaws.com", "/?lifecycle", []string{"x-amz-date: 20130524T000000Z", "x-amz-content-sha256: " + emptySHA256,
			"Authorization: " + credential + "SignedHeaders=host;x-amz-content-sha256;x-amz-date," +
				"Signature=fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"}, "", ""},
		{"list", "GET", "examplebucket.s3.amazonaws.com", "/?max-keys=2&prefix=J", []string{"x-amz-date: 20130524T000000Z", "x-amz-content-sha256: " + emptySHA256,
			"Authorization: " + credential + "SignedHeaders=host;x-amz-content-sha256;x-amz-date," +
				"Signature=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"}, "", ""},
		{"link", "GET", "examplebucket.s3.amazonaws.com", "/test.txt?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=AKIAIOSFODNN7EXAMPLE%2F20130524%2F" +
			"us-east-1%2Fs3%2Faws4_request&X-Amz-Date=20130524T000000Z&X-Amz-Expires=86400&X-Amz-SignedHeaders=host&" +
			"X-Amz-Signature=aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404", nil, "", ""},
		{"chunks", "PUT", "s3.amazonaws.com", "/examplebucket/chunkObject.txt", []string{"x-amz-date: 20130524T000000Z",
			"x-amz-storage-class: REDUCED_REDUNDANCY", "Content-Encoding: aws-chunked", "x-amz-decoded-content-length: 66560",
			"Content-Length: 66824", "x-amz-content-sha256: STREAMING-AWS4-HMAC-SHA256-PAYLOAD", "Authorization: " + credential +
				"SignedHeaders=content-encoding;content-length;host;x-amz-content-sha256;x-amz-date;x-amz-decoded-content-length;x-amz-storage-class," +
				"Signature=4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9"},
			"10000;chunk-signature=ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648\r\n" + a64 + "\r\n" +
				"400;chunk-signature=0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497\r\n" + a1 + "\r\n" +
				"0;chunk-signature=b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9\r\n\r\n", a64 + a1},
		{"chunks with a trailer", "PUT", "s3.amazonaws.com", "/examplebucket/chunkObject.txt", []string{"x-amz-date: 20130524T000000Z",
			"x-amz-storage-class: REDUCED_REDUNDANCY", "Content-Encoding: aws-chunked", "x-amz-decoded-content-length: 66560",
			"x-amz-trailer: x-amz-checksum-crc32c", "x-amz-content-sha256: STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER", "Authorization: " + credential +
				"SignedHeaders=content-encoding;host;x-amz-content-sha256;x-amz-date;x-amz-decoded-content-length;x-amz-storage-class;x-amz-trailer," +
				"Signature=106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e"},
			"10000;chunk-signature=b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2\r\n" + a64 + "\r\n" +
				"400;chunk-signature=1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7\r\n" + a1 + "\r\n" +
				"0;chunk-signature=2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992\r\n" +
				"x-amz-checksum-crc32c:sOO8/Q==\r\nx-amz-trailer-signature:d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n\r\n", a64 + a1},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := request.Head{Method: c.method, Host: c.host}
			h.SetTarget(c.target)
			for _, f := range c.fields {
				name, value, _ := strings.Cut(f, ": ")
				h.Fields = append(h.Fields, request.Field{Name: name, Value: value})
			}
			call := request.Call{Head: h, Op: request.PutObject} // without Parse, which refuses their storage class
			var err error
			if call.Params, err = request.ParseQuery(h.Query); err != nil {
				t.Fatal(err)
			}
			o, err := v.Open(&call, strings.NewReader(c.body), int64(len(c.body)), 0, now)
			if err != nil {
				t.Fatalf("%v\n%+v", err, s3err.From(err).Fields)
			}
			if o.Body == nil {
				return
			}
			defer o.Body.Close()
			if got, err := io.ReadAll(o.Body); err != nil || string(got) != c.content {
				t.Errorf("%d bytes, %v", len(got), err)
			}
		})
	}
}
