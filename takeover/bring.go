package takeover

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/cespare/xxhash/v2"

	"weed/internal/vfs"
	"weed/storage"
	"weed/storage/record"
	"weed/takeover/view"
)

// tally is what can be read in a volume.
type tally struct {
	blobs, bytes int64
	sum          uint64 // of fids and the checksums of their contents, in any order
}

func (t tally) String() string {
	return fmt.Sprintf("%d blobs, %d bytes, checksum %016x", t.blobs, t.bytes, t.sum)
}

// count reads and checks every blob. Its error also says that some are damaged.
func (w *work) count(v *volume) (t tally, err error) {
	open, err := w.open(v)
	if err != nil {
		return t, err
	}
	damaged, first := 0, ""
	err = open.Live(0, open.SizeBytes(), true, nil, func(n storage.LiveNeedle) bool {
		if n.Damage != "" {
			if damaged++; damaged == 1 {
				first = n.Damage
			}
		}
		b := binary.BigEndian.AppendUint64(make([]byte, 0, record.HeaderSize), uint64(n.Key))
		b = binary.BigEndian.AppendUint64(b, uint64(n.Cookie)<<32|uint64(n.Checksum))
		t = tally{t.blobs + 1, t.bytes + n.DataSize, t.sum + xxhash.Sum64(b)}
		return w.ctx.Err() == nil
	})
	if damaged > 0 {
		err = errors.Join(err, fmt.Errorf("%d of its %d blobs are damaged; the first: %s", damaged, t.blobs, first))
	}
	return t, errors.Join(err, w.ctx.Err(), open.Close())
}

func (w *work) bringAll(volumes []*volume) error {
	w.say("")
	for _, v := range volumes {
		if err := w.bring(v); w.ctx.Err() != nil {
			return w.ctx.Err()
		} else if err != nil {
			w.problem("volume %s: %v", v.name(), err)
		}
	}
	return nil
}

// bring writes what a volume needs, and proves that it has the same blobs afterwards.
func (w *work) bring(v *volume) error {
	if v.form == tiered {
		if err := w.fetch(v); err != nil {
			return err
		}
	}
	before, err := w.count(v)
	if err != nil { // shards stay: their parity may have what is damaged
		return err
	}
	switch {
	case v.form == coded: // the log comes last: with it the shards do not count any more
		if err = w.writeOut(v.base() + ".idx"); err == nil {
			err = w.writeOut(v.base() + ".dat")
		}
	case v.bytes <= storage.MaxVolumeSizeBytes && w.fs.IdxOf(v.base()) != "":
		var idx vfs.File
		if idx, err = w.fs.OpenFile(v.base()+".idx", os.O_RDWR, 0); err == nil { // which makes one of our form if that is needed
			err = idx.Close()
		}
	}
	if err != nil {
		return err
	}
	after, err := w.count(v)
	if err == nil && after != before {
		err = fmt.Errorf("it had %v, and has %v", before, after)
	}
	if err == nil {
		w.say("volume %s, before and after: %v", v.name(), after)
	} else if v.form == coded {
		err = errors.Join(err, os.Remove(v.base()+".dat"))
	}
	return err
}

// writeOut puts a file that only the view has on the disk.
func (w *work) writeOut(name string) error {
	shown, err := w.fs.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(view.Copy(vfs.OS, name, stoppable{w.ctx, io.NewSectionReader(shown, 0, 1<<62)}), shown.Close())
}

// stoppable is a reader that ends with a context.
type stoppable struct {
	ctx context.Context
	io.Reader
}

func (s stoppable) Read(p []byte) (int, error) {
	if err := s.ctx.Err(); err != nil {
		return 0, err
	}
	return s.Reader.Read(p)
}
