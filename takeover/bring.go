package takeover

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/cespare/xxhash/v2"

	"weed/internal/disk/vfs"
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
	deleted, err := w.fs.Journal(v.base())
	if err != nil {
		return t, err
	}
	open, err := w.open(v)
	if err != nil {
		return t, err
	}
	damaged, first, back := 0, "", 0
	err = open.Live(0, open.SizeBytes(), true, nil, func(n storage.LiveNeedle) bool {
		if n.Damage != "" {
			if damaged++; damaged == 1 {
				first = n.Damage
			}
		}
		if _, gone := slices.BinarySearch(deleted, n.Key); gone {
			back++
		}
		b := binary.BigEndian.AppendUint64(make([]byte, 0, record.HeaderSize), uint64(n.Key))
		b = binary.BigEndian.AppendUint64(b, uint64(n.Cookie)<<32|uint64(n.Checksum))
		t = tally{t.blobs + 1, t.bytes + n.DataSize, t.sum + xxhash.Sum64(b)}
		return w.ctx.Err() == nil
	})
	if damaged > 0 {
		err = errors.Join(err, fmt.Errorf("%d of its %d blobs are damaged; the first: %s", damaged, t.blobs, first))
	} else if open.ReadOnly()&storage.CauseDamaged != 0 {
		err = errors.Join(err, errDamaged)
	}
	if back > 0 {
		err = errors.Join(err, fmt.Errorf("its log has %d blobs that an .ecj file lists as deleted. If that file came after the takeover, "+
			"go back with -undo and take over again. If the blobs were stored again, remove the file", back))
	}
	return t, errors.Join(err, w.ctx.Err(), open.Close())
}

// countShards is count for an erasure-coded volume. If that fails, it looks for one shard without which it does not, and leaves that out.
func (w *work) countShards(v *volume) (tally, error) {
	try := func() (tally, error) {
		t, err := w.count(v)
		if err == nil {
			err = w.fs.CheckEcx(v.base())
		}
		return t, err
	}
	t, err := try()
	here, _ := w.fs.Shards(v.base())
	for i := 0; err != nil && i < len(here); i++ {
		w.fs.Without = filepath.Ext(here[i])
		if without, failure := try(); failure == nil {
			w.say("%s is damaged: its part is computed from the other shards.", here[i])
			return without, nil
		}
	}
	return t, err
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
	count := w.count
	if v.form == coded {
		count = w.countShards
		defer func() { w.fs.Without = "" }()
	}
	before, err := count(v)
	if v.form == tiered && errors.Is(err, errOtherLog) { // so that the next call fetches it again
		err = errors.Join(errors.New("the object in S3 does not fit the index file"), os.Remove(v.base()+".dat"))
	}
	if err != nil {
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
