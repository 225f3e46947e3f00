package signature

import (
	"bytes"
	"hash/crc32"
	"io"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"weed/s3/checksum"
	"weed/s3/request"
	"weed/s3/s3err"
)

// reference takes frames off a whole body in the plainest way.
func reference(body string, size int) (content string, ok bool) {
	for {
		line, rest, found := strings.Cut(body, "\r\n")
		n, err := strconv.ParseUint(line, 16, 63)
		if !found || err != nil || strings.Contains(line, "\n") || len(line)+2 > maxLineBytes {
			return "", false
		}
		if body = rest; n == 0 {
			break
		}
		if n > uint64(len(body)) || !strings.HasPrefix(body[n:], "\r\n") {
			return "", false
		}
		content, body = content+body[:n], body[n+2:]
	}
	if len(body) > maxTrailerBytes || !strings.HasSuffix(body, "\r\n") || len(content) != size {
		return "", false
	}
	var lines []string
	for line := range strings.SplitSeq(body, "\n") {
		if line = strings.TrimSuffix(line, "\r"); line != "" {
			lines = append(lines, line)
		}
	}
	if len(lines) != 1 {
		return "", false
	}
	name, value, _ := strings.Cut(lines[0], ":")
	sum := crc32.ChecksumIEEE([]byte(content))
	want := checksum.Encode([]byte{byte(sum >> 24), byte(sum >> 16), byte(sum >> 8), byte(sum)})
	return content, strings.EqualFold(name, "x-amz-checksum-crc32") && string(bytes.TrimSpace([]byte(value))) == want
}

func FuzzFrames(f *testing.F) {
	f.Add("5\r\nhello\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\r\n\r\n", 5)
	f.Add("2\r\nhe\r\n003\r\nllo\r\n0\r\nX-Amz-Checksum-CRC32: NhCmhg==\n\r\n\r\n", 5)
	f.Add("0\r\nx-amz-checksum-crc32:AAAAAA==\r\n\r\n", 0)
	f.Add("5;chunk-signature=0\r\nhello\r\n0\r\n\r\n", 5)
	f.Add("ffffffffffffffff\r\nhello", 5)
	f.Add("+5\r\nhello\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\r\n\r\n", 5)
	f.Add("5\r\nhello\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\r\nx-amz-checksum-crc32:NhCmhg==\r\n\r\n", 5)
	v := New(keyring{})
	f.Fuzz(func(t *testing.T, body string, size int) {
		h := request.Head{Method: "PUT", Path: "/b/k", Fields: []request.Field{{Name: contentSHA256, Value: unsignedTrailer},
			{Name: "x-amz-trailer", Value: "x-amz-checksum-crc32"}, {Name: "x-amz-decoded-content-length", Value: strconv.Itoa(max(size, 0))}}}
		want, ok := reference(body, max(size, 0))
		c, err := request.Parse(h, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, src := range []io.Reader{strings.NewReader(body), iotest.OneByteReader(strings.NewReader(body)), iotest.DataErrReader(strings.NewReader(body))} {
			o, err := v.Open(&c, src, int64(len(body)), 0, time.Now())
			if err != nil {
				t.Fatal(err)
			}
			got, err := io.ReadAll(o.Body)
			o.Body.Close()
			if (err == nil) != ok || ok && string(got) != want {
				t.Fatalf("%q of %d: %q %v, the reference has %q %v", body, size, got, err, want, ok)
			}
			if err != nil && s3err.From(err).Code == s3err.InternalError {
				t.Fatal(err)
			}
		}
	})
}
