package minio

import (
	"bytes"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/tinylib/msgp/msgp"

	"weed/internal/test/testfiles"
)

// twoVersions is an xl.meta with the versions of wantedVersions. The test of the page "Come from MinIO" reads the files of a real MinIO.
func twoVersions() []byte {
	list := []byte{3, 3, 2}
	for _, n := range []byte{0xab, 0} {
		header := msgp.AppendInt64(msgp.AppendBytes(msgp.AppendArrayHeader(nil, 2), bytes.Repeat([]byte{n}, 16)), int64(n)<<40)
		list = msgp.AppendBytes(msgp.AppendBytes(list, header), []byte("description"))
	}
	return msgp.AppendBytes([]byte("XL2 \x01\x00\x03\x00"), list)
}

var wantedVersions = []Version{{"abababab-abab-abab-abab-abababababab", time.Unix(0, 0xab<<40)}, {"null", time.Unix(0, 0)}}

func TestDriveShowsTheKeysBelowOtherKeys(t *testing.T) {
	d, other := Drive(t.TempDir()), Drive(t.TempDir())
	all := Drives{other, d, d}
	testfiles.Write(t, other.metaOf("bkt", "t"), twoVersions())
	hidden, listed := []string{"a/r/dir/", "a/r/s", "a/r/t/u", "t/q"}, []string{"a/r", "a/", "a/r/", "a/rs", "b/xl.meta", "b/c"}
	for _, key := range slices.Concat(hidden, listed) {
		testfiles.Write(t, d.metaOf("bkt", key), twoVersions())
	}
	testfiles.Write(t, filepath.Join(string(d), "bkt/a/r/uuid/part.1"), nil)
	var found []string
	err := all.EachHidden(t.Context(), "bkt", func(_ Drive, key string) error { found = append(found, key); return nil })
	if slices.Sort(found); err != nil || !slices.Equal(found, hidden) {
		t.Errorf("%q: %v", found, err)
	}
	for i, key := range slices.Concat(hidden, listed) {
		if got, err := d.Versions("bkt", key); err != nil || !slices.Equal(got, wantedVersions) || all.Hide("bkt", key) != (i < len(hidden)) {
			t.Errorf("%s: hidden %t, with %v: %v", key, all.Hide("bkt", key), got, err)
		}
	}
	if d.CheckBucket("bkt") == nil {
		t.Error("a directory without .minio.sys passes for a drive")
	}
}

func FuzzParseMeta(f *testing.F) {
	whole := twoVersions()
	for i := range whole {
		f.Add(whole[:i])
		f.Add(slices.Concat(whole[:i], []byte{0xdd}, whole[i+1:]))
	}
	f.Fuzz(func(t *testing.T, meta []byte) {
		got, err := parseMeta(meta)
		if isCut := len(meta) < len(whole) && bytes.HasPrefix(whole, meta); err == nil && (isCut || 16*len(got) > len(meta)) {
			t.Errorf("%d versions", len(got))
		}
	})
}
