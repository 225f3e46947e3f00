package columns

import (
	"errors"
	"hash"
	"hash/crc32"
	"io"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
	"weed/storage"
)

// newLog is the log of a rebuilt column or of a twin. Its files are created when they are needed, so a job that can't begin writes nothing.
type newLog struct {
	r       *reader
	command *wire.ColumnCommand

	files  *storage.Draft
	behind vfs.WriteBehind
	end    int64
	sum    hash.Hash32 // of a twin's records
}

func (l *newLog) isTwin() bool { return l.command.Step != wire.StepRebuild }

func (l *newLog) create() (err error) {
	if l.files != nil {
		return nil
	}
	c, node := l.command, l.r.w.node
	id, state := blob.VolumeID(c.ID), erasure.ColumnState{Column: stripe.Identity(c.Column), Phase: uint8(wire.ColumnClosed)}
	if l.isTwin() {
		state.Phase = uint8(wire.ColumnFormer) // a repair would make the twins differ
		l.files, err = node.Store.BeginTwin(id, c.Collection, state, blob.PlacementFromByte(c.Twins.Placement), time.Unix(c.Twins.Second, 0), c.Bytes)
	} else {
		l.files, err = node.Store.BeginDraft(id, c.Collection, state, c.Bytes, c.Reserve)
	}
	if err != nil {
		return err
	}
	l.behind = vfs.WriteBehind{File: l.files.File(), Runs: node.Runs(l.r.Ctx, l.files.Directory(), l.r.Class), Cold: true}
	l.end, l.sum = storage.SuperblockSize, crc32.New(crc32.MakeTable(crc32.Castagnoli))
	return nil
}

// append is stripe.Job.Append.
func (l *newLog) append(key blob.Key, f stripe.Fragment) (err error) {
	if err := l.create(); err != nil {
		return err
	}
	n, from := needleOf(key, f), l.end
	if l.isTwin() {
		n.LastModified = l.command.Twins.Second
	}
	if l.end, err = l.files.Append(n); err == nil && l.isTwin() { // servers of different releases might write different bytes
		_, err = io.Copy(l.sum, io.NewSectionReader(l.files.File(), from, l.end-from))
	}
	if err != nil {
		return err
	}
	return l.behind.Wrote(l.end)
}

// finish makes the log durable, and returns wire.ColumnStatus.Sum.
func (l *newLog) finish(skipped []blob.Key) (sum uint32, _ error) {
	if err := l.create(); err != nil {
		return 0, err
	}
	if err := errors.Join(l.behind.Finish(l.end), l.r.Ctx.Err()); err != nil {
		return 0, err
	}
	return l.sum.Sum32(), l.files.Finish(skipped)
}

// close removes the files unless they were installed.
func (l *newLog) close() error {
	if l.files == nil {
		return nil
	}
	defer l.r.w.node.Store.CheckSpace()
	_ = l.behind.Wait() // finish has reported its error, or the files are not needed
	return l.files.Close()
}
