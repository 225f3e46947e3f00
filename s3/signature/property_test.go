package signature

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"weed/internal/test/seeded"
	"weed/s3/checksum"
	"weed/s3/request"
	"weed/s3/s3err"
)

var testSigner = Signer{AccessKey: "key/with/slashes", Secret: "secret", Region: "eu-central-1"}

// A signed is a request as our own signer makes it.
type signed struct {
	head    request.Head
	body    []byte
	content string
	now     time.Time
}

func drawSigned(t *rapid.T) signed {
	key := rapid.StringN(1, 40, 200).Draw(t, "key")
	s := signed{now: time.Unix(rapid.Int64Range(1e9, 2e9).Draw(t, "now"), 0)}
	s.content = rapid.StringN(0, 300, 600).Draw(t, "content")
	h := request.Head{Method: "PUT", Host: "localhost:8333", Path: "/b/" + url.PathEscape(key)}
	if rapid.Bool().Draw(t, "part") {
		h.Query = url.Values{"partNumber": {"1"}, "uploadId": {rapid.StringN(1, 9, 40).Draw(t, "upload")}}.Encode()
	}
	h.Fields = []request.Field{{Name: "Content-Type", Value: " text/plain;  charset=x "}, {Name: "X-Amz-Meta-A", Value: rapid.StringMatching(`[a-z ]{0,12}`).Draw(t, "meta")}}
	add := func(name, value string) { h.Fields = append(h.Fields, request.Field{Name: name, Value: value}) }
	sum := sha256.Sum256([]byte(s.content))
	payload := rapid.SampledFrom([]string{"link", "hash", unsignedPayload, signedChunks, signedChunksTrailer}).Draw(t, "payload")
	if strings.HasPrefix(payload, "STREAMING") {
		add("x-amz-decoded-content-length", strconv.Itoa(len(s.content)))
	}
	s.body = []byte(s.content)
	var frames *Frames
	var err error
	switch payload {
	case "link":
		err = testSigner.Presign(&h, time.Hour, s.now)
	case "hash":
		frames, err = testSigner.Sign(&h, hex.EncodeToString(sum[:]), s.now)
	case signedChunksTrailer:
		add("x-amz-trailer", "x-amz-checksum-sha256")
		fallthrough
	default:
		frames, err = testSigner.Sign(&h, payload, s.now)
	}
	if err != nil {
		t.Fatal(err)
	}
	if strings.HasPrefix(payload, "STREAMING") {
		s.body = nil
		for rest := s.content; rest != ""; {
			n := rapid.IntRange(1, len(rest)).Draw(t, "chunk")
			s.body = frames.Append(s.body, []byte(rest[:n]))
			rest = rest[n:]
		}
		s.body = frames.Append(s.body, nil)
		if payload == signedChunksTrailer {
			s.body = frames.AppendTrailer(s.body, checksum.SHA256, sum[:])
		} else {
			s.body = append(s.body, "\r\n"...)
		}
	}
	s.head = h
	return s
}

func (s signed) open(v *Verifier) (string, error) {
	_, _, content, err := open(v, s.head, s.body, "", s.now)
	return string(content), err
}

// TestSignedIsTaken: what our signer signs is taken, and nothing that differs from it.
func TestSignedIsTaken(t *testing.T) {
	v := New(keyring{testSigner.AccessKey: testSigner.Secret})
	seeded.Check(t, func(t *rapid.T) {
		s := drawSigned(t)
		if got, err := s.open(v); err != nil || got != s.content {
			t.Fatalf("%q, %v\n%+v", got, err, s3err.From(err).Fields)
		}
		change := rapid.SampledFrom([]string{"method", "host", "path", "query", "value", "new field", "lost field", "body", "cut", "longer"}).Draw(t, "change")
		s.head.Fields = slices.Clone(s.head.Fields)
		signedBody := s.body
		switch change {
		case "method":
			s.head.Method = "POST"
			if !strings.Contains(s.head.Query, "uploadId") {
				s.head.Method = "DELETE"
			}
		case "host":
			s.head.Host += "1"
		case "path":
			s.head.Path += "x"
		case "query":
			s.head.Query += "&x-more=1"
		case "value":
			s.head.Fields[rapid.IntRange(0, len(s.head.Fields)-1).Draw(t, "field")].Value += "1"
		case "new field":
			s.head.Fields = append(s.head.Fields, request.Field{Name: "X-Amz-Meta-B", Value: "1"})
		case "lost field":
			i := rapid.IntRange(0, len(s.head.Fields)-1).Draw(t, "field")
			if strings.EqualFold(s.head.Fields[i].Name, "authorization") {
				return // which leaves a request without a signature
			}
			if strings.TrimSpace(s.head.Fields[i].Value) == "" && strings.HasPrefix(s.head.Fields[i].Name, "X-Amz-Meta") {
				return // an empty field and none are signed alike
			}
			s.head.Fields = slices.Delete(s.head.Fields, i, i+1)
		default:
			payload := s.head.Get(contentSHA256)
			if payload == "" || payload == unsignedPayload {
				return // nothing is claimed of the body
			}
			switch {
			case change == "longer":
				s.body = append(slices.Clone(s.body), 'x')
			case len(s.body) == 0:
				return
			case change == "cut":
				s.body = s.body[:rapid.IntRange(0, len(s.body)-1).Draw(t, "length")]
			default:
				s.body = slices.Clone(s.body)
				s.body[rapid.IntRange(0, len(s.body)-1).Draw(t, "byte")] ^= 1 << rapid.IntRange(0, 7).Draw(t, "bit")
			}
		}
		if got, err := s.open(v); err == nil && change == "body" && got == s.content && bytes.EqualFold(s.body, signedBody) {
			return // a hex digit of a frame became a capital, which means the same
		} else if err == nil && change == "body" && got == s.content && endsLinesAlike(s.body, signedBody) {
			return
		} else if err == nil && change == "cut" && got == s.content && string(signedBody[len(s.body):]) == "\r\n" {
			return // clients may leave out the empty line after the last signature
		} else if err == nil {
			t.Fatalf("changed %s was taken: %q", change, got)
		} else if s3err.From(err).Code == s3err.InternalError {
			t.Fatalf("changed %s: %v", change, err)
		}
	})
}

// endsLinesAlike reports whether two bodies differ only by a tab for the CR of a line: a field may end with blanks and a bare LF.
func endsLinesAlike(a, b []byte) bool {
	tabs := strings.NewReplacer("\t\n", "\r\n")
	return tabs.Replace(string(a)) == tabs.Replace(string(b))
}

// TestChunksStayInPlace: chunks can't be left out, repeated or exchanged, though each is signed.
func TestChunksStayInPlace(t *testing.T) {
	v := New(keyring{testSigner.AccessKey: testSigner.Secret})
	now := time.Unix(1.7e9, 0)
	h := request.Head{Method: "PUT", Host: "h", Path: "/b/k", Fields: []request.Field{{Name: "x-amz-decoded-content-length", Value: "6"}}}
	frames, err := testSigner.Sign(&h, signedChunks, now)
	if err != nil {
		t.Fatal(err)
	}
	one, two, last := frames.Append(nil, []byte("one")), frames.Append(nil, []byte("two")), append(frames.Append(nil, nil), "\r\n"...)
	for name, c := range map[string]struct {
		body [][]byte
		want error
	}{
		"as signed":  {[][]byte{one, two, last}, nil},
		"exchanged":  {[][]byte{two, one, last}, s3err.SignatureDoesNotMatch},
		"repeated":   {[][]byte{one, one, last}, s3err.SignatureDoesNotMatch},
		"one left":   {[][]byte{one, last}, s3err.SignatureDoesNotMatch},
		"no end":     {[][]byte{one, two}, s3err.IncompleteBody},
		"end at all": {nil, s3err.IncompleteBody},
	} {
		if _, _, _, err := open(v, h, slices.Concat(c.body...), "", now); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}
