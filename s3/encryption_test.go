package s3

import (
	"bytes"
	"crypto/md5" //nolint:gosec // S3's ETags
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/bucket/sse"
	"weed/internal/http/httpx"
	"weed/internal/security/secret"
	"weed/s3/internal/arg"
)

const overTLS = "X-Forwarded-Proto: https"

var sharedSecret = secret.New()

func (g *gateway) newRing() *sse.Ring {
	return sse.NewRing(g.store, func() *secret.Secret { return sharedSecret })
}

// encrypting starts a gateway behind a trusted proxy, with a secret and the named key "k".
func encrypting(t *testing.T) *gateway {
	t.Helper()
	g := start(t, Config{Guard: &httpx.Guard{Proxies: httpx.Networks{netip.MustParsePrefix("127.0.0.0/8")}}})
	if err := g.ring.Create(t.Context(), "k"); err != nil {
		t.Fatal(err)
	}
	return g
}

func keyHeaders(names arg.KeyHeaders, letter string) []string {
	key := []byte(strings.Repeat(letter, 32))
	sum := md5.Sum(key) //nolint:gosec // see the import
	return []string{names.Algorithm + ": AES256", names.Key + ": " + base64.StdEncoding.EncodeToString(key), names.MD5 + ": " + base64.StdEncoding.EncodeToString(sum[:])}
}

// A cipherKind has the headers with which a client writes, reads and copies objects of one kind, and those that it gets back.
type cipherKind struct {
	name                       string
	write, read, source, shown []string
}

var (
	withS3      = []string{arg.Encryption + ": AES256"}
	withKMS     = []string{arg.Encryption + ": aws:kms", arg.KMSKeyID + ": k"}
	withOwnKey  = append(keyHeaders(arg.OwnKey, "a"), overTLS)
	cipherKinds = []cipherKind{
		{name: "plain", shown: []string{arg.Encryption + ": ", arg.OwnKey.Algorithm + ": "}},
		{name: "s3", write: withS3, shown: withS3},
		{name: "kms", write: withKMS, shown: withKMS},
		{name: "own", write: withOwnKey, read: withOwnKey, source: append(keyHeaders(arg.SourceKey, "a"), overTLS), shown: []string{withOwnKey[0], withOwnKey[2], arg.Encryption + ": "}},
	}
)

func numbered(size int) string {
	var b strings.Builder
	for i := 0; b.Len() < size; i++ {
		fmt.Fprintf(&b, "plain text %d,", i)
	}
	return b.String()[:size]
}

func elementIn(a *answer, name string) string {
	a.t.Helper()
	m := regexp.MustCompile("<" + name + ">(.*?)</").FindStringSubmatch(a.body)
	if m == nil {
		a.t.Fatalf("%s: no %s in %d %s", a.asked, name, a.status, a.body)
	}
	return m[1]
}

// reads compares an object and some of its ranges with a content.
func (k *cipherKind) reads(g *gateway, target, content string) {
	g.t.Helper()
	if a := g.as(rootKey, "GET", target, "", k.read...).has(k.shown...); a.body != content {
		g.t.Errorf("%s: %d, %d bytes instead of %d: %.200s", target, a.status, len(a.body), len(content), a.body)
	}
	for _, start := range []int{1, sse.FrameBytes - 1, minPartBytes - 1} {
		if end := min(start+sse.FrameBytes+3, len(content)); start < end {
			if a := g.as(rootKey, "GET", target, "", append(slices.Clone(k.read), fmt.Sprintf("Range: bytes=%d-%d", start, end-1))...); a.body != content[start:end] {
				g.t.Errorf("%s from %d on: %d %.200s", target, start, a.status, a.body)
			}
		}
	}
}

// inParts uploads an object: first is sent twice, and a range of a source is the last part.
func (k *cipherKind) inParts(g *gateway, target, first string, copied ...string) {
	g.t.Helper()
	upload := target + "?uploadId=" + elementIn(g.as(rootKey, "POST", target+"?uploads", "", k.write...).has(k.shown...), "UploadId")
	list := ""
	if first != "" {
		g.as(rootKey, "PUT", upload+"&partNumber=1", "replaced", k.read...).want(200, "")
		etag := g.as(rootKey, "PUT", upload+"&partNumber=1", first, k.read...).has(k.shown...).header.Get("ETag")
		g.as(rootKey, "GET", upload, "").want(200, strings.Trim(etag, `"`))
		list = "<Part><PartNumber>1</PartNumber><ETag>" + etag + "</ETag></Part>"
	}
	etag := elementIn(g.as(rootKey, "PUT", upload+"&partNumber=3", "", slices.Concat(k.read, copied)...).has(k.shown...), "ETag")
	list = "<CompleteMultipartUpload>" + list + "<Part><PartNumber>3</PartNumber><ETag>" + etag + "</ETag></Part></CompleteMultipartUpload>"
	for range 2 {
		if done := g.as(rootKey, "POST", upload, list).want(200, "ETag"); strings.Contains(done.body, "ChecksumCRC64NVME") != (k.read == nil) {
			g.t.Errorf("%s without a key: %s", target, done.body)
		}
	}
}

// TestEncryptedPaths writes and reads each kind in each way, and copies between all kinds.
func TestEncryptedPaths(t *testing.T) {
	g := encrypting(t)
	content, large := numbered(2*sse.FrameBytes+100), numbered(minPartBytes+3)
	for _, k := range cipherKinds {
		for _, size := range []int{0, 1, sse.FrameBytes, len(content)} {
			g.as(rootKey, "PUT", "/bkt/"+k.name, content[:size], k.write...).want(200, "").has(k.shown...)
			k.reads(g, "/bkt/"+k.name, content[:size])
		}
		head := g.as(rootKey, "HEAD", "/bkt/"+k.name, "", append(slices.Clone(k.read), "x-amz-checksum-mode: ENABLED")...)
		etag := strings.Trim(head.header.Get("ETag"), `"`)
		if isMD5 := etag == fmt.Sprintf("%x", md5.Sum([]byte(content))); isMD5 != (k.read == nil) || head.header.Get("x-amz-checksum-crc64nvme") == "" { //nolint:gosec // see the import
			t.Errorf("%s: %v", k.name, head.header)
		}
		g.as(rootKey, "GET", "/bkt?prefix="+k.name, "").want(200, etag)
		g.as(rootKey, "GET", "/bkt?versions&prefix="+k.name, "").want(200, etag)
		for range 2 { // the second request meets itself
			g.as(rootKey, "PUT", "/bkt/"+k.name, content, append(slices.Clone(k.write), "If-Match: "+etag, "amz-sdk-invocation-id: again")...).want(200, "")
		}

		source := append(slices.Clone(k.source), "x-amz-copy-source: /bkt/"+k.name)
		for _, to := range cipherKinds {
			g.as(rootKey, "PUT", "/bkt/copy-of-"+k.name+to.name, "", slices.Concat(to.write, source)...).want(200, "CopyObjectResult").has(to.shown...)
			to.reads(g, "/bkt/copy-of-"+k.name+to.name, content)
			to.inParts(g, "/bkt/parts", "", append(slices.Clone(source), "x-amz-copy-source-range: bytes=65000-131100")...)
			to.reads(g, "/bkt/parts", content[65000:131101])
		}
		k.inParts(g, "/bkt/parts", large, source...)
		k.reads(g, "/bkt/parts", large+content)
		if a := g.as(rootKey, "GET", "/bkt/parts?partNumber=2", "", k.read...); a.body != content {
			t.Errorf("%s: the second part has %d bytes", k.name, len(a.body))
		}
		g.as(rootKey, "GET", "/bkt/parts?attributes", "", append(slices.Clone(k.read), "x-amz-object-attributes: ObjectParts")...).want(200, "=</ChecksumCRC64NVME></Part>")
	}
}

// TestEncryptedRewind: a rewind needs no key of a client, and each restored version stays as it was encrypted.
func TestEncryptedRewind(t *testing.T) {
	g := encrypting(t)
	g.as(rootKey, "PUT", "/bkt?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>").want(200, "")
	g.as(rootKey, "PUT", "/bkt/tail", "tail").want(200, "")
	large, own := numbered(minPartBytes+3), &cipherKinds[3]
	own.inParts(g, "/bkt/own", large, "x-amz-copy-source: /bkt/tail")
	g.as(rootKey, "PUT", "/bkt/kms", "first", withKMS...).want(200, "")
	then := g.time()
	g.mu.Lock()
	g.now = then.Add(time.Second)
	g.mu.Unlock()
	g.as(rootKey, "PUT", "/bkt?encryption", encryptionRule("AES256", "")).want(200, "")
	for _, key := range []string{"own", "kms", "tail"} {
		g.as(rootKey, "PUT", "/bkt/"+key, "later").want(200, "")
	}
	for _, restored := range []int{3, 0} {
		if a := g.as(rootKey, "POST", "/bkt?rewind&x-time="+url.QueryEscape(then.Format(time.RFC3339Nano)), ""); strings.Count(a.body, ">restore<") != restored {
			t.Errorf("want %d restored versions: %s", restored, a.body)
		}
	}
	own.reads(g, "/bkt/own", large+"tail")
	cipherKinds[2].reads(g, "/bkt/kms", "first")
	cipherKinds[1].reads(g, "/bkt/tail", "tail")
}

func encryptionRule(algorithm, more string) string {
	return "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>" + algorithm + "</SSEAlgorithm>" + more +
		"</ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>"
}

func TestDefaultEncryption(t *testing.T) {
	g := encrypting(t)
	g.as(rootKey, "PUT", "/bkt/old", "old").want(200, "")
	g.as(rootKey, "PUT", "/bkt?encryption", encryptionRule("aws:kms", "<KMSMasterKeyID>missing</KMSMasterKeyID>")).want(400, "s3.kms.create")
	g.as(rootKey, "PUT", "/bkt?encryption", encryptionRule("AES128", "")).want(400, "MalformedXML")
	g.as(writer, "PUT", "/bkt?encryption", encryptionRule("AES256", "")).want(403, "")
	g.as(rootKey, "GET", "/bkt?encryption", "").want(404, "ServerSideEncryptionConfigurationNotFoundError")
	g.as(rootKey, "PUT", "/bkt?encryption", encryptionRule("aws:kms", "<KMSMasterKeyID>arn:aws:kms:x:1:key/k</KMSMasterKeyID>")).want(200, "")
	g.as(rootKey, "GET", "/bkt?encryption", "").want(200, ">arn:aws:kms:x:1:key/k<")
	g.as(rootKey, "PUT", "/bkt/new", "new").has(withKMS...)
	g.as(rootKey, "PUT", "/bkt/s3", "new", withS3...).has(withS3...)
	g.as(rootKey, "POST", "/bkt/parts?uploads", "").has(withKMS...)
	g.as(rootKey, "PUT", "/bkt/old", "", "x-amz-copy-source: /bkt/old").has(withKMS...)
	g.holds("/bkt/old", "old")

	g.as(rootKey, "PUT", "/bkt?encryption", "<ServerSideEncryptionConfiguration><Rule><BlockedEncryptionTypes><EncryptionType>SSE-C</EncryptionType>"+
		"</BlockedEncryptionTypes></Rule></ServerSideEncryptionConfiguration>").want(200, "")
	g.as(rootKey, "PUT", "/bkt/own", "x", withOwnKey...).want(403, "SSE-C")
	g.as(rootKey, "DELETE", "/bkt?encryption", "").want(204, "")
	blobs := len(g.blobs.data)
	g.as(rootKey, "PUT", "/bkt/new", "", "x-amz-copy-source: /bkt/new", "x-amz-metadata-directive: REPLACE", "x-amz-meta-a: b").has(withKMS...)
	if g.holds("/bkt/new", "new"); len(g.blobs.data) != blobs {
		t.Error("a change of metadata has written the content again")
	}

	g.setPolicy("Allow s3:PutObject bkt/*")
	body, kind := formOf("form", "posted", withS3...)
	g.as(nobody, "POST", "/bkt", body, kind).want(204, "").has(withS3...)
	g.holds("/bkt/form", "posted")

	// The default comes while a plain body is read.
	_, err := g.buckets.Put(t.Context(), "bkt", &objects.Object{Key: "late"}, strings.NewReader("x"), 1, objects.PutOptions{Seal: func(*objects.Object) error {
		return g.buckets.Keys().SetRule(t.Context(), "bkt", sse.Rule{Mode: sse.S3})
	}})
	if !errors.Is(err, objects.ErrNowEncrypted) {
		t.Error(err)
	}
}

// TestPolicyDemandsEncryption: parts and completions have no encryption headers, and count as their upload has asked.
func TestPolicyDemandsEncryption(t *testing.T) {
	g := encrypting(t)
	g.as(rootKey, "PUT", "/bkt/source", "x").want(200, "")
	plain := elementIn(g.as(rootKey, "POST", "/bkt/a?uploads", ""), "UploadId")
	g.setPolicy(`Deny s3:PutObject bkt/* ,"Condition": {"StringNotEquals": {"s3:x-amz-server-side-encryption-aws-kms-key-id": "k"}}`)
	g.as(rootKey, "PUT", "/bkt/a", "x", withS3...).want(403, "")
	g.as(rootKey, "POST", "/bkt/a?uploads", "").want(403, "")
	g.as(rootKey, "PUT", "/bkt/a?partNumber=1&uploadId="+plain, "x", withKMS...).want(403, "")
	cipherKinds[2].inParts(g, "/bkt/a", "", "x-amz-copy-source: /bkt/source")
	g.holds("/bkt/a", "x")
}

// TestDefaultOfAnotherGateway: a gateway that has written to a bucket before stores no plain byte after it has seen the new default.
func TestDefaultOfAnotherGateway(t *testing.T) {
	g := encrypting(t)
	g.as(rootKey, "PUT", "/bkt/old", "old").want(200, "")
	rows, _ := g.store.Buckets() // the store has them
	if err := objects.New(rows, g.blobs, g.time).WithKeys(g.newRing()).Keys().SetRule(t.Context(), "bkt", sse.Rule{Mode: sse.S3}); err != nil {
		t.Fatal(err)
	}
	g.as(rootKey, "HEAD", "/bkt", "").want(200, "") // which reads the settings again
	g.as(rootKey, "PUT", "/bkt/new", "new").want(200, "").has(withS3...)
}

func TestEncryptionRefusals(t *testing.T) {
	g := encrypting(t)
	g.as(rootKey, "PUT", "/bkt/own", "content", withOwnKey...).want(200, "")
	g.as(rootKey, "PUT", "/bkt/s3", "content", withS3...).want(200, "")
	part := "/bkt/x?partNumber=1&uploadId=" + elementIn(g.as(rootKey, "POST", "/bkt/x?uploads", "", withOwnKey...), "UploadId")
	wrong := append(keyHeaders(arg.OwnKey, "b"), overTLS)
	for _, c := range []struct {
		method, target string
		fields         []string
		status         int
		text           string
	}{
		{"PUT", "/bkt/x", withOwnKey[:3], 400, "secure connection"},
		{"GET", "/bkt/own", withOwnKey[:3], 400, "secure connection"},
		{"PUT", "/bkt/x", withOwnKey[1:], 400, "valid encryption algorithm"},
		{"PUT", "/bkt/x", []string{withOwnKey[0], withOwnKey[1], wrong[2], overTLS}, 400, "MD5 hash of the key"},
		{"PUT", "/bkt/x", []string{withOwnKey[0], arg.OwnKey.Key + ": AAAA", overTLS}, 400, "32 bytes"},
		{"PUT", "/bkt/x", slices.Concat(withOwnKey, withS3), 400, "incompatible"},
		{"PUT", "/bkt/x", []string{arg.Encryption + ": aws:kms:dsse"}, 400, "not supported"},
		{"PUT", "/bkt/x", withKMS[1:], 400, "needs x-amz-server-side-encryption"},
		{"PUT", "/bkt/x", []string{withKMS[0], arg.KMSKeyID + ": missing"}, 400, "KMS.NotFoundException"},
		{"PUT", "/bkt/x", []string{withS3[0], "Content-MD5: 1B2M2Y8AsgTpgAmY7PhCfw=="}, 400, "BadDigest"},
		{"GET", "/bkt/own", []string{"If-Match: x"}, 400, "correct parameters"},
		{"GET", "/bkt/own?attributes", []string{"x-amz-object-attributes: Checksum"}, 400, "correct parameters"},
		{"HEAD", "/bkt/own", nil, 400, ""},
		{"GET", "/bkt/own", wrong, 403, "another key"},
		{"GET", "/bkt/s3", withOwnKey, 400, "not applicable"},
		{"PUT", part, nil, 400, "correct parameters"},
		{"PUT", part, wrong, 403, "another key"},
	} {
		g.as(rootKey, c.method, c.target, map[string]string{"PUT": "x"}[c.method], c.fields...).want(c.status, c.text)
	}
	for _, target := range []string{"/bkt/x", "/bkt/own"} {
		g.as(rootKey, "PUT", target, "", "x-amz-copy-source: /bkt/own", "x-amz-metadata-directive: REPLACE").want(400, "correct parameters")
	}
	g.holds("/bkt/x", "")

	// The signature's hash of a large body is computed by the store.
	large := numbered(3 * sse.FrameBytes)
	g.send(g.sign(rootKey, "PUT", "/bkt/x", large, withS3...), "P"+large[1:]).want(400, "XAmzContentSHA256Mismatch")

	g.blobs.mu.Lock()
	for _, data := range g.blobs.data {
		data[0] ^= 1
	}
	g.blobs.mu.Unlock()
	g.as(rootKey, "GET", "/bkt/s3", "").want(500, "damaged")
}

// TestRowsHideDigests: the checksum of a short content is as good as the content.
func TestRowsHideDigests(t *testing.T) {
	g := encrypting(t)
	a := g.as(rootKey, "PUT", "/bkt/pin", "1234", withS3...)
	cipherKinds[1].inParts(g, "/bkt/parts", "", "x-amz-copy-source: /bkt/pin")
	rows, _ := g.store.Buckets() // the store has them
	for _, set := range []store.Set{store.Objects, store.Parts} {
		page, err := rows.Rows(t.Context(), "bkt", set, store.PageOptions{Limit: 10, Bodies: true})
		if err != nil || len(page.Rows) == 0 {
			t.Fatal(page, err)
		}
		for _, row := range page.Rows {
			for _, digest := range []string{strings.Trim(a.header.Get("ETag"), `"`), a.header.Get("x-amz-checksum-crc64nvme")} {
				if bytes.Contains(slices.Concat(row.Head, row.Body), []byte(digest)) {
					t.Errorf("the row of %s has %q", row.Key, digest)
				}
			}
		}
	}
}

func TestDeleteEncryptionKey(t *testing.T) {
	g := encrypting(t)
	ctx := t.Context()
	refused := func(force bool, why string) {
		t.Helper()
		if _, err := g.buckets.Keys().Delete(ctx, "k", force); !errors.Is(err, objects.ErrKeyInUse) || !strings.Contains(err.Error(), why) {
			t.Fatalf("%v, want %q", err, why)
		}
	}
	g.as(rootKey, "PUT", "/safe", "", "x-amz-bucket-object-lock-enabled: true").want(200, "")
	g.as(rootKey, "PUT", "/safe?encryption", encryptionRule("aws:kms", "<KMSMasterKeyID>k</KMSMasterKeyID>")).want(200, "")
	refused(true, "default of the bucket safe")
	g.as(rootKey, "DELETE", "/safe?encryption", "").want(204, "")
	id := g.as(rootKey, "PUT", "/safe/a", "held", append(slices.Clone(withKMS), arg.LockHold+": ON")...).header.Get("x-amz-version-id")
	g.as(rootKey, "DELETE", "/safe/a", "").want(204, "")
	refused(true, `locked versions need k, such as "safe/a"`)
	g.as(rootKey, "PUT", "/safe/a?legal-hold&versionId="+id, "<LegalHold><Status>OFF</Status></LegalHold>").want(200, "")
	refused(false, "-force")

	// Another gateway has uploaded a locked version, and commits it after the deletion. Its own view of the ring is a moment old.
	rows, _ := g.store.Buckets() // the store has them
	exported, _ := g.ring.Export(ctx)
	other := objects.New(rows, g.blobs, g.time).WithKeys(g.newRing())
	late := &objects.Object{Key: "late", Encryption: sse.Choice{Mode: sse.KMS, Key: "k"}}
	if _, err := other.Put(ctx, "safe", late, strings.NewReader("x"), 1, objects.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	late.Lock.Hold = true
	_, err := other.Put(ctx, "safe", late, strings.NewReader("x"), 1, objects.PutOptions{Seal: func(*objects.Object) error {
		_, err := g.buckets.Keys().Delete(ctx, "k", true)
		return err
	}})
	if !errors.Is(err, sse.ErrNoKey) {
		t.Fatal(err)
	}
	g.as(rootKey, "GET", "/safe/a?versionId="+id, "").want(400, "was deleted")
	g.as(rootKey, "GET", "/safe?versions", "").want(200, id)
	g.as(rootKey, "DELETE", "/safe/late", "").want(204, "")
	if err := g.ring.Import(ctx, exported); err != nil {
		t.Fatal(err)
	}
	g.holds("/safe/a?versionId="+id, "held")
}
