package blobapi

import (
	"testing"

	"weed/internal/blob"
)

func FuzzManifest(f *testing.F) {
	for _, seed := range []string{
		"", "{}", "null", `{"name":"x","mime":"y","size":3,"chunks":[{"fid":"3,01637037d6","offset":0,"size":3}]}`,
		`{"size":6,"chunks":[{"fid":"3/01637037d6","offset":3,"size":3},{"fid":"3,01637037d6_1","offset":0,"size":3}]}`,
		`{"size":0,"chunks":[{"fid":"3,01637037d6","offset":0,"size":0}]}`, `{"chunks":null}`, `{"chunks":[null]}`, `{"chunks":[[[`,
		`{"size":9223372036854775807,"chunks":[{"fid":"3,01637037d6","offset":0,"size":9223372036854775807}]}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		m, err := parseManifest(text)
		if err != nil {
			return
		}
		end := int64(0)
		for _, c := range m.Chunks {
			if c.Offset != end || c.Size < 0 || c.end() < end || c.id == (blob.FileID{}) {
				t.Fatalf("chunk %+v after byte %d", c, end)
			}
			end = c.end()
		}
		if end != m.Size {
			t.Fatalf("size %d, chunks up to %d", m.Size, end)
		}
	})
}

func TestManifestWithByteOrderMark(t *testing.T) {
	m, err := parseManifest([]byte("\ufeff" + `{"size":3,"chunks":[{"fid":"3,01637037d6","offset":0,"size":3}]}` + "\r\n"))
	if err != nil || m.Size != 3 {
		t.Errorf("%+v, %v", m, err)
	}
}
