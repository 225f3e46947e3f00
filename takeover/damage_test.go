package takeover

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"weed/internal/blob"
	"weed/s3/signature"
)

func wantRefused(t *testing.T, cfg Config, dir, why string) {
	t.Helper()
	if out, err := take(t, cfg, dir); !errors.Is(err, ErrIncomplete) || !strings.Contains(out, why) {
		t.Errorf("want %q:\n%s%v", why, out, err)
	}
}

func tenBlobs() *made {
	m := newMade(false)
	for key := range blob.Key(10) {
		m.put(key+1, strings.Repeat(fmt.Sprint(key), 300))
	}
	return m
}

func TestDamagedShards(t *testing.T) {
	dir, m := t.TempDir(), tenBlobs()
	shards := m.encode(t, dir)
	shards[1][50] ^= 1
	for i, shard := range shards {
		write(t, dir, fmt.Sprintf(".ec%02d", i), shard)
	}
	if out, err := take(t, Config{}, dir); err != nil || !strings.Contains(out, "7.ec01 is damaged") {
		t.Errorf("%s%v", out, err)
	}
	m.wantServed(t, dir, false)

	write(t, dir, ".ecj", binary.BigEndian.AppendUint64(nil, 3))
	wantRefused(t, Config{}, dir, "1 blobs that an .ecj file lists")
	cfg := Config{Dirs: []string{dir}, Yes: true, Out: io.Discard}
	if Finish(t.Context(), cfg) == nil {
		t.Error("the shards are gone, with a deletion that the log lacks")
	}
	must(t, Undo(t.Context(), cfg))

	shards[1][50] ^= 1
	write(t, dir, ".ec01", shards[1])
	write(t, dir, ".ecx", m.idx[:6*16])
	wantRefused(t, Config{}, dir, "7.ecx lacks 4 blobs")
}

func TestShortLog(t *testing.T) {
	dir, m := t.TempDir(), tenBlobs()
	short := m.dat[:len(m.dat)-500]
	write(t, dir, ".dat", short)
	write(t, dir, ".idx", m.idx)
	wantRefused(t, Config{}, dir, "lost its end")
	delete(m.live, 9)
	delete(m.live, 10)
	m.wantServed(t, dir, false) // which cuts the torn record off

	name := filepath.Join(dir, "7.dat")
	var out strings.Builder
	must(t, errors.Join(os.Remove(name), Undo(t.Context(), Config{Dirs: []string{dir}, Yes: true, Out: &out})))
	if got, _ := os.ReadFile(name); !bytes.Equal(got, short) || !strings.Contains(out.String(), "7.dat was moved or deleted") {
		t.Errorf("%d of %d bytes are back: %s", len(got), len(short), &out)
	}
}

func TestFetchAnotherLog(t *testing.T) {
	dir, m, other := t.TempDir(), newMade(false), newMade(false)
	m.put(1, "one")
	other.put(2, "two")
	write(t, dir, ".idx", m.idx)
	write(t, dir, ".vif", fmt.Appendf(nil, `{"files": [{"key": "abc", "fileSize": "%d"}]}`, len(m.dat)))
	s3 := httptest.NewServer(http.FileServerFS(fstest.MapFS{"wrong/abc": {Data: other.dat}, "right/abc": {Data: m.dat}}))
	defer s3.Close()
	key := signature.Signer{AccessKey: "KEY", Secret: "s", Region: "r"}
	wantRefused(t, Config{Tier: s3.URL + "/wrong", TierKey: key}, dir, "does not fit")
	_, err := take(t, Config{Tier: s3.URL + "/right", TierKey: key}, dir)
	must(t, err)
	m.wantServed(t, dir, false)
}

func TestFinishDeletesShardsOnlyWithConsentAndALog(t *testing.T) {
	dir, m := t.TempDir(), tenBlobs()
	for i, shard := range m.encode(t, dir) {
		write(t, dir, fmt.Sprintf(".ec%02d", i), shard)
	}
	_, err := take(t, Config{}, dir)
	must(t, err)
	cfg := Config{Dirs: []string{dir}, Out: io.Discard}
	must(t, Finish(t.Context(), cfg))
	must(t, errors.Join(os.Remove(filepath.Join(dir, "7.dat")), os.Remove(filepath.Join(dir, "7.idx"))))
	cfg.Yes = true
	if err := Finish(t.Context(), cfg); !errors.Is(err, ErrIncomplete) {
		t.Errorf("without a log: %v", err)
	}
	m.wantServed(t, dir, true)
}
