package takeover

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/reedsolomon"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/s3/signature"
	"weed/storage"
	"weed/storage/offline"
	"weed/storage/record"
	"weed/takeover/view"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// made is volume 7 as SeaweedFS would write it.
type made struct {
	dat, idx []byte
	skipped  int64 // bytes of a hole before dat
	wide     bool
	live     map[blob.Key]string
}

func newMade(wide bool) *made {
	return &made{dat: []byte{3, 0, 0, 0, 0, 0, 0, 0}, wide: wide, live: map[blob.Key]string{}}
}

func (m *made) put(key blob.Key, content string) {
	var r record.Encoded
	if n := (&record.Needle{Key: key, Cookie: 9, Data: []byte(content), Checksum: record.Checksum([]byte(content))}); content == "" {
		r.EncodeDelete(record.Version3, n, 0)
	} else {
		_ = r.EncodePut(record.Version3, n)
	}
	r.Stamp(1e18)
	units := (m.skipped + int64(len(m.dat))) / 8
	if m.idx = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(m.idx, uint64(key)), uint32(units)); m.wide {
		m.idx = append(m.idx, byte(units>>32))
	}
	m.idx, m.dat, m.live[key] = binary.BigEndian.AppendUint32(m.idx, uint32(r.Size)), r.AppendTo(m.dat), content
}

func write(t *testing.T, dir, ext string, content []byte) {
	must(t, os.WriteFile(filepath.Join(dir, "7"+ext), content, 0o644))
}

// wantServed opens the directory as a volume server does.
func (m *made) wantServed(t *testing.T, dir string, readOnly bool) {
	t.Helper()
	store, err := storage.OpenStore(view.FS{FS: vfs.OS, Dirs: []string{dir}}, []storage.Directory{{Path: dir}}, storage.Config{})
	must(t, err)
	defer store.Close()
	v, ok := store.Volume(7)
	if !ok {
		t.Fatal("the volume is not served")
	}
	if s := v.Status(); s.Live != len(m.live) || (s.ReadOnly != 0) != readOnly || s.ReadOnly&storage.CauseDamaged != 0 {
		t.Errorf("%+v, want %d blobs", s, len(m.live))
	}
	for key, want := range m.live {
		n, _, err := v.Get(key, 9, nil)
		if _, openErr := v.Open(key, 9); err != nil || openErr != nil || string(n.Data) != want {
			t.Errorf("key %d: %d bytes, %v, %v", key, len(n.Data), err, openErr)
		}
	}
}

func take(t *testing.T, cfg Config, dir string) (string, error) {
	var out strings.Builder
	cfg.Dirs, cfg.Out, cfg.Yes = []string{dir}, &out, true
	err := Take(t.Context(), cfg)
	return out.String(), err
}

// encode writes the small files of an erasure-coded volume, and returns its shards.
func (m *made) encode(t *testing.T, dir string) [][]byte {
	const block = 128
	shards := make([][]byte, 14)
	padded := append(m.dat, make([]byte, 10*block-len(m.dat)%(10*block))...) //nolint:gocritic // m.dat is not used any more
	for at := 0; at < len(padded); at += block {
		shards[at/block%10] = append(shards[at/block%10], padded[at:at+block]...)
	}
	code, _ := reedsolomon.New(10, 4)
	must(t, code.Reconstruct(shards))
	write(t, dir, ".vif", []byte(`{"ecShardConfig": {"blockSize": "128"}}`))
	write(t, dir, ".ecx", m.idx)
	return shards
}

// Any ten shards do, with either width of entries, and without the length in the .vif file.
func TestShards(t *testing.T) {
	for seed := range uint64(8) {
		rng, dir, m := rand.New(rand.NewPCG(seed, 1)), t.TempDir(), newMade(seed%2 == 0)
		for key := range blob.Key(30) {
			m.put(key+1, strings.Repeat(fmt.Sprint(key), rng.IntN(4)*rng.IntN(300)))
		}
		shards := m.encode(t, dir)
		write(t, dir, ".ecj", binary.BigEndian.AppendUint64(nil, 30))
		delete(m.live, 30)
		for n, i := range rng.Perm(14)[:10] {
			if n == 9 {
				if out, err := take(t, Config{}, dir); !errors.Is(err, ErrIncomplete) || !strings.Contains(out, "9 shards") {
					t.Errorf("%s%v", out, err)
				}
			}
			write(t, dir, fmt.Sprintf(".ec%02d", i), shards[i])
		}
		m.wantServed(t, dir, true)
		_, err := take(t, Config{}, dir)
		must(t, errors.Join(err, os.Remove(filepath.Join(dir, "7.idx")))) // the log says it all
		m.wantServed(t, dir, false)

		must(t, Undo(t.Context(), Config{Dirs: []string{dir}, Yes: true, Out: new(bytes.Buffer)}))
		m.wantServed(t, dir, true) // also from the shard that came after the first call
	}
}

func TestAbove32GiB(t *testing.T) {
	dir, m := t.TempDir(), newMade(true)
	m.put(1, "low")
	m.put(2, "replaced")
	write(t, dir, ".dat", m.dat)
	m.dat, m.skipped = nil, storage.MaxVolumeSizeBytes
	m.put(2, "at the border")
	m.put(3, "high")
	write(t, dir, ".idx", m.idx)
	dat, err := os.OpenFile(filepath.Join(dir, "7.dat"), os.O_WRONLY, 0)
	must(t, err)
	_, err = dat.WriteAt(m.dat, m.skipped)
	must(t, errors.Join(err, dat.Close()))
	if out, err := take(t, Config{}, dir); err != nil || !strings.Contains(out, "3 blobs, 20 bytes") {
		t.Errorf("%s%v", out, err)
	}
	m.wantServed(t, dir, true)
}

func TestFetch(t *testing.T) {
	dir, m := t.TempDir(), newMade(false)
	m.put(1, "far away")
	write(t, dir, ".idx", m.idx)
	write(t, dir, ".vif", fmt.Appendf(nil, `{"files": [{"backendType": "s3", "backendId": "default", "key": "abc", "fileSize": "%d"}]}`, len(m.dat)))
	if out, err := take(t, Config{}, dir); !errors.Is(err, ErrIncomplete) || !strings.Contains(out, "s3.default, as abc") {
		t.Errorf("%s%v", out, err)
	}
	write(t, dir, ".dat.part", m.dat[:11]) // of a call that was broken off
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/cold/abc" || !strings.Contains(r.Header.Get("Authorization"), "Credential=KEY/") {
			t.Errorf("%s %v", r.URL, r.Header)
		}
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(m.dat))
	}))
	defer s3.Close()
	_, err := take(t, Config{Tier: s3.URL + "/cold", TierKey: signature.Signer{AccessKey: "KEY", Secret: "s", Region: "r"}}, dir)
	must(t, err)
	m.wantServed(t, dir, false)
}

// SeaweedFS compacts a volume that weed has had open. A revision that is only damaged does not pass for that.
func TestCompactedByOthers(t *testing.T) {
	dir, m, compacted := t.TempDir(), newMade(false), newMade(false)
	m.put(1, "old")
	m.put(1, "new")
	compacted.put(1, "new")
	write(t, dir, ".dat", m.dat)
	write(t, dir, ".idx", m.idx)
	m.wantServed(t, dir, false)

	m.dat[5], compacted.dat[5] = 1, 1
	write(t, dir, ".dat", m.dat[:len(compacted.dat)])
	if out, _ := take(t, Config{}, dir); !strings.Contains(out, "it is damaged") {
		t.Error(out)
	}
	write(t, dir, ".dat", compacted.dat)
	write(t, dir, ".idx", compacted.idx)
	m.wantServed(t, dir, false)
}

// FuzzFiles: no content of the small files makes the view fail in another way than by an error.
func FuzzFiles(f *testing.F) {
	m := newMade(false)
	m.put(1, "one")
	m.put(2, "")
	f.Add(m.dat, m.idx, []byte(`{"ecShardConfig": {"dataShards": 1, "parityShards": 1}}`))
	f.Fuzz(func(t *testing.T, shard, ecx, vif []byte) {
		disk := vfs.NewMem()
		for name, content := range map[string][]byte{"/7.ec00": shard, "/7.ecx": ecx, "/7.vif": vif} {
			must(t, view.Copy(disk, name, bytes.NewReader(content)))
		}
		v, err := offline.Inspect(storage.Files{FS: view.FS{FS: disk, Dirs: []string{"/"}}, Dir: "/", ID: 7}, storage.Config{})
		if err == nil && (v.CheckPut() == nil || v.Close() != nil) {
			t.Error("shards take puts, or do not close")
		}
	})
}
