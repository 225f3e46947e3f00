package xmlbody

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"weed/internal/bucket/lifecycle"
	"weed/s3/checksum"
	"weed/s3/cors"
	"weed/s3/s3err"
)

var when = time.Date(2026, 12, 18, 12, 0, 0, 5_000_000, time.FixedZone("", 3600))

// answers are one of each kind. Their texts are in testdata; botocore 1.45.3 parses each into these values.
func answers() map[string][]byte {
	owner := Owner{ID: "alice", DisplayName: "Alice & co"}
	crc := Checksum{Algorithm: checksum.CRC32, Type: checksum.Composite, Text: "NhCmhg==-2"}
	part := Part{Number: 1, Modified: when, ETag: "e1", Size: 5 << 20, Checksum: Checksum{Algorithm: checksum.CRC32, Text: "NhCmhg=="}}
	size := int64(5)
	objects := []Object{{Key: "a b+c/ü&<>.txt", Modified: when, ETag: "e", Size: 5, Owner: owner, Checksum: crc}, {Key: "d%20\n", Modified: when, ETag: "f-2"}}
	rules := []cors.Rule{{ID: "r", Origins: []string{"*"}, Methods: []string{"GET", "PUT"}, Headers: []string{"*"}, Expose: []string{"ETag"}, MaxAgeSeconds: 5}}
	return map[string][]byte{
		"ListBuckets":       (&Buckets{Owner: owner, List: []Bucket{{"photos", when, "eu-west-1"}, {"b", when, ""}}, Next: "n"}).AppendXML(nil),
		"GetBucketLocation": AppendLocation(nil, "eu-west-1"),
		"GetBucketTagging":  AppendTagging(nil, []Tag{{"a<", "b&"}, {"c", ""}}),
		"GetBucketCors":     AppendCORS(nil, rules),
		"ListObjects": (&Listing{Bucket: "photos", Prefix: "a", Delimiter: "/", MaxKeys: 2, Truncated: true, Marker: "a", NextMarker: "d", Objects: objects,
			Prefixes: []string{"c/", "c d/"}}).AppendXML(nil),
		"ListObjectsV2": (&Listing{V2: true, URL: true, Bucket: "photos", Prefix: "a +", MaxKeys: 1000, StartAfter: "ä", Token: "t", NextToken: "n", Truncated: true,
			Objects: objects, Prefixes: []string{"c d/"}}).AppendXML(nil),
		"ListMultipartUploads": (&Uploads{Bucket: "photos", URL: true, MaxUploads: 1, Truncated: true, NextKey: "a b", NextUploadID: "u", KeyMarker: "a",
			List: []Upload{{Key: "a b", ID: "u", Initiated: when, Owner: owner, Checksum: crc}}, Prefixes: []string{"x/"}}).AppendXML(nil),
		"ListParts": (&Parts{Bucket: "photos", Key: "a b", UploadID: "u", Owner: owner, MaxParts: 1, Truncated: true, Next: 1, Checksum: crc,
			List: []Part{part}}).AppendXML(nil),
		"CreateMultipartUpload":   AppendUpload(nil, "photos", "a b", "u"),
		"CompleteMultipartUpload": (&Completed{"http://localhost:8333/photos/a", "photos", "a", "e-2", crc}).AppendXML(nil),
		"CopyObject":              (&Copied{ETag: "e", Modified: when, Checksum: Checksum{checksum.CRC64NVME, checksum.FullObject, "AAAAAAAAAAA="}}).AppendXML(nil),
		"UploadPartCopy":          (&Copied{Part: true, ETag: "e", Modified: when}).AppendXML(nil),
		"DeleteObjects":           AppendDeleted(nil, []Deleted{{Key: "a"}, {Key: "b", VersionID: "null", Err: s3err.PreconditionFailed}}, false),
		"GetObjectAttributes": (&Attributes{ETag: "e-2", Checksum: crc, StorageClass: "STANDARD", Size: &size,
			Parts: &ObjectParts{Total: 2, Next: 1, Max: 1, Truncated: true, List: []Part{part}}}).AppendXML(nil),
		"PostObject": AppendPosted(nil, "http://localhost:8333/photos/a", "photos", "a", "e"),
	}
}

func TestAnswers(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.xml")
	all := answers()
	if len(files) != len(all) {
		t.Errorf("%d files, %d answers", len(files), len(all))
	}
	for name, got := range all {
		want, err := os.ReadFile("testdata/" + name + ".xml")
		if err != nil || string(got)+"\n" != string(want) {
			t.Errorf("%s: %v\n%s", name, err, got)
		}
		d := xml.NewDecoder(strings.NewReader(string(got)))
		for err = nil; err == nil; {
			_, err = d.Token()
		}
		if err != io.EOF {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestQuiet(t *testing.T) {
	text := string(AppendDeleted(nil, []Deleted{{Key: "a"}, {Key: "b", Err: errors.New("secret")}}, true))
	if strings.Contains(text, "Deleted>") || !strings.Contains(text, "<Key>b</Key><Code>InternalError</Code>") || strings.Contains(text, "secret") {
		t.Error(text)
	}
}

func TestReadDelete(t *testing.T) {
	for _, text := range []string{
		`<Delete xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Object><Key>a&amp;b</Key></Object><Object><Key> c </Key><ETag>"x"</ETag></Object><Quiet>true</Quiet></Delete>`,
		"<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<!-- c --><s:Delete xmlns:s=\"x\">\n <s:Quiet> true </s:Quiet>\n <s:Object>\n  <s:Key>a<![CDATA[&]]>b</s:Key></s:Object>" +
			"<s:Object><s:ETag>&#34;x&quot;</s:ETag><s:Key> c </s:Key></s:Object></s:Delete>\n",
	} {
		got, err := ReadDelete(strings.NewReader(text))
		want := Delete{Quiet: true, Objects: []Doomed{{Key: "a&b"}, {Key: " c ", ETag: `"x"`}}}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%+v %v", got, err)
		}
	}
}

func TestReadComplete(t *testing.T) {
	got, err := ReadComplete(strings.NewReader(`<CompleteMultipartUpload><Part><ETag>"x"</ETag><ChecksumCRC32>AAAAAA==</ChecksumCRC32><PartNumber>1</PartNumber></Part>` +
		`<Part><PartNumber>7</PartNumber><ETag>y</ETag></Part></CompleteMultipartUpload>`))
	if want := []CompletedPart{{1, "x", checksum.CRC32, "AAAAAA=="}, {Number: 7, ETag: "y"}}; err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v %v", got, err)
	}
}

func TestReadConfigs(t *testing.T) {
	config, err := ReadBucketConfig(strings.NewReader(`<CreateBucketConfiguration><LocationConstraint>eu-west-1</LocationConstraint><Tags><Tag><Key>a</Key><Value>b</Value></Tag></Tags></CreateBucketConfiguration>`))
	if want := (BucketConfig{"eu-west-1", []Tag{{"a", "b"}}}); err != nil || !reflect.DeepEqual(config, want) {
		t.Errorf("%+v %v", config, err)
	}
	if _, err := ReadBucketConfig(strings.NewReader("")); err != nil {
		t.Error(err)
	}
	tags, err := ReadTagging(strings.NewReader(string(AppendTagging(nil, []Tag{{"a ü/", "+-=._:/@"}, {"c", ""}}))), 2)
	if want := []Tag{{"a ü/", "+-=._:/@"}, {"c", ""}}; err != nil || !reflect.DeepEqual(tags, want) {
		t.Errorf("%+v %v", tags, err)
	}
	want := []cors.Rule{{ID: "r", Origins: []string{"*"}, Methods: []string{"GET", "PUT"}, Headers: []string{"*"}, Expose: []string{"ETag"}, MaxAgeSeconds: 5}}
	if rules, err := ReadCORS(strings.NewReader(string(answers()["GetBucketCors"]))); err != nil || !reflect.DeepEqual(rules, want) {
		t.Errorf("%+v %v", rules, err)
	}
}

func TestRefused(t *testing.T) {
	reads := map[string]func(io.Reader) error{
		"delete":   func(r io.Reader) error { _, err := ReadDelete(r); return err },
		"complete": func(r io.Reader) error { _, err := ReadComplete(r); return err },
		"tags":     func(r io.Reader) error { _, err := ReadTagging(r, 2); return err },
		"cors":     func(r io.Reader) error { _, err := ReadCORS(r); return err },
		"bucket":   func(r io.Reader) error { _, err := ReadBucketConfig(r); return err },
	}
	const part = "<Part><PartNumber>%</PartNumber><ETag>x</ETag></Part>"
	parts := func(numbers ...string) (text string) {
		for _, n := range numbers {
			text += strings.Replace(part, "%", n, 1)
		}
		return "<CompleteMultipartUpload>" + text + "</CompleteMultipartUpload>"
	}
	tag := "<Tag><Key>a</Key><Value>b</Value></Tag>"
	for _, c := range []struct {
		kind, text string
		want       error
		why        string
	}{
		{"delete", "", s3err.MissingRequestBody, ""},
		{"delete", "<Delete>", s3err.MalformedXML, ""},
		{"delete", "<Delete></Delete>", s3err.MalformedXML, "1 to 1000"},
		{"delete", "<delete></delete>", s3err.MalformedXML, "where Delete belongs"},
		{"delete", "plain", s3err.MalformedXML, ""},
		{"delete", "<Delete><Object><Key>a</Key></Object></Delete><x/>", s3err.MalformedXML, "follows"},
		{"delete", "<Delete><Object><Key>a</Key></Object>x</Delete>", s3err.MalformedXML, "text between"},
		{"delete", "<Delete><Object><Key></Key></Object></Delete>", s3err.MalformedXML, "no key"},
		{"delete", "<Delete><Object><Key>a</Key><Size>1</Size></Object></Delete>", s3err.NotImplemented, "Size"},
		{"delete", "<Delete><Object><Key>a</Key><Unless>1</Unless></Object></Delete>", s3err.MalformedXML, "Unless"},
		{"delete", "<Delete>" + strings.Repeat("<Object><Key>a</Key></Object>", MaxDeletes+1) + "</Delete>", s3err.MalformedXML, "1000"},
		{"delete", strings.Repeat(" ", MaxListBytes+1), s3err.MaxMessageLengthExceeded, ""},
		{"delete", `<!DOCTYPE Delete [<!ENTITY a SYSTEM "file:///etc/passwd">]><Delete><Object><Key>&a;</Key></Object></Delete>`, s3err.MalformedXML, "document type"},
		{"delete", `<Delete><Object><Key>&a;</Key></Object></Delete>`, s3err.MalformedXML, "entity"},
		{"delete", "<Delete>" + strings.Repeat("<a>", 100), s3err.MalformedXML, "inside each other"},
		{"delete", "<Delete>" + strings.Repeat("<a/>", maxPerItem), s3err.MalformedXML, "too many"},
		{"delete", "<Delete" + strings.Repeat(` a=""`, maxAttributes+1) + ">", s3err.MalformedXML, "at most 8 attributes"},
		{"delete", "<Delete> <Object" + strings.Repeat(` a=">"`, 1000) + ">", s3err.MalformedXML, "a tag with its attributes"},
		{"delete", "<Delete>" + strings.Repeat("<!-- -->", MaxListBytes/8), s3err.MaxMessageLengthExceeded, "Delete may have"},
		{"complete", parts(), s3err.MalformedXML, ""},
		{"complete", parts("2", "1"), s3err.InvalidPartOrder, ""},
		{"complete", parts("1", "1"), s3err.InvalidPartOrder, ""},
		{"complete", parts("0"), s3err.InvalidArgument, ""},
		{"complete", parts("10001"), s3err.InvalidArgument, ""},
		{"complete", "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber></Part></CompleteMultipartUpload>", s3err.MalformedXML, "ETag"},
		{"complete", "<CompleteMultipartUpload><Part><ChecksumCRC9>1</ChecksumCRC9></Part></CompleteMultipartUpload>", s3err.MalformedXML, "CRC9"},
		{"complete", "<CompleteMultipartUpload><Part><ChecksumCRC32>1</ChecksumCRC32></Part></CompleteMultipartUpload>", s3err.InvalidArgument, "Base64"},
		{"complete", "<CompleteMultipartUpload><Part><ChecksumCRC32>AAAAAA==</ChecksumCRC32><ChecksumCRC32C>AAAAAA==</ChecksumCRC32C></Part></CompleteMultipartUpload>",
			s3err.InvalidArgument, "multiple"},
		{"tags", "<Tagging/>", s3err.MalformedXML, ""},
		{"tags", "<Tagging><TagSet>" + tag + tag + "</TagSet></Tagging>", s3err.InvalidTag, "same key"},
		{"tags", "<Tagging><TagSet>" + tag + tag + tag + "</TagSet></Tagging>", s3err.BadRequest, "than 2"},
		{"tags", "<Tagging><TagSet><Tag><Value>b</Value></Tag></TagSet></Tagging>", s3err.InvalidTag, "TagKey"},
		{"tags", "<Tagging><TagSet><Tag><Key>b</Key><Value>" + strings.Repeat("ä", 257) + "</Value></Tag></TagSet></Tagging>", s3err.InvalidTag, "TagValue"},
		{"tags", "<Tagging><TagSet><Tag><Key>a*</Key><Value/></Tag></TagSet></Tagging>", s3err.InvalidTag, "TagKey"},
		{"cors", "<CORSConfiguration/>", s3err.MalformedXML, ""},
		{"cors", "<CORSConfiguration><CORSRule><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>", s3err.MalformedXML, "AllowedOrigin"},
		{"bucket", "<CreateBucketConfiguration><Location/></CreateBucketConfiguration>", s3err.NotImplemented, "directory"},
	} {
		if err := reads[c.kind](strings.NewReader(c.text)); !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.why) {
			t.Errorf("%s %.80s: %v, want %v %s", c.kind, c.text, err, c.want, c.why)
		}
	}
}

// TestRefusedEarly: the reader is left alone as soon as a limit is broken, so that no large document is built.
func TestRefusedEarly(t *testing.T) {
	for text, most := range map[string]int{
		"<Delete" + strings.Repeat(` a=""`, 1_500_000) + ">":                  16 << 10,
		"<Delete>" + strings.Repeat("<a/>", 1_900_000):                        16 << 10,
		"<Delete>" + strings.Repeat("<Object><Key>a</Key></Object>", 200_000): 48 << 10,
	} {
		r := strings.NewReader(text)
		if _, err := ReadDelete(r); !errors.Is(err, s3err.MalformedXML) || len(text)-r.Len() > most {
			t.Errorf("%.40s: %v after %d bytes", text, err, len(text)-r.Len())
		}
	}
}

func TestTime(t *testing.T) {
	for ns, want := range map[int]string{0: "2026-12-18T11:00:00.000Z", 999_999_999: "2026-12-18T11:00:00.999Z", 120_000_000: "2026-12-18T11:00:00.120Z"} {
		at := time.Date(2026, 12, 18, 12, 0, 0, ns, when.Location())
		if got := string(appendTime([]byte("<"), at)); got != "<"+want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestText(t *testing.T) {
	for in, want := range map[string]string{"a\r\n\x01": "a&#xd;&#xa;&#x1;", "\xffa": "\uFFFDa", "🐟\uFFFD\uFFFE\uFFFF\"": "🐟\uFFFD&#xfffe;&#xffff;\"", "<&>": "&lt;&amp;&gt;"} {
		if got := string(appendText(nil, in)); got != want {
			t.Errorf("%q: %s", in, got)
		}
	}
	if got := string(appendURL(nil, "a b+c/ü~*%\x01")); got != "a%20b%2Bc/%C3%BC~%2A%25%01" {
		t.Error(got)
	}
}

func FuzzRead(f *testing.F) {
	f.Add(`<Delete><Object><Key>a&amp;b</Key></Object></Delete>`)
	f.Add(`<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>x</ETag></Part></CompleteMultipartUpload>`)
	f.Fuzz(func(t *testing.T, text string) {
		for _, err := range []error{
			func() error { _, err := ReadDelete(strings.NewReader(text)); return err }(),
			func() error { _, err := ReadComplete(strings.NewReader(text)); return err }(),
			func() error { _, err := ReadCORS(strings.NewReader(text)); return err }(),
		} {
			if err != nil && s3err.From(err).Code == s3err.InternalError {
				t.Fatal(err)
			}
		}
	})
}

func BenchmarkListing(b *testing.B) {
	l := Listing{V2: true, Bucket: "photos", MaxKeys: 1000, Objects: make([]Object, 1000)}
	for i := range l.Objects {
		l.Objects[i] = Object{Key: "2026/12/18/some-photo.jpg", Modified: when, ETag: "5d41402abc4b2a76b9719d911017c592", Size: 12345}
	}
	var buf []byte
	b.ReportAllocs()
	for b.Loop() {
		buf = l.AppendXML(buf[:0])
	}
}

func TestEncodings(t *testing.T) {
	read := func(encoding, object string) (Delete, error) {
		return ReadDelete(strings.NewReader(`<?xml version="1.0" encoding="` + encoding + `"?><Delete><Object>` + object + `</Object></Delete>`))
	}
	for encoding, key := range map[string]string{"UTF-8": "café", "utf8": "café", "US-ASCII": "caf&#233;", "ISO-8859-1": "caf\xe9"} {
		if d, err := read(encoding, "<Key>"+key+"</Key>"); err != nil || d.Objects[0].Key != "café" {
			t.Errorf("%s: %+v, %v", encoding, d, err)
		}
	}
	if _, err := read("Shift_JIS", "<Key>a</Key>"); err == nil || !strings.Contains(err.Error(), `"Shift_JIS" is not supported`) {
		t.Errorf("an unknown encoding: %v", err)
	}
	if d, err := read("UTF-8", "<Key>a</Key><Key>b</Key>"); err == nil {
		t.Errorf("two keys in one object: %+v", d)
	}
}

// FuzzLifecycle: what is accepted reads back as the same rules, also after it was stored.
func FuzzLifecycle(f *testing.F) {
	for _, rule := range []string{
		`<Filter><And><Prefix>a</Prefix><Tag><Key>k</Key><Value/></Tag><ObjectSizeLessThan>9</ObjectSizeLessThan></And></Filter><Expiration><Days>1</Days></Expiration>`,
		`<ID>rule-1</ID><Prefix/><Expiration><Date>2030-01-01T01:00:00+01:00</Date><ExpiredObjectDeleteMarker>false</ExpiredObjectDeleteMarker></Expiration>`,
		`<NoncurrentVersionExpiration><NewerNoncurrentVersions>3</NewerNoncurrentVersions></NoncurrentVersionExpiration>`,
	} {
		f.Add("<LifecycleConfiguration><Rule><Status>Enabled</Status>" + rule + "</Rule></LifecycleConfiguration>")
	}
	f.Add("<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>2030-01-01T00:00:00Z</RetainUntilDate></Retention>")
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = ReadRetention(strings.NewReader(text))
		_, _ = ReadLockConfig(strings.NewReader(text))
		_, _ = ReadLegalHold(strings.NewReader(text))
		_, _ = ReadVersioning(strings.NewReader(text))
		_, _, _ = ReadACL(strings.NewReader(text))
		_, _ = ReadQuota(strings.NewReader(text))
		_, _ = ReadEncryption(strings.NewReader(text))
		c, err := ReadLifecycle(strings.NewReader(text))
		if err != nil {
			return
		}
		stored, err := lifecycle.Decode(c.Encode())
		if err != nil {
			t.Fatal(err)
		}
		again, err := ReadLifecycle(bytes.NewReader(AppendLifecycle(nil, stored)))
		if err != nil || again.Encode() != c.Encode() {
			t.Fatalf("%s became %v, %v", c.Encode(), again, err)
		}
	})
}
