package signature

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"weed/internal/task/lanes"
	"weed/s3/checksum"
	"weed/s3/request"
	"weed/s3/s3err"
)

// openAnonymous opens a request without a signature. Its body is checked like any other.
func openAnonymous(t *testing.T, method, target, body string, fields ...string) (*Body, error) {
	t.Helper()
	h := request.Head{Method: method}
	h.SetTarget(target)
	for _, f := range fields {
		name, value, _ := strings.Cut(f, ": ")
		h.Fields = append(h.Fields, request.Field{Name: name, Value: value})
	}
	c, err := request.Parse(h, nil)
	if err != nil {
		t.Fatal(err)
	}
	o, err := New(keyring{}).Open(&c, strings.NewReader(body), int64(len(body)), checksum.SetOf(checksum.MD5), time.Now())
	t.Cleanup(o.Body.Close)
	return o.Body, err
}

func TestClaims(t *testing.T) {
	const hello = "hello"
	const sha = "x-amz-content-sha256: 2cf24dba5fb0a30e26e83b2ac5b9e29e1b161e5c1fa7425e73043362938b9824"
	const trailer, named, five = "x-amz-content-sha256: " + unsignedTrailer, "x-amz-trailer: x-amz-checksum-crc32", "x-amz-decoded-content-length: 5"
	const framed = "5\r\nhello\r\n0\r\n"
	for _, c := range []struct {
		name, body string
		fields     []string
		want       error
	}{
		{"nothing", hello, nil, nil},
		{"sha256", hello, []string{sha}, nil},
		{"another sha256", "hellO", []string{sha}, s3err.XAmzContentSHA256Mismatch},
		{"no sha256", hello, []string{"x-amz-content-sha256: 2cf2"}, s3err.InvalidArgument},
		{"an unheard form", hello, []string{"x-amz-content-sha256: STREAMING-AWS4-ECDSA-P256-SHA256-PAYLOAD"}, s3err.InvalidArgument},
		{"md5", hello, []string{"Content-MD5: XUFAKrxLKna5cZ2REBfFkg=="}, nil},
		{"another md5", "hellO", []string{"Content-MD5: XUFAKrxLKna5cZ2REBfFkg=="}, s3err.BadDigest},
		{"no md5", hello, []string{"Content-MD5: XUFAKrxL"}, s3err.InvalidDigest},
		{"crc32", hello, []string{"x-amz-checksum-crc32: NhCmhg==", "x-amz-sdk-checksum-algorithm: CRC32"}, nil},
		{"another crc32", "hellO", []string{"x-amz-checksum-crc32: NhCmhg=="}, s3err.BadDigest},
		{"no crc32", hello, []string{"x-amz-checksum-crc32: NhCmhg"}, s3err.InvalidRequest},
		{"a checksum that nobody knows", hello, []string{"x-amz-checksum-crc8: NhCmhg=="}, s3err.InvalidRequest},
		{"two checksums", hello, []string{"x-amz-checksum-crc32: NhCmhg==", "x-amz-checksum-crc32c: mnG7TA=="}, s3err.InvalidRequest},
		{"chosen and not sent", hello, []string{"x-amz-sdk-checksum-algorithm: CRC32"}, s3err.InvalidRequest},
		{"chosen another", hello, []string{"x-amz-checksum-crc32: NhCmhg==", "x-amz-sdk-checksum-algorithm: SHA1"}, s3err.InvalidRequest},
		{"chosen what is none", hello, []string{"x-amz-sdk-checksum-algorithm: CRC8"}, s3err.InvalidRequest},
		{"trailer", framed + "x-amz-checksum-crc32:NhCmhg==\r\n\r\n", []string{trailer, named, five}, nil},
		{"trailer of another body", "5\r\nhellO\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\r\n\r\n", []string{trailer, named, five}, s3err.BadDigest},
		{"trailer with another checksum", framed + "x-amz-checksum-crc32c:mnG7TA==\r\n\r\n", []string{trailer, named, five}, s3err.MalformedTrailer},
		{"trailer that is missing", framed + "\r\n", []string{trailer, named, five}, s3err.MalformedTrailer},
		{"trailer that nothing announced", framed + "x-amz-checksum-crc32:NhCmhg==\r\n\r\n", []string{trailer, five}, s3err.MalformedTrailer},
		{"trailer that is too long", framed + strings.Repeat("x", maxTrailerBytes) + "\r\n\r\n", []string{trailer, named, five}, s3err.MalformedTrailer},
		{"trailer and header", framed + "x-amz-checksum-crc32:NhCmhg==\r\n\r\n", []string{trailer, named, five, "x-amz-checksum-sha1: qvTGHdzF6KLavt4PO0gs2a6pQ00="}, s3err.InvalidRequest},
		{"trailer of no checksum", framed + "x:y\r\n\r\n", []string{trailer, "x-amz-trailer: x", five}, s3err.InvalidRequest},
		{"trailer without frames", hello, []string{named}, s3err.InvalidRequest},
		{"frames without a length", framed + "\r\n", []string{trailer}, s3err.MissingContentLength},
		{"frames of another length", framed + "\r\n", []string{trailer, "x-amz-decoded-content-length: 4"}, s3err.IncompleteBody},
		{"frames that are too short", framed + "\r\n", []string{trailer, "x-amz-decoded-content-length: 6"}, s3err.IncompleteBody},
		{"frames that are cut", framed, []string{trailer, five}, s3err.IncompleteBody},
		{"frames without saying so", framed + "\r\n", []string{"Content-Encoding: gzip, aws-chunked", five}, nil},
		{"frames with a long line", strings.Repeat("0", maxLineBytes) + framed + "\r\n", []string{trailer, five}, s3err.IncompleteBody},
		{"frames without a size", "x\r\n" + framed + "\r\n", []string{trailer, five}, s3err.IncompleteBody},
		{"signed frames without a key", framed + "\r\n", []string{"x-amz-content-sha256: " + signedChunks, five}, s3err.InvalidRequest},
	} {
		t.Run(c.name, func(t *testing.T) {
			b, err := openAnonymous(t, "PUT", "/b/k", c.body, c.fields...)
			if err == nil {
				var got []byte
				if got, err = io.ReadAll(b); err == nil && string(got) != hello {
					t.Errorf("content %q", got)
				}
				if _, e := b.Finish(); !errors.Is(e, c.want) {
					t.Errorf("Finish: %v, want %v", e, c.want)
				}
			}
			if !errors.Is(err, c.want) {
				t.Errorf("%v, want %v", err, c.want)
			}
		})
	}
}

func TestFinish(t *testing.T) {
	b, err := openAnonymous(t, "PUT", "/b/k", "hello", "x-amz-checksum-crc32: NhCmhg==")
	if err != nil || b.Chosen() != checksum.CRC32 {
		t.Fatal(err)
	}
	b.Want(checksum.SetOf(checksum.CRC64NVME))
	if _, err := io.ReadFull(b, make([]byte, 5)); err != nil {
		t.Fatal(err)
	}
	sums, err := b.Finish()
	if err != nil || sums.Size != 5 || sums.Algorithm != checksum.CRC32 || checksum.Encode(sums.Of(checksum.CRC32)) != "NhCmhg==" ||
		checksum.ETag(sums.Of(checksum.MD5)) != "5d41402abc4b2a76b9719d911017c592" || sums.Of(checksum.SHA1) != nil ||
		checksum.Encode(sums.Of(checksum.CRC64NVME)) != "M3eFcAZSQlc=" {
		t.Errorf("%+v %v", sums, err)
	}

	b, _ = openAnonymous(t, "PUT", "/b/k", "hello")
	_, _ = b.Read(make([]byte, 3))
	if _, err := b.Finish(); err == nil {
		t.Error("a body that was not read can be stored")
	}
	b.Close()
	if _, err := b.Finish(); err == nil {
		t.Error("a body that was closed can be stored")
	}
	if _, err := b.Read(make([]byte, 3)); err == nil {
		t.Error("a body that was closed can be read")
	}
}

// A store that takes over the SHA-256 gets the same answers from finish. One that does not hash what it has read is refused.
func TestDeferredSHA256(t *testing.T) {
	sum := sha256.Sum256([]byte("hello"))
	signed := contentSHA256 + ": " + hex.EncodeToString(sum[:])
	for _, c := range []struct {
		name, sent, hashed, crc string
		want                    error
	}{
		{"right", "hello", "hello", "NhCmhg==", nil},
		{"damaged", "hellO", "hellO", "NhCmhg==", s3err.XAmzContentSHA256Mismatch},
		{"another checksum", "hello", "hello", "AAAAAA==", s3err.BadDigest},
		{"not hashed", "hello", "", "NhCmhg==", s3err.XAmzContentSHA256Mismatch},
	} {
		b, err := openAnonymous(t, "PUT", "/b/k", c.sent, signed, "x-amz-checksum-crc32: "+c.crc)
		if err != nil {
			t.Fatal(err)
		}
		finish := b.ForStore()
		stream := b.DeferSHA256(lanes.NewPool(lanes.SHA256))
		if _, err := io.ReadAll(b); err != nil || b.digest.Sum(checksum.SHA256) != nil {
			t.Fatalf("%s: %v, or the body has hashed itself", c.name, err)
		}
		stream.Add([]byte(c.hashed)).Wait()
		if _, err := finish(""); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", c.name, err, c.want)
		}
	}
}

func TestSHA256ThatIsNotDeferred(t *testing.T) {
	for name, prepare := range map[string]func(*Body){
		"nobody calls finish": func(*Body) {},
		"read already":        func(b *Body) { b.ForStore(); _, _ = b.Read(make([]byte, 1)) },
		"kept as a checksum":  func(b *Body) { b.ForStore(); b.Want(checksum.SetOf(checksum.SHA256)) },
	} {
		b, err := openAnonymous(t, "PUT", "/b/k", "hello", contentSHA256+": "+strings.Repeat("0", 64))
		if err != nil {
			t.Fatal(err)
		}
		if prepare(b); b.DeferSHA256(lanes.NewPool(lanes.SHA256)) != nil {
			t.Errorf("%s: it is deferred", name)
		}
		if _, err := io.ReadAll(b); !errors.Is(err, s3err.XAmzContentSHA256Mismatch) {
			t.Errorf("%s: %v", name, err)
		}
	}
	b, _ := openAnonymous(t, "PUT", "/b/k", "hello")
	if b.ForStore(); b.DeferSHA256(lanes.NewPool(lanes.SHA256)) != nil {
		t.Error("a SHA-256 that nobody has claimed is deferred")
	}
}

// TestConnectionErrors: what the HTTP server says of a body reaches the caller.
func TestConnectionErrors(t *testing.T) {
	stalled := errors.New("stalled")
	for _, c := range []struct{ below, want error }{{stalled, stalled}, {io.ErrUnexpectedEOF, s3err.IncompleteBody}, {io.EOF, s3err.IncompleteBody}} {
		for _, framed := range []bool{false, true} {
			call, err := request.Parse(request.Head{Method: "PUT", Path: "/b/k"}, nil)
			if err != nil {
				t.Fatal(err)
			}
			text := "he"
			if framed {
				text = "5\r\nhe"
				call.Fields = []request.Field{{Name: contentSHA256, Value: unsignedTrailer}, {Name: "x-amz-decoded-content-length", Value: "5"}}
			}
			o, err := New(keyring{}).Open(&call, io.MultiReader(strings.NewReader(text), iotest.ErrReader(c.below)), 5, 0, time.Now())
			if err != nil {
				t.Fatal(err)
			}
			if _, err := io.ReadAll(o.Body); !errors.Is(err, c.want) {
				t.Errorf("%v, framed %v: %v", c.below, framed, err)
			}
			o.Body.Close()
		}
	}
}

// TestObjectChecksum: the checksum that comes with the completion of an upload is not that of its XML.
func TestObjectChecksum(t *testing.T) {
	b, err := openAnonymous(t, "POST", "/b/k?uploadId=u", "<x/>", "x-amz-checksum-crc32: NhCmhg==")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadAll(b); err != nil {
		t.Error(err)
	}
}

// TestFramesBelongToObjects: no other operation takes them.
func TestFramesBelongToObjects(t *testing.T) {
	for target, want := range map[string]error{"/b/k": nil, "/b/k?uploadId=u&partNumber=1": nil, "/b?cors": s3err.InvalidRequest, "/b/k?tagging": s3err.InvalidRequest} {
		if _, err := openAnonymous(t, "PUT", target, "", "x-amz-content-sha256: "+unsignedTrailer, "x-amz-decoded-content-length: 5"); !errors.Is(err, want) {
			t.Errorf("%s: %v", target, err)
		}
	}
}

func TestStoredEncoding(t *testing.T) {
	for field, want := range map[string]string{"": "", "gzip": "gzip", "aws-chunked": "", "gzip,aws-chunked": "gzip",
		"AWS-chunked, gzip, br": "gzip, br", "gzip,br": "gzip,br"} {
		if got := StoredEncoding(field); got != want {
			t.Errorf("%q: %q", field, got)
		}
	}
}

func BenchmarkPut(b *testing.B) {
	now := time.Now()
	content := bytes.Repeat([]byte("x"), 1024)
	sum := sha256.Sum256(content)
	crc := checksum.CRC32.New()
	crc.Write(content)
	h := request.Head{Method: "PUT", Host: "localhost:8333", Path: "/photos/2026/12/a.jpg", Fields: []request.Field{
		{Name: "User-Agent", Value: "Boto3/1.45"}, {Name: "x-amz-checksum-crc32", Value: checksum.Encode(crc.Sum(nil))}}}
	if _, err := testSigner.Sign(&h, hex.EncodeToString(sum[:]), now); err != nil {
		b.Fatal(err)
	}
	v := New(keyring{testSigner.AccessKey: testSigner.Secret})
	buf := make([]byte, 4096)
	b.ReportAllocs()
	for b.Loop() {
		c, _ := request.Parse(h, nil)
		o, err := v.Open(&c, bytes.NewReader(content), 1024, checksum.SetOf(checksum.MD5), now)
		if err != nil {
			b.Fatal(err)
		}
		for err == nil {
			_, err = o.Body.Read(buf)
		}
		if s, err := o.Body.Finish(); err != nil || s.Of(checksum.MD5) == nil {
			b.Fatal(err)
		}
		o.Body.Close()
	}
}

func BenchmarkChunks(b *testing.B) {
	content := bytes.Repeat([]byte("0123456789abcdef"), 4096*4)
	now := time.Now()
	h := request.Head{Method: "PUT", Host: "h", Path: "/b/k", Fields: []request.Field{{Name: "x-amz-decoded-content-length", Value: "4194304"}}}
	frames, _ := testSigner.Sign(&h, signedChunks, now)
	var body []byte
	for range 16 {
		body = frames.Append(body, content)
	}
	body = append(frames.Append(body, nil), "\r\n"...)
	v := New(keyring{testSigner.AccessKey: testSigner.Secret})
	p := make([]byte, 64<<10)
	b.SetBytes(4 << 20)
	b.ReportAllocs()
	for b.Loop() {
		c, _ := request.Parse(h, nil)
		o, err := v.Open(&c, bytes.NewReader(body), int64(len(body)), 0, now)
		if err != nil {
			b.Fatal(err)
		}
		for err == nil {
			_, err = o.Body.Read(p)
		}
		if err != io.EOF {
			b.Fatal(err)
		}
		o.Body.Close()
	}
}
