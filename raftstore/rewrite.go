package raftstore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"

	diskstate "weed/internal/disk"
	"weed/internal/disk/vfs"
	"weed/internal/task/pause"
)

// A master that finds damage while it runs has its whole state in memory, and has verified every command of it. So it takes a snapshot,
// and writes a new raft.db with what the snapshot lacks. It forgets no vote and no entry, so it needs neither a leader nor a restart.

const (
	rewrittenName = logName + ".new"
	// replacedName is the last raft.db that was replaced.
	replacedName = logName + ".damaged"
	// rewriteBeats is the number of Timeouts.Heartbeat between two tries.
	rewriteBeats = 5
)

// rewriteWhenDamaged replaces damaged files until ctx ends.
func (sv *salvage) rewriteWhenDamaged(ctx context.Context) {
	for reported := false; pause.For(ctx, rewriteBeats*sv.cfg.Timeouts.Heartbeat); {
		damage := sv.store.Damage()
		if damage == nil || !sv.store.DiskWorks() { // a disk that fails reads looks damaged too
			continue
		}
		err := sv.rewrite(ctx)
		if err == nil {
			sv.logger.Error("raft: this master's files were damaged, and it has written them again: check the disk", "error", damage)
		} else if !reported && ctx.Err() == nil {
			sv.logger.Error("raft: this master's files are damaged, and it can't write them again yet", "error", damage, "reason", err)
		}
		reported = err != nil
	}
}

func (sv *salvage) rewrite(ctx context.Context) error {
	s, files := sv.store, sv.store.disk.files
	// The snapshot may be stored although the damaged log can't be cut afterwards. So only what is on the disk counts.
	snapshotErr := s.await(ctx, func() error { return s.raft.Snapshot().Error() })
	err := s.health.call(diskstate.Write, func() error {
		after, err := files.snapshots.newestIntact()
		if err != nil {
			return err
		}
		if newest, err := files.snapshots.newestIndex(); err != nil || after < newest {
			return errors.Join(errors.New("the newest snapshot is damaged"), err)
		}
		if err := files.snapshots.removeWrong(); err != nil {
			return err
		}
		return files.bolt.rewrite(after)
	})
	if err != nil {
		return errors.Join(err, snapshotErr)
	}
	return nil
}

// rewrite replaces the file by a new file with the same values, and with the entries after an index. All other calls wait meanwhile.
func (b *summedBolt) rewrite(after uint64) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.replacing.Lock()
	defer b.replacing.Unlock()
	dir := filepath.Dir(b.path)
	temporary, kept := filepath.Join(dir, rewrittenName), filepath.Join(dir, replacedName)
	for _, name := range []string{temporary, kept} {
		if err := os.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	file, err := openBolt(temporary, false)
	if err != nil {
		return err
	}
	next := &summedBolt{bolt: file, path: temporary, values: b.values, entries: map[uint64]raft.Log{}}
	if err = b.copyTo(next, after); err == nil {
		_ = os.Link(b.path, kept) // it is only kept for an operator
		err = os.Rename(temporary, b.path)
	}
	if err != nil {
		return errors.Join(err, file.Close(), os.Remove(temporary))
	}
	_ = b.catch(b.bolt.Close) // nothing more is needed from it
	b.bolt, b.sums, b.entries = file, next.sums, next.entries
	if err := vfs.OS.SyncDir(dir); err != nil {
		return errors.Join(err, file.Close()) // a crash could bring the old file back, so the new file must take no vote and no entry
	}
	b.complete.Store(true)
	b.unreadable.Store(false)
	b.damage.Store(nil)
	return nil
}

// copyTo fills an empty file. Everything comes from memory, because one page that can't be read may hide all values and entries.
func (b *summedBolt) copyTo(next *summedBolt, after uint64) error {
	const batch = 256
	var entries []*raft.Log
	for _, index := range slices.Sorted(maps.Keys(b.entries)) {
		if index <= after {
			continue
		}
		if due := after + 1 + uint64(len(entries)); index != due {
			return fmt.Errorf("%w: entry %d is in neither the log nor a snapshot", ErrDamaged, due)
		}
		entries = append(entries, new(b.entries[index]))
	}
	for part := range slices.Chunk(entries, batch) {
		if err := next.StoreLogs(part); err != nil {
			return err
		}
	}
	for _, key := range plainKeys {
		if value, has := b.values[string(key)]; has {
			if err := next.bolt.Set(key, value); err != nil {
				return err
			}
		}
	}
	if err := next.completeSums(&survey{values: b.values}); err != nil || next.complete.Load() {
		return err
	}
	return errors.New("the disk is full")
}
