package takeover

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weed/internal/disk/vfs"
	"weed/takeover/view"
)

// The way back is a directory with a second name for each of SeaweedFS's files, and their lengths. weed appends to a log, or puts
// another file in its place, so that takes no room at first. Index files are also written in place, and are copied.
const (
	keptDir     = ".weed-takeover"
	lengthsFile = "lengths.json"
	tailSuffix  = ".tail"       // of a copy of a torn record at the end of a log, which a volume server cuts off
	undoneDir   = "weed-undone" // takes volumes that weed has made
)

// isTheirs reports whether a file is one that SeaweedFS needs.
func isTheirs(name string) bool {
	_, ok := baseOf(name)
	ext := filepath.Ext(name)
	return ok && (ext == ".dat" || ext == ".idx" || ext == ".vif" || strings.HasPrefix(ext, ".ec"))
}

// keep makes the way back, unless an earlier call has.
func keep(dir string, volumes []*volume) error {
	if _, err := kept(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	to := filepath.Join(dir, keptDir)
	entries, err := os.ReadDir(dir)
	if err = errors.Join(err, os.RemoveAll(to), os.Mkdir(to, 0o750), vfs.OS.SyncDir(dir)); err != nil {
		return err
	}
	lengths := map[string]int64{}
	for _, e := range entries {
		if from := filepath.Join(dir, e.Name()); isTheirs(e.Name()) {
			lengths[e.Name()] = fileBytes(from)
			if err := duplicate(from, filepath.Join(to, e.Name())); err != nil {
				return err
			}
		}
	}
	for _, v := range volumes {
		if name := v.name() + ".dat"; 0 < v.bytes && v.bytes < lengths[name] {
			if err := copyFrom(filepath.Join(dir, name), v.bytes, filepath.Join(to, name+tailSuffix)); err != nil {
				return err
			}
		}
	}
	text, _ := json.Marshal(lengths)
	return view.Copy(vfs.OS, filepath.Join(to, lengthsFile), strings.NewReader(string(text)))
}

func duplicate(from, to string) error {
	if filepath.Ext(from) != ".idx" {
		return os.Link(from, to)
	}
	return copyFrom(from, 0, to)
}

func copyFrom(from string, offset int64, to string) error {
	file, err := os.Open(from)
	if err != nil {
		return err
	}
	return errors.Join(view.Copy(vfs.OS, to, io.NewSectionReader(file, offset, 1<<62)), file.Close())
}

// kept returns the lengths of the files that the way back has.
func kept(dir string) (lengths map[string]int64, err error) {
	text, err := os.ReadFile(filepath.Join(dir, keptDir, lengthsFile))
	if err == nil {
		err = json.Unmarshal(text, &lengths)
	}
	return lengths, err
}

// forget removes the way back. The lengths go first: without them the rest counts for nothing.
func forget(dir string) error {
	if err := errors.Join(vfs.OS.SyncDir(dir), os.Remove(filepath.Join(dir, keptDir, lengthsFile))); err != nil {
		return err
	}
	return errors.Join(vfs.OS.SyncDir(filepath.Join(dir, keptDir)), os.RemoveAll(filepath.Join(dir, keptDir)))
}

// eachTaken calls do for the directories that have a way back. There must be one.
func (w *work) eachTaken(do func(dir string, lengths map[string]int64) error) error {
	none := errors.New("there is no takeover in these directories, or it was finished or undone")
	for _, dir := range w.Dirs {
		lengths, err := kept(dir)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if none = nil; err == nil {
			err = do(dir, lengths)
		}
		if err != nil {
			return err
		}
	}
	return none
}

// change does something to files if the call is not only for a report.
func (w *work) change(do func() error) error {
	if !w.Yes {
		return nil
	}
	return do()
}

// Undo reports which writes would be lost, and with Config.Yes puts SeaweedFS's files back as they were.
func Undo(ctx context.Context, cfg Config) error {
	return run(ctx, cfg, func(w *work) error {
		err := w.eachTaken(w.undo)
		if err == nil && w.Yes {
			w.say("The volumes in %s are as SeaweedFS left them. Do the same for all other directories and servers.", strings.Join(w.Dirs, " and "))
			w.say("Before another takeover, remove the directories of weed's masters and filers.")
		} else if err == nil {
			w.say("Going back loses what is listed above, the volumes in new directories, and all changes of the filer's tree. To do it: %s -undo -yes", w.Command)
		}
		return err
	})
}

func (w *work) undo(dir string, lengths map[string]int64) error {
	for _, name := range slices.Sorted(maps.Keys(lengths)) {
		if file, ext := filepath.Join(dir, name), filepath.Ext(name); (ext == ".dat" || ext == ".ecx") && fileBytes(file) == 0 && lengths[name] > 0 {
			w.say("%s was moved or deleted. It comes back without newer puts and deletes.", file)
		}
	}
	entries, err := os.ReadDir(dir)
	for i := 0; i < len(entries) && err == nil; i++ {
		name := entries[i].Name()
		file := filepath.Join(dir, name)
		here, _ := os.Lstat(file)
		old, _ := os.Lstat(filepath.Join(dir, keptDir, name))
		_, ofVolume := baseOf(name)
		switch {
		case os.SameFile(here, old):
			if more := fileBytes(file) - lengths[name]; more > 0 {
				w.say("%s loses %d bytes of newer puts and deletes.", file, more)
			}
		case ofVolume && filepath.Ext(name) == ".dat":
			w.say("%s was written by weed, and has %d bytes. It goes to %s, with all newer puts and deletes.", file, fileBytes(file), undoneDir)
			err = w.change(func() error {
				return errors.Join(os.MkdirAll(filepath.Join(dir, undoneDir), 0o750), os.Rename(file, filepath.Join(dir, undoneDir, name)))
			})
		case old == nil && isTheirs(name) && filepath.Ext(name) != ".idx": // shards that were brought later
		case ofVolume || strings.HasPrefix(name, ".weed."):
			err = w.change(func() error { return os.Remove(file) })
		}
	}
	if err != nil || !w.Yes {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(lengths)) {
		if err := restore(filepath.Join(dir, keptDir, name), filepath.Join(dir, name), lengths[name]); err != nil {
			return err
		}
	}
	return forget(dir)
}

func restore(from, to string, length int64) error {
	if err := os.Link(from, to); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	tailBytes := fileBytes(from + tailSuffix)
	if fileBytes(to) <= length && tailBytes == 0 {
		return nil
	}
	file, err := vfs.OS.OpenFile(to, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	// Sockets of the stopped server may still refer to the records that are removed, so the tail must not overwrite them in place.
	if err = vfs.DetachPinned(file, length-tailBytes); err == nil {
		err = file.Truncate(length - tailBytes)
	}
	if err == nil && tailBytes > 0 {
		var tail *os.File
		if tail, err = os.Open(from + tailSuffix); err == nil {
			_, err = io.Copy(io.NewOffsetWriter(file, length-tailBytes), tail)
			err = errors.Join(err, tail.Close())
		}
	}
	return errors.Join(err, file.Sync(), file.Close())
}

// Finish reports which of SeaweedFS's files are not needed any more, and with Config.Yes removes them and the way back.
func Finish(ctx context.Context, cfg Config) error {
	return run(ctx, cfg, func(w *work) error {
		volumes, err := w.volumes()
		if err != nil {
			return err
		}
		err = w.eachTaken(func(dir string, _ map[string]int64) error {
			for _, v := range volumes {
				if v.dir == dir && fileBytes(v.base()+".dat") == 0 {
					w.problem("volume %s was not taken over, and keeps its files", v.name())
				} else if v.dir == dir {
					if err := w.finish(v); err != nil {
						return fmt.Errorf("volume %s: %w", v.name(), err)
					}
				}
			}
			w.say("%s is deleted, so the takeover can no longer be undone.", filepath.Join(dir, keptDir))
			return w.change(func() error { return forget(dir) })
		})
		if err == nil && !w.Yes {
			w.say("Nothing was changed. To do it: %s -finish -yes", w.Command)
		}
		return err
	})
}

func (w *work) finish(v *volume) error {
	base := v.base()
	if w.fs.HasShards(base) {
		if _, err := w.count(v); err != nil { // the call that wrote the log may have ended before its proof
			return err
		}
		w.say("The shards of volume %s are deleted.", v.name())
		if err := w.change(func() error { return w.fs.RemoveShards(base) }); err != nil {
			return err
		}
	}
	if _, err := os.Stat(base + view.OwnIdx); err != nil {
		return w.change(func() error { return os.RemoveAll(base + ".ldb") })
	}
	w.say("The old index file of volume %s is deleted.", v.name())
	return w.change(func() error {
		return errors.Join(os.RemoveAll(base+".ldb"), os.RemoveAll(w.fs.IdxOf(base)), os.Rename(base+view.OwnIdx, base+".idx"))
	})
}
