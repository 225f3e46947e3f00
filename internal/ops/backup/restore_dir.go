package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weed/filer"
	"weed/filer/store/bolt"
	"weed/internal/blob"
	"weed/internal/cluster/capacity"
	"weed/internal/cluster/clusterid"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/raw"
	"weed/internal/ops/backup/repo"
	"weed/internal/security/secret"
	"weed/internal/task/pace"
	"weed/master"
	"weed/storage"
	"weed/storage/offline"
)

// Files in a restored directory.
const (
	unfinishedFile = ".weed.restoring" // the time of the point, while the restore is not complete
	secretsFile    = ".weed.secrets"   // the ids of the secrets that the point needs, one in a line
)

// StoreDir returns the directory of a point's store with this index, within that of the server.
func (s *Source) StoreDir(dir string, index int) string {
	if index == 0 {
		return filepath.Join(dir, "filer")
	}
	return filepath.Join(dir, "filer-"+s.Point.Stores[index].ID)
}

// RestoreDir fills an empty directory for one weed server. The same call continues after an interruption. given may be nil.
// After a *Loss, everything else is restored.
func (s *Source) RestoreDir(ctx context.Context, dir string, given *secret.Secret) (err error) {
	if err := s.begin(given); err != nil {
		return err
	}
	defer s.restored.close()
	for _, names := range s.Point.Stores {
		if !filepath.IsLocal(names.ID) || strings.Contains(names.ID, "/") {
			return fmt.Errorf("%w: a store has the id %q", repo.ErrDamaged, names.ID)
		}
	}
	if err := s.checkEmpty(dir, given); err != nil {
		return err
	}
	if err := storage.MakeDirectory(vfs.OS, filepath.Clean(dir)); err != nil {
		return err
	}
	lock, err := storage.LockDirectory(vfs.OS, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if err := s.checkSpace(dir); err != nil {
		return err
	}
	if err := writeDurably(dir, unfinishedFile, s.name()); err != nil {
		return err
	}
	m := s.beginVolumes()
	for i := range s.Point.Volumes {
		if err := s.writeVolume(ctx, dir, &s.Point.Volumes[i], m); err != nil {
			return err
		}
	}
	for i := range s.Point.Stores {
		if err := s.writeStore(ctx, s.StoreDir(dir, i), &s.Point.Stores[i], allTables); err != nil {
			return err
		}
	}
	if err := s.finishDir(ctx, dir); err != nil {
		return err
	}
	return s.checkRestored(ctx)
}

func (s *Source) checkEmpty(dir string, given *secret.Secret) error {
	if begun, err := os.ReadFile(filepath.Join(dir, unfinishedFile)); err == nil && len(begun) > 0 {
		if string(begun) != s.name() {
			return fmt.Errorf("%s has a part of the point %s: go on with -at=%[2]s, or empty the directory", dir, begun)
		}
		return nil
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if slices.Contains([]string{"lost+found", ".weed.lock", unfinishedFile}, e.Name()) {
			continue
		}
		if info, err := e.Info(); err == nil && given != nil && info.Size() < 4<<10 && !e.IsDir() {
			if there, err := secret.Read(filepath.Join(dir, e.Name())); err == nil && there.ID() == given.ID() {
				continue
			}
		}
		return fmt.Errorf("%s is not empty, it has %s: a restore replaces nothing, so give a new directory", dir, e.Name())
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func volumeFiles(dir string, v *repo.Volume) storage.Files {
	return storage.Files{FS: vfs.OS, Dir: dir, Collection: v.Collection, ID: blob.VolumeID(v.ID)}
}

// checkSpace removes the volume that an interrupted restore has begun, and refuses a disk that is too small for the missing volumes.
func (s *Source) checkSpace(dir string) error {
	var need int64
	for i := range s.Point.Volumes {
		v := &s.Point.Volumes[i]
		if err := blob.CheckCollection(v.Collection); err != nil {
			return fmt.Errorf("%w: volume %d: %w", repo.ErrDamaged, v.ID, err)
		}
		f := volumeFiles(dir, v)
		if err := f.FinishSwap(); err != nil {
			return err
		}
		if err := f.Partial().Remove(); err != nil {
			return err
		}
		if _, err := os.Stat(f.Base() + ".dat"); err != nil {
			need += v.Length()
		}
	}
	err := storage.Files{FS: vfs.OS, Dir: dir}.Room(need)
	if short, ok := errors.AsType[*storage.NoRoomError](err); ok {
		d := capacity.Demand{NeedBytes: uint64(short.NeedBytes), UsableBytes: uint64(short.RoomBytes)}
		return fmt.Errorf("the point does not fit into %s: %s. Choose a larger disk, or restore onto several disks with -master", dir, d)
	}
	return err
}

func writeDurably(dir, name, text string) error {
	f, err := os.OpenFile(filepath.Join(dir, name), os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o660)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Sync(), f.Close(), vfs.OS.SyncDir(dir))
}

func (s *Source) writeVolume(ctx context.Context, dir string, v *repo.Volume, m *pace.Meter) error {
	log, err := s.openLog(ctx, v, blob.Placement{}, m)
	if err != nil {
		return err
	}
	f := volumeFiles(dir, v)
	if _, err := os.Stat(f.Base() + ".dat"); err == nil { // an earlier call has finished it
		m.Skip(v.Length())
		return nil
	}
	if err := f.Room(v.Length()); err != nil {
		return err
	}
	if err := offline.Receive(f.Partial(), log, v.Length(), v.Damage != 0); err != nil {
		return log.Explain(fmt.Errorf("volume %d: %w", v.ID, err))
	}
	return f.Swap()
}

func (s *Source) writeStore(ctx context.Context, dir string, names *repo.Names, wanted func(kv.Table) bool) error {
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	store, err := bolt.Open(dir, filer.StoreOptions())
	if err != nil {
		return err
	}
	if err = s.beginLoad(ctx, names, store); err == nil {
		err = s.load(ctx, names, store, wanted)
	}
	if err == nil {
		err = endLoad(ctx, store)
	}
	return errors.Join(err, store.Close())
}

func (s *Source) finishDir(ctx context.Context, dir string) error {
	mdir := filepath.Join(dir, "master")
	if err := os.RemoveAll(mdir); err != nil {
		return err
	}
	if err := master.Restore(ctx, mdir, &s.Point.Masters, s.Point.Keys); err != nil {
		return err
	}
	if err := s.pinDir(ctx, dir, mdir); err != nil {
		return err
	}
	if err := writeDurably(dir, secretsFile, strings.Join(s.Point.Secrets, "\n")); err != nil {
		return err
	}
	return errors.Join(os.Remove(filepath.Join(dir, unfinishedFile)), vfs.OS.SyncDir(dir))
}

// pinDir gives the volumes and the metadata to the new master. Otherwise the masters of the saved store would take them for their own.
func (s *Source) pinDir(ctx context.Context, dir, mdir string) error {
	restored, err := master.Inspect(mdir)
	if err != nil {
		return err
	}
	for i := range s.Point.Stores {
		store, err := bolt.Open(s.StoreDir(dir, i), filer.StoreOptions())
		if err != nil {
			return err
		}
		_, err = store.SetSetting(ctx, raw.SettingCluster, 0, []byte(restored.Cluster))
		if err = errors.Join(err, store.Close()); err != nil {
			return err
		}
	}
	text, err := json.Marshal(roster.Pinned{Version: roster.ClusterVersion, Cluster: restored.Cluster, Store: clusterid.LineOf(restored.Cluster)})
	if err != nil {
		return err
	}
	return writeDurably(dir, roster.ClusterName, string(text)+"\n")
}

// CheckRestored refuses to start a server on an unfinished restore, or on a restored directory without its secret. given may be nil.
func CheckRestored(dir string, given *secret.Secret) error {
	if point, err := os.ReadFile(filepath.Join(dir, unfinishedFile)); err == nil {
		return fmt.Errorf("the restore into %s is not complete: run weed restore again, with -at=%s", dir, point)
	}
	ids, _ := os.ReadFile(filepath.Join(dir, secretsFile)) // most directories have none
	_, neverStarted := os.Stat(filepath.Join(dir, ".weed.id"))
	if given != nil && neverStarted == nil { // the operator may have changed the secret since
		return nil
	}
	if err := (&Source{Point: &repo.Point{Secrets: strings.Fields(string(ids))}}).checkSecret(given); err != nil {
		return fmt.Errorf("%s was restored from a backup: %w", dir, err)
	}
	return nil
}
