package storage

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

// appendPuts commits needles in one batch.
func appendPuts(t *testing.T, v *Volume, needles ...Needle) (batch []*Change) {
	t.Helper()
	for _, n := range needles {
		n.Key, n.Cookie = 1, testCookie
		batch = append(batch, new(Change))
		must(t, v.PreparePut(batch[len(batch)-1], &n))
	}
	must(t, v.log.Append(batch, nil))
	v.log.Publish(v.log.End())
	for _, c := range batch {
		must(t, c.Err)
	}
	return batch
}

func TestOrdinaryPutsNeedNoReadForManifests(t *testing.T) {
	disk := vfs.NewMem()
	s, v := createTestVolume(t, disk, Config{})
	defer closeStore(t, s)
	var reads atomic.Int32
	disk.SetFault(func(op vfs.Op) error {
		if op.Is("*.dat", vfs.OpRead) {
			reads.Add(1)
		}
		return nil
	})
	var compressed bytes.Buffer
	z, err := gzip.NewWriterLevel(&compressed, gzip.NoCompression)
	must(t, err)
	_, err = z.Write(payload(1, 100_000))
	must(t, errors.Join(err, z.Close()))
	json := append([]byte(`{"size":1,"text":"`), payload(1, 100_000)...)
	for i, data := range [][]byte{[]byte(`{"chunks":[]}`), payload(1, 100_000), compressed.Bytes(), json, nil, nil} {
		c := appendPuts(t, v, Needle{Data: data})[0]
		if got, want := int(reads.Swap(0)), min(i, 1); got != want || c.ReplacedManifest != nil { // a replacement checks the cookie
			t.Errorf("put %d: %d reads, want %d; manifest %v", i, got, want, c.ReplacedManifest)
		}
	}
}

func TestEachPutOfABatchGetsTheManifestThatItReplaces(t *testing.T) {
	s, v := createTestVolume(t, vfs.NewMem(), Config{})
	defer closeStore(t, s)
	appendPuts(t, v, Needle{Data: []byte("first"), Manifest: true})
	batch := appendPuts(t, v, Needle{Data: []byte("second"), Manifest: true}, Needle{Data: []byte("plain")}, Needle{})
	for i, want := range []string{"first", "second", ""} {
		var got []byte
		if b := batch[i].ReplacedManifest; b != nil {
			got, _ = io.ReadAll(io.NewSectionReader(b, 0, b.DataSize()))
		}
		if string(got) != want {
			t.Errorf("put %d replaces %q, want %q", i, got, want)
		}
	}
}

func TestExpiredManifestIsNotReported(t *testing.T) {
	clock := newFakeClock()
	s, v := createTestVolume(t, vfs.NewMem(), Config{Now: clock.Now})
	defer closeStore(t, s)
	appendPuts(t, v, Needle{Data: []byte("{}"), Manifest: true, TTL: blob.TTL{Count: 1, Unit: blob.TTLMinute}})
	clock.advance(time.Hour)
	if appendPuts(t, v, Needle{})[0].ReplacedManifest != nil {
		t.Error("a put may delete chunks that a delete of the expired manifest would keep")
	}
}
