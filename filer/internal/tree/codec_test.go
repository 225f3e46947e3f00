package tree

import (
	"encoding/hex"
	"io/fs"
	"reflect"
	"testing"
	"time"

	"weed/filer/codec"
	"weed/internal/blob"
)

func sampleEntry() *Entry {
	return &Entry{Mtime: time.Unix(1700000000, 5), Crtime: time.Unix(1600000000, 0), Mode: 0o640, UID: 7, GID: 8,
		Mime: "text/plain", Replication: "001", Collection: "c", TTL: blob.TTL{Count: 3, Unit: blob.TTLMinute},
		Expires: 1700000180, MD5: []byte("0123456789abcdef"), Extended: map[string]string{"Seaweed-A": "1", "Seaweed-B": "\xff"},
		Chunks: []codec.Chunk{{FID: blob.FileID{Volume: 3, Key: 1, Cookie: 0x637037d6}, Size: 10, Mtime: 9, ETag: "5b9a4a9c"},
			{FID: blob.FileID{Volume: 1<<32 - 1, Key: 1<<64 - 1, Cookie: 1}, Size: 1 << 40, Mtime: -1}}}
}

// TestCodecGolden pins the bytes of FORMAT.md.
func TestCodecGolden(t *testing.T) {
	const golden = "01" + "8a80d0e2c6bfce972f" + "8080808abbe1abb42c" + "a003" + "07" + "08" + "0a746578742f706c61696e" + "03303031" + "0163" +
		"0301" + "e8c69fd50c"
	text := hex.EncodeToString(sampleEntry().Encode())
	if text[:len(golden)] != golden {
		t.Errorf("a value begins with\n%s, want\n%s", text[:len(golden)], golden)
	}
}

// piecesEntry is a file with a gap and a part of a blob.
func piecesEntry() *Entry {
	return &Entry{Mtime: time.Unix(0, 0), Crtime: time.Unix(0, 0), Chunks: []codec.Chunk{{Size: 300},
		{FID: blob.FileID{Volume: 3, Key: 1, Cookie: 0x637037d6}, Size: 2, Mtime: 9, ETag: "5b9a4a9c", Skip: 4, Blob: 10}}}
}

// TestPiecesGolden pins the bytes of layout 2.
func TestPiecesGolden(t *testing.T) {
	const golden = "02" + "00000000000000000000000000" + "02" + "00ac02" + "0301637037d6" + "0212" + "083562396134613963" + "040a"
	if text := hex.EncodeToString(piecesEntry().Encode()); text != golden {
		t.Errorf("a value is\n%s, want\n%s", text, golden)
	}
}

func TestCodec(t *testing.T) {
	for _, e := range []*Entry{sampleEntry(), piecesEntry(), {Mtime: time.Unix(0, 0), Crtime: time.Unix(0, 0), Mode: fs.ModeDir | 0o755}} {
		value := e.Encode()
		back, err := Decode(value)
		if err != nil || !reflect.DeepEqual(e, back) {
			t.Errorf("%+v became %+v, %v", e, back, err)
		}
		for n := range value {
			if _, err := Decode(value[:n]); err == nil {
				t.Errorf("the first %d of %d bytes are taken for an entry", n, len(value))
			}
		}
		if _, err := Decode(append(value, 0)); err == nil {
			t.Error("a value with a byte too much is taken for an entry")
		}
	}
}
