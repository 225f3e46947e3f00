package dump

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"

	"weed/filer/codec"
	"weed/filer/internal/tree"
	"weed/internal/blob"
)

// savedEntry has every attribute, and every kind of chunk.
func savedEntry() *tree.Entry {
	return &tree.Entry{Mtime: time.Unix(1700000000, 5), Crtime: time.Unix(1600000000, 0), Mode: 0o640, UID: 7, GID: 8,
		Mime: "text/plain", Replication: "001", Collection: "c", TTL: blob.TTL{Count: 3, Unit: blob.TTLMinute},
		Expires: 1700000180, MD5: []byte("0123456789abcdef"), Extended: map[string]string{"Seaweed-A": "1", "Seaweed-B": "\xff"},
		Chunks: []codec.Chunk{{FID: blob.FileID{Volume: 3, Key: 1, Cookie: 0x637037d6}, Size: 10, Mtime: 9, ETag: "5b9a4a9c"},
			{FID: blob.FileID{Volume: 1<<32 - 1, Key: 1<<64 - 1, Cookie: 1}, Size: 1 << 40, Mtime: -1},
			{Size: 300}, {FID: blob.FileID{Volume: 3, Key: 2}, Size: 2, Skip: 4, Blob: 10}}}
}

func TestEntryJSON(t *testing.T) {
	e := savedEntry()
	text := AppendEntry(nil, "/a/ü\"<", e)
	if !json.Valid(text) {
		t.Fatalf("no JSON: %s", text)
	}
	path, back, err := parseEntry(text)
	if err != nil || path != "/a/ü\"<" {
		t.Fatalf("path %q, %v", path, err)
	}
	if string(back.Encode()) != string(e.Encode()) {
		t.Errorf("%+v became %+v", e, back)
	}
	for _, bad := range []string{
		"", "[]", `{"FullPath":"x"}`, `{"FullPath":"/.weed/x"}`, `{"FullPath":"/x","TtlSec":61}`, `{"FullPath":"/x","FileSize":3}`,
		`{"FullPath":"/x","Md5":"AAAA"}`, `{"FullPath":"/x","FileSize":1,"chunks":[{"file_id":"3,01637037d6","offset":1,"size":1}]}`,
		`{"FullPath":"/x","FileSize":1,"chunks":[{"file_id":"3","size":1}]}`,
		`{"FullPath":"/x","Mode":2147483648,"FileSize":1,"chunks":[{"file_id":"3,01637037d6","size":1}]}`,
	} {
		if _, _, err := parseEntry([]byte(bad)); err == nil {
			t.Errorf("%s is taken for an entry", bad)
		}
	}
}

// FuzzEntry checks that the decoder either refuses its input, or returns an entry that survives a round trip.
func FuzzEntry(f *testing.F) {
	f.Add(savedEntry().Encode())
	f.Add(savedEntry().Encode())
	f.Add([]byte{tree.CodecVersion})
	f.Fuzz(func(t *testing.T, value []byte) {
		e, err := tree.Decode(value)
		if err != nil {
			return
		}
		again, err := tree.Decode(e.Encode())
		if err != nil || !reflect.DeepEqual(e, again) {
			t.Fatalf("%+v became %+v, %v", e, again, err)
		}
	})
}
