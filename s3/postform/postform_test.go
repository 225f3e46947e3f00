package postform

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"mime/multipart"
	"os"
	"strings"
	"testing"
	"time"

	"weed/s3/checksum"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/signature"
)

type keyring map[string]string

func (k keyring) Secret(accessKey string) (string, bool) { s, found := k[accessKey]; return s, found }

var (
	verifier = signature.New(keyring{"AKIAIOSFODNN7EXAMPLE": "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"})
	noon     = time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)
)

// open sends fields and a file as a browser does, and reads the file.
func open(t *testing.T, fields map[string]string, file string, now time.Time) (*Form, string, error) {
	t.Helper()
	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	for name, value := range fields {
		if err := w.WriteField(name, value); err != nil {
			t.Fatal(err)
		}
	}
	part, err := w.CreateFormFile("file", "ü b.txt")
	if err != nil {
		t.Fatal(err)
	}
	_, _ = io.WriteString(part, file)
	_ = w.WriteField("submit", "ignored, as it stands behind the file")
	_ = w.Close()
	return read(t, w.FormDataContentType(), body.String(), now)
}

func read(t *testing.T, contentType, body string, now time.Time) (*Form, string, error) {
	t.Helper()
	c, err := request.Parse(request.Head{Method: "POST", Path: "/photos", Fields: []request.Field{{Name: "Content-Type", Value: contentType}}}, nil)
	if err != nil || c.Op != request.PostObject {
		t.Fatal(c.Op, err)
	}
	f, err := Open(verifier, &c, strings.NewReader(body), checksum.SetOf(checksum.MD5), now)
	if err != nil {
		return f, "", err
	}
	defer f.Body.Close()
	content, err := io.ReadAll(f.Body)
	return f, string(content), err
}

func botocore(t *testing.T) (forms []map[string]string) {
	t.Helper()
	text, err := os.ReadFile("testdata/botocore.json")
	if err != nil {
		t.Fatal(err)
	}
	var list []struct{ Fields map[string]string }
	if err := json.Unmarshal(text, &list); err != nil || len(list) != 2 {
		t.Fatal(len(list), err)
	}
	return []map[string]string{list[0].Fields, list[1].Fields}
}

func TestForms(t *testing.T) {
	for _, fields := range botocore(t) {
		f, content, err := open(t, fields, "hello", noon)
		if err != nil {
			t.Fatal(err)
		}
		sums, err := f.Body.Finish()
		if err != nil || content != "hello" || f.AccessKey != "AKIAIOSFODNN7EXAMPLE" || f.Call.Bucket != "photos" || f.Call.Key != "in/ü b.txt" ||
			f.Call.Get("x-amz-meta-a") != "b" || f.Call.Get("content-type") != "text/plain" || checksum.ETag(sums.Of(checksum.MD5)) != "5d41402abc4b2a76b9719d911017c592" {
			t.Errorf("%q %+v %v", content, f, err)
		}
		for name, c := range map[string]struct {
			field, value, file string
			later              time.Duration
			want               error
		}{
			"late":           {"", "", "hello", time.Hour, s3err.AccessDenied},
			"no file":        {"", "", "", 0, s3err.EntityTooSmall},
			"a large file":   {"", "", strings.Repeat("x", 101), 0, s3err.EntityTooLarge},
			"another value":  {"x-amz-meta-a", "c", "hello", 0, s3err.AccessDenied},
			"one more field": {"x-amz-meta-c", "c", "hello", 0, s3err.AccessDenied},
			"ignored field":  {"x-ignore-c", "c", "hello", 0, nil},
			"another key":    {"key", "out/a", "hello", 0, s3err.AccessDenied},
			"no key":         {"key", "", "hello", 0, s3err.UserKeyMustBeSpecified},
			"a long key":     {"key", "in/" + strings.Repeat("x", 1024), "hello", 0, s3err.KeyTooLong},
			"an event hold":  {"x-amz-object-lock-event-hold", "ON", "hello", 0, s3err.NotImplemented},
			"many fields":    {"x-ignore-c", strings.Repeat("x", maxFieldsBytes), "hello", 0, s3err.MaxPostPreDataLengthExceeded},
			"far too much":   {"x-ignore-c", strings.Repeat("x", 2*maxHeadBytes), "hello", 0, s3err.MaxPostPreDataLengthExceeded},
		} {
			changed := map[string]string{}
			for n, v := range fields {
				changed[n] = v
			}
			if c.field != "" {
				changed[c.field] = c.value
			}
			if _, _, err := open(t, changed, c.file, noon.Add(c.later)); !errors.Is(err, c.want) {
				t.Errorf("%s: %v, want %v", name, err, c.want)
			}
		}
		// A policy that was changed after it was signed.
		text, _ := base64.StdEncoding.DecodeString(fields["policy"])
		fields["policy"] = base64.StdEncoding.EncodeToString(bytes.Replace(text, []byte("2026-12-18T13"), []byte("2036-12-18T13"), 1))
		if _, _, err := open(t, fields, "hello", noon); !errors.Is(err, s3err.SignatureDoesNotMatch) {
			t.Errorf("a changed policy: %v", err)
		}
	}
}

// TestAnonymous: a form without a policy is nobody's; rights decide whether it is stored. Its checksum is checked.
func TestAnonymous(t *testing.T) {
	fields := map[string]string{"key": "a/${filename}/b", "x-amz-checksum-crc32": "NhCmhg=="}
	if f, content, err := open(t, fields, "hello", noon); err != nil || f.AccessKey != "" || f.Call.Key != "a/ü b.txt/b" || content != "hello" {
		t.Errorf("%+v %q %v", f, content, err)
	}
	if _, _, err := open(t, fields, "hellO", noon); !errors.Is(err, s3err.BadDigest) {
		t.Error(err)
	}
	for _, half := range []string{"policy", "signature", "x-amz-signature"} {
		if _, _, err := open(t, map[string]string{"key": "a", half: "e30="}, "hello", noon); !errors.Is(err, s3err.InvalidArgument) {
			t.Errorf("%s alone: %v", half, err)
		}
	}
}

func TestBroken(t *testing.T) {
	const kind = "multipart/form-data; boundary=x"
	const key = "--x\r\nContent-Disposition: form-data; name=key\r\n\r\na\r\n"
	const file = "--x\r\nContent-Disposition: form-data; name=file; filename=f\r\n\r\nhello"
	for _, c := range []struct {
		kind, body string
		want       error
	}{
		{kind, key + file + "\r\n--x--\r\n", nil},
		{kind, key + file, s3err.IncompleteBody},
		{kind, key + strings.Replace(file, "=f\r", `="27" screen.jpg"`+"\r", 1) + "\r\n--x--\r\n", s3err.InvalidArgument},
		{kind, key + strings.Replace(file, "=f\r", "=my picture.jpg\r", 1) + "\r\n--x--\r\n", s3err.InvalidArgument},
		{kind, key + strings.Replace(file, "=file", "=file[]", 1) + "\r\n--x--\r\n", s3err.InvalidArgument},
		{kind, key + file + "\r\n--", s3err.IncompleteBody},
		{kind, key, s3err.IncompleteBody},
		{kind, key + "--x--\r\n", s3err.InvalidArgument},
		{kind, key + key + file + "\r\n--x--\r\n", s3err.InvalidArgument},
		{kind, file + "\r\n--x--\r\n", s3err.UserKeyMustBeSpecified},
		{kind, "", s3err.IncompleteBody},
		{kind, "hello", s3err.IncompleteBody},
		{kind, strings.Repeat("hello\r\n", maxHeadBytes), s3err.MaxPostPreDataLengthExceeded},
		{"multipart/form-data", key, s3err.MalformedPOSTRequest},
		{"application/x-www-form-urlencoded", "key=a", s3err.PreconditionFailed},
	} {
		if _, _, err := read(t, c.kind, c.body, noon); !errors.Is(err, c.want) {
			t.Errorf("%.60q: %v, want %v", c.body, err, c.want)
		}
	}
}

func TestPolicies(t *testing.T) {
	fields := map[string]string{"key": "in/a", "bucket": "b", "content-type": "image/png"}
	const end = `{"expiration": "2026-12-18T13:00:00.000Z", "conditions": [{"bucket": "b"}, ["starts-with", "$key", "in/"], ["Starts-With", "$Content-Type", "image/"]`
	for text, want := range map[string]error{
		end + `]}`: nil,
		end + `, ["eq", "$bucket", "b"], ["content-length-range", "5", "7"], ["content-length-range", 1, 6]]}`: nil,
		end + `, ["eq", "$bucket", "c"]]}`:                         s3err.AccessDenied,
		end + `, {"success_action_status": "201"}]}`:               s3err.AccessDenied,
		end + `, ["like", "$key", "in/"]]}`:                        s3err.InvalidPolicyDocument,
		end + `, ["eq", "key", "in/"]]}`:                           s3err.AccessDenied,
		end + `, ["eq", "$key", 7]]}`:                              s3err.InvalidPolicyDocument,
		end + `, ["eq", "$key"]]}`:                                 s3err.InvalidPolicyDocument,
		end + `, []]}`:                                             s3err.InvalidPolicyDocument,
		end + `, {"key": 7}]}`:                                     s3err.InvalidPolicyDocument,
		end + `], "more": 1}`:                                      s3err.InvalidPolicyDocument,
		end + `, ["content-length-range", 7, 5]]}`:                 s3err.InvalidPolicyDocument,
		end + `, {"key": "in/a", "bucket": "b"}]}`:                 s3err.InvalidPolicyDocument,
		end + `, 7]}`:                                              s3err.InvalidPolicyDocument,
		strings.Replace(end, `{"bucket": "b"}, `, "", 1) + `]}`:    s3err.AccessDenied,
		`{"expiration": "2026-12-18T13:00:00Z"}`:                   s3err.InvalidPolicyDocument,
		`{"expiration": "tomorrow", "conditions": []}`:             s3err.InvalidPolicyDocument,
		`{"expiration": "2026-12-18T12:00:00Z", "conditions": []}`: s3err.AccessDenied,
		`{"expiration": "2026-12-18T13:00:00Z", "conditions": []}`: s3err.AccessDenied,
		`x`: s3err.InvalidPolicyDocument, ``: s3err.InvalidPolicyDocument, `null`: s3err.InvalidPolicyDocument,
	} {
		limits, err := Check(base64.StdEncoding.EncodeToString([]byte(text)), fields, noon)
		if !errors.Is(err, want) || err == nil && strings.Contains(text, "range") && limits != (Limits{5, 6}) {
			t.Errorf("%s: %+v %v, want %v", text, limits, err, want)
		}
	}
	if _, err := Check("?", fields, noon); !errors.Is(err, s3err.InvalidPolicyDocument) {
		t.Error(err)
	}
	fields["content-type"] = "image/png, text/html" // each of a list counts
	if _, err := Check(base64.StdEncoding.EncodeToString([]byte(end+"]}")), fields, noon); !errors.Is(err, s3err.AccessDenied) {
		t.Error(err)
	}
}

func FuzzOpen(f *testing.F) {
	f.Add("--x\r\nContent-Disposition: form-data; name=key\r\n\r\na\r\n--x\r\nContent-Disposition: form-data; name=file; filename=f\r\n\r\nhello\r\n--x--\r\n")
	f.Add("--x\r\nContent-Disposition: form-data; name=policy\r\n\r\ne30=\r\n--x\r\nContent-Disposition: form-data; name=file\r\n\r\n")
	f.Fuzz(func(t *testing.T, body string) {
		if _, _, err := read(t, "multipart/form-data; boundary=x", body, noon); err != nil && s3err.From(err).Code == s3err.InternalError {
			t.Fatal(err)
		}
	})
}

func TestBadTransferEncodingIsTheClientsFault(t *testing.T) {
	part := func(name, text string) string {
		return "--b\r\nContent-Disposition: form-data; name=" + name + "\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n" + text + "\r\n"
	}
	for _, bad := range []string{"a\x01", "a=\rb", strings.Repeat("a", 5000)} {
		for _, form := range []string{part("key", bad) + part("file", "a"), part("key", "k") + part("file", bad)} {
			if _, _, err := read(t, "multipart/form-data; boundary=b", form+"--b--\r\n", noon); !errors.Is(err, s3err.MalformedPOSTRequest) {
				t.Errorf("%.300q: %v", form, err)
			}
		}
	}
}
