package group

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"weed/filer/store"
	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/meta/kvstore"
	"weed/raftstore"
)

const damagedPrefix = "damaged"

// AsideDir returns the name of a new directory in dir, for files that are no longer used.
func AsideDir(dir, prefix string) string {
	return filepath.Join(dir, prefix+"-"+time.Now().UTC().Format("20060102-150405.000"))
}

// IsMember reports whether a directory has been part of a group.
func IsMember(dir string) bool { return boltkv.IsReplica(dir) }

// HoldsNames reports whether a stopped store has files, directories or buckets. It changes nothing.
func HoldsNames(dir string) (holds bool, err error) {
	err = boltkv.Peek(dir, func(r kv.Reader) error {
		holds = hasNames(r)
		return nil
	})
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return holds, err
}

func hasNames(r kv.Reader) bool {
	for _, t := range []kv.Table{kv.Tree, kv.Buckets} {
		for range r.Scan(t, "", "") {
			return true
		}
	}
	return false
}

// prepareSeed does what a store needs once, and what only a store without a group can do: it migrates the file and counts the buckets.
func prepareSeed(ctx context.Context, dir string, opts store.Options) error {
	engine, err := boltkv.Open(dir, opts.Log)
	if err != nil {
		return err
	}
	if err = engine.Damage(); err != nil {
		err = fmt.Errorf("%w: a group can't start from it: save the intact data with weed filer.check", err)
	} else if opts.Size != nil && engine.HasChecksums() {
		err = kvstore.New(engine, opts).CountBuckets(ctx)
	}
	return errors.Join(err, engine.Close())
}

// setDamagedAside empties the directory of a member. The store's files go first: without Raft's directory they would look like a seed.
func setDamagedAside(dir string) (aside string, err error) {
	aside = AsideDir(dir, damagedPrefix)
	if err := errors.Join(boltkv.MoveFiles(dir, aside), vfs.OS.SyncDir(dir)); err != nil {
		return aside, err
	}
	return aside, errors.Join(os.Rename(filepath.Join(dir, boltkv.GroupDir), filepath.Join(aside, boltkv.GroupDir)), vfs.OS.SyncDir(dir))
}

// removeDamaged deletes what setDamagedAside has kept, if the member has names again. Otherwise all members may have lost their files and
// founded an empty group, and the damaged files are all that is left.
func removeDamaged(ctx context.Context, aside string, from kv.Local, log *slog.Logger) (removed bool) {
	_ = from.View(ctx, func(r kv.Reader) error { // after an error nothing is found
		removed = hasNames(r)
		return nil
	})
	if !removed {
		return false
	}
	if err := os.RemoveAll(aside); err != nil {
		log.Warn("the metadata was fetched again, but the damaged files could not be deleted", "dir", aside, "error", err)
	} else {
		log.Info("the metadata was fetched again, and the damaged files are deleted", "dir", aside)
	}
	return true
}

// noGroup is for a member that is opened without its Raft.
var noGroup = boltkv.Group{Propose: func([]byte) error { return store.ErrClosed }, TakeTurn: func(context.Context) bool { return false }}

// Recover makes a group of one of a stopped member, when a majority is lost for good. It calls agree before it changes anything, and gives up on its
// error. Commits that the member has stored count, whether the group had decided on them or not. Errors: those of raftstore.RecoverOnDisk,
// boltkv.ErrInUse, store.ErrDamaged.
func Recover(dir string, log *slog.Logger, agree func(raftstore.Remains) error) error {
	return withStopped(dir, log, func(m *machine) error {
		return raftstore.RecoverOnDisk(filepath.Join(dir, boltkv.GroupDir), log, m, agree)
	})
}

// withStopped opens the machine of a stopped member while use runs.
func withStopped(dir string, log *slog.Logger, use func(*machine) error) error {
	if !IsMember(dir) {
		return fmt.Errorf("%s: %w", dir, raftstore.ErrNoState)
	}
	ended, cancel := context.WithCancel(context.Background())
	cancel() // a full disk is an error here, and no reason to wait
	m := &machine{dir: dir, log: log, life: ended, group: noGroup}
	if err := m.open(); err != nil {
		return err
	}
	err := m.broken()
	if err == nil {
		err = use(m)
	}
	return errors.Join(err, m.close())
}
