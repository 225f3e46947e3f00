package storage

import (
	"errors"
	"sync/atomic"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

func TestRecheck(t *testing.T) {
	const size = 1 << 20
	data := payload(1, size)
	for name, open := range map[string]func(*Volume) (*Blob, error){
		"whole": func(v *Volume) (*Blob, error) { return v.Open(1, testCookie) },
		"part": func(v *Volume) (*Blob, error) {
			return v.OpenPart(1, testCookie, func(*Blob) (Part, bool) { return Part{Length: size / 2, SumAfter: Checksum(data[:size/2])}, true })
		},
	} {
		t.Run(name, func(t *testing.T) {
			disk, clock := vfs.NewMem(), newFakeClock()
			s, v := createTestVolume(t, disk, Config{Now: clock.Now})
			defer closeStore(t, s)
			mustPut(t, v, 1, data)
			b, err := open(v)
			must(t, err)
			var reads atomic.Int64
			disk.SetFault(func(op vfs.Op) error {
				if op.Kind == vfs.OpRead {
					reads.Add(1)
				}
				return nil
			})
			want := func(after string, wantReads bool, wantErr error) {
				t.Helper()
				reads.Store(0)
				if err := b.Recheck(nil); !errors.Is(err, wantErr) || reads.Load() > 0 != wantReads {
					t.Errorf("after %s: %v, with %d reads", after, err, reads.Load())
				}
			}
			mustPut(t, v, 2, []byte("another blob"))
			want("an append", false, nil)
			clock.advance(verifiedFor)
			want("a minute", true, nil)
			b, err = open(v)
			must(t, err)
			_, err = v.dat().WriteAt([]byte{^data[0]}, b.DataOffset)
			must(t, err)
			want("a foreign write", true, ErrCorrupt)
			must(t, v.writer().Exclusive(func(l *Log) error { return l.Patch(l.Snapshot(), data[:1], b.DataOffset) }))
			want("its repair", true, ErrCorrupt)
			b, err = open(v)
			must(t, err)
			want("another open", false, nil)
		})
	}
}

func TestRecheckOutlastsItsVolume(t *testing.T) {
	s, err := OpenStore(vfs.OS, []Directory{{Path: t.TempDir(), MaxVolumes: 1}}, Config{})
	must(t, err)
	v, err := s.Create(7, "", blob.Placement{}, blob.TTL{})
	must(t, err)
	mustPut(t, v, 1, payload(1, 1<<20))
	b, err := v.Open(1, testCookie)
	must(t, err)
	own, _, err := b.File(0)
	must(t, err)
	defer own.Close()
	closeStore(t, s)
	must(t, b.Recheck(own))
}
