package objects

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"weed/filer/codec"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/bucket/sse"
	"weed/internal/test/seeded"
)

func sample() *Object {
	return &Object{Size: 5, ETag: "ab", Modified: time.Unix(1700000000, 5), VersionID: "v", Owner: "o", StorageClass: "STANDARD", WriteID: "w",
		Checksums: []Checksum{{Algorithm: "CRC32", Value: "AAAAAA=="}, {Algorithm: "SHA1", Value: "x-2", Composite: true}},
		Headers:   map[string]string{"Content-Type": "text/plain"}, Metadata: map[string]string{"b": "2", "a": "1"}, Tags: map[string]string{"t": ""},
		Lock:    Lock{Mode: "GOVERNANCE", Until: time.Unix(1800000000, 0), Hold: true},
		content: content{chunks: []codec.Chunk{{FID: blob.FileID{Volume: 3, Key: 1, Cookie: 0x637037d6}, Size: 5, Mtime: 9, ETag: "5b9a4a9c"}}}}
}

// TestGolden pins the bytes of FORMAT.md.
func TestGolden(t *testing.T) {
	large := &Object{Modified: time.Unix(0, 0), Size: 7, Parts: 2, content: content{upload: "u", parts: []partSize{{1, 4}, {300, 3}}}}
	recorded := func(data string) *Object {
		return &Object{Modified: time.Unix(0, 0), Size: int64(len(data)), content: content{chunks: []codec.Chunk{{Size: int64(len(data)), Data: data}}}}
	}
	for _, c := range []struct {
		o          *Object
		head, body string
	}{
		{recorded("xyz"), "81" + "00" + "00" + "03" + "000000000000" + "00" + "00" + "000000" + "00" + "01" + "0378797a" + "25236885", ""},
		{recorded(strings.Repeat("a", 300)), "81" + "00" + "00" + "ac02" + "000000000000" + "00" + "00" + "000000" + "00" + "00",
			"82" + "01" + "ac02" + strings.Repeat("61", 300) + "43c2695f"},
		{sample(), "81" + "02" + "8a80d0e2c6bfce972f" + "05" + "026162" + "0176" + "016f" + "085354414e44415244" + "0177" + "0a474f5645524e414e4345" +
			"80c8ceb40d" + "02" + "00" + "054352433332" + "084141414141413d3d" + "01" + "0453484131" + "03782d32" +
			"01" + "0c436f6e74656e742d54797065" + "0a746578742f706c61696e" + "02" + "01610131" + "01620132" + "01" + "017400" +
			"00" + "02" + "01" + "0301637037d60512" + "083562396134613963", ""},
		{&Object{Modified: time.Unix(0, 0), DeleteMarker: true, VersionID: "null", lineage: lineage{3, 2, 1}},
			"81" + "05" + "00" + "00" + "00" + "046e756c6c" + "00000000" + "00" + "03040200" + "00" + "000000" + "00" + "0200", ""},
		{&Object{Modified: time.Unix(0, 0), Size: 3, ETag: "m", Parts: 1, Encryption: sse.Choice{Mode: sse.KMS, Key: "k"}, veil: &veil{etag: "m", envelope: "e", digests: "d"},
			content: content{upload: "u", parts: []partSize{{1, 3}}, streams: []sse.Stream{{Size: 3, Salt: [16]byte{7}}}}},
			"81" + "10" + "00" + "03" + "016d0000000000" + "00" + "00" + "02016b01650164" + "000000" + "01" + "050103" + "07000000000000000000000000000000" + "00",
			"82" + "03" + "0175" + "01" + "0103"},
		{large, "81" + "00" + "00" + "07" + "000000000000" + "00" + "00" + "000000" + "02" + "00", "82" + "03" + "0175" + "02" + "0104" + "ac0203"},
	} {
		head, body := c.o.encode()
		if got := hex.EncodeToString(head); got != c.head {
			t.Errorf("head\n%s, want\n%s", got, c.head)
		}
		if got := hex.EncodeToString(body); got != c.body {
			t.Errorf("body\n%s, want\n%s", got, c.body)
		}
		back, err := decodeObject(head, body)
		if err != nil || !reflect.DeepEqual(back, c.o) {
			t.Errorf("%+v became %+v, %v", c.o, back, err)
		}
	}
	b := &Bucket{Name: "b", Created: time.Unix(0, 2), Owner: "o", Settings: map[string]string{"cors": "x"}}
	if got, want := hex.EncodeToString(b.encode()), "83"+"04"+"016f"+"01"+"04636f7273"+"0178"; got != want {
		t.Errorf("a bucket is %s, want %s", got, want)
	}
	b = &Bucket{Name: "b", Created: time.Unix(0, 2), Versioning: Enabled, Locking: Locking{true, "M", 1, 2}, Quota: store.Usage{Objects: 3, Bytes: 4},
		Lifecycle: "{}", Ownership: "W", Encryption: sse.Rule{Mode: sse.KMS, KeyID: "k", BlocksCustomer: true}, extended: true}
	back, err := decodeBucket("b", b.encode())
	if got, want := hex.EncodeToString(b.encode()), "84"+"04"+"00"+"00"+"07456e61626c6564"+"01014d0102"+"0304"+"027b7d"+"0157"+"0202016b"; got != want || !reflect.DeepEqual(back, b) {
		t.Errorf("an extended bucket is %s, want %s; it became %+v, %v", got, want, back, err)
	}
}

// TestDamagedContent: bytes that have changed on the disk are never answered.
func TestDamagedContent(t *testing.T) {
	o := &Object{Size: 3, content: content{chunks: []codec.Chunk{{Size: 3, Data: "xyz"}}}}
	head, _ := o.encode()
	head[bytes.Index(head, []byte("xyz"))+1] ^= 1
	if back, err := decodeObject(head, nil); !errors.Is(err, errValue) {
		t.Errorf("read %+v, %v", back, err)
	}
}

var (
	someText  = rapid.StringN(0, 8, -1)
	someTexts = rapid.Map(rapid.MapOfN(someText, someText, 0, 3), func(m map[string]string) map[string]string {
		if len(m) == 0 {
			return nil
		}
		return m
	})
	someSize  = rapid.Int64Min(0)
	someChunk = rapid.Custom(func(t *rapid.T) codec.Chunk {
		switch rapid.IntRange(0, 9).Draw(t, "kind") {
		case 0:
			return codec.Chunk{Size: rapid.Int64Range(1, 1<<40).Draw(t, "gap")}
		case 1:
			return codec.Chunk{FID: blob.FileID{Volume: 1, Key: 2, Cookie: 3}, Size: 4, Skip: rapid.Int64Range(0, 3).Draw(t, "skip"), Blob: 8}
		}
		return codec.Chunk{FID: blob.FileID{Volume: blob.VolumeID(rapid.Uint32Min(1).Draw(t, "volume")), Key: blob.Key(rapid.Uint64().Draw(t, "key")),
			Cookie: blob.Cookie(rapid.Uint32().Draw(t, "cookie"))}, Size: someSize.Draw(t, "size"), Mtime: rapid.Int64().Draw(t, "mtime"), ETag: someText.Draw(t, "etag")}
	})
	someObject = rapid.Custom(func(t *rapid.T) *Object {
		text := func() string { return someText.Draw(t, "text") }
		o := &Object{Size: someSize.Draw(t, "size"), ETag: text(), Modified: time.Unix(0, rapid.Int64().Draw(t, "modified")), VersionID: text(),
			DeleteMarker: rapid.Bool().Draw(t, "deleted"), Owner: text(), StorageClass: text(), WriteID: text(), Headers: someTexts.Draw(t, "headers"),
			Metadata: someTexts.Draw(t, "metadata"), Tags: someTexts.Draw(t, "tags"), Parts: rapid.IntRange(0, 10_000).Draw(t, "parts"),
			ACL: text(), Lock: Lock{Mode: text(), Hold: rapid.Bool().Draw(t, "hold")}}
		if until := rapid.Int64Range(0, 1<<40).Draw(t, "until"); until > 0 {
			o.Lock.Until = time.Unix(until, rapid.Int64Range(0, 1e9-1).Draw(t, "fraction"))
		}
		if rapid.Bool().Draw(t, "versioned") {
			o.lineage = lineage{rapid.Uint64Max(maxGeneration).Draw(t, "generation"), rapid.Int64().Draw(t, "previous"), rapid.Int64().Draw(t, "born")}
		}
		for range rapid.IntRange(0, 2).Draw(t, "checksums") {
			o.Checksums = append(o.Checksums, Checksum{Algorithm: text(), Value: text(), Composite: rapid.Bool().Draw(t, "composite")})
		}
		if data := rapid.StringN(0, 2*maxBytesInHead, -1).Draw(t, "data"); data != "" && rapid.Bool().Draw(t, "recorded") {
			o.Size = int64(len(data))
			o.content.chunks = []codec.Chunk{{Size: o.Size, Data: data}}
		} else if rapid.Bool().Draw(t, "multipart") {
			o.content = content{upload: "u" + text(), parts: []partSize{}}
			for i := range rapid.IntRange(0, 5).Draw(t, "parts") {
				o.content.parts = append(o.content.parts, partSize{number: i + 1, size: someSize.Draw(t, "size")})
			}
		} else {
			for range rapid.IntRange(0, 2*maxChunksInHead).Draw(t, "chunks") {
				o.content.chunks = append(o.content.chunks, someChunk.Draw(t, "chunk"))
			}
		}
		return o
	})
)

// TestObjects: any object comes back as it was, no beginning of its value is taken for one, and FIDs finds its chunks.
func TestObjects(t *testing.T) {
	seeded.Check(t, func(t *rapid.T) {
		o := someObject.Draw(t, "object")
		head, body := o.encode()
		back, err := decodeObject(head, body)
		if err != nil || !reflect.DeepEqual(o, back) {
			t.Fatalf("%+v became %+v, %v", o, back, err)
		}
		for n := range head {
			if _, err := decodeObject(head[:n], body); !errors.Is(err, errValue) {
				t.Fatalf("the first %d of %d bytes of a head are taken for one: %v", n, len(head), err)
			}
		}
		for n := range body {
			if _, err := decodeObject(head, body[:n]); !errors.Is(err, errValue) {
				t.Fatalf("the first %d of %d bytes of a body are taken for one: %v", n, len(body), err)
			}
		}
		fids, err := FIDs(head)
		if err == nil && body != nil {
			var more []string
			more, err = FIDs(body)
			fids = append(fids, more...)
		}
		if err != nil || !reflect.DeepEqual(fids, o.content.fids()) {
			t.Fatalf("%v, %v, want %v", fids, err, o.content.fids())
		}
	})
}

// TestLongest: the longest contents fit into a body, and no content makes a head long.
func TestLongest(t *testing.T) {
	large := &Object{content: content{upload: fmt.Sprintf("%032d", 0)}}
	for i := range 10_000 {
		large.content.parts = append(large.content.parts, partSize{number: i + 1, size: 5 << 30})
	}
	whole := &Object{}
	for i := range 5 << 10 { // 5 GiB of a MiB each
		whole.content.chunks = append(whole.content.chunks, codec.Chunk{FID: blob.FileID{Volume: 1<<32 - 1, Key: 1<<64 - 1, Cookie: 1}, Size: 1 << 20, Mtime: int64(i) - 1<<62, ETag: "01234567"})
	}
	for _, o := range []*Object{large, whole} {
		if head, body := o.encode(); len(head) > 100 || len(body) > store.MaxValueBytes/16 {
			t.Errorf("a head of %d bytes and a body of %d", len(head), len(body))
		}
	}
}

// FuzzObject feeds the decoder anything: it refuses, or encoding what it read yields an object that reads the same.
func FuzzObject(f *testing.F) {
	for _, o := range []*Object{sample(), {Modified: time.Unix(0, 0), content: content{upload: "u", parts: []partSize{{1, 2}}}}} {
		head, body := o.encode()
		f.Add(head, body)
	}
	f.Fuzz(func(t *testing.T, head, body []byte) {
		if len(body) == 0 {
			body = nil
		}
		_, _ = FIDs(body)
		_, _ = decodeBucket("b", body)
		o, err := decodeObject(head, body)
		if err != nil {
			return
		}
		again, err := decodeObject(o.encode())
		if err != nil || !reflect.DeepEqual(o, again) {
			t.Fatalf("%+v became %+v, %v", o, again, err)
		}
	})
}
