// Package takeover brings the directories of a stopped SeaweedFS server over to weed, and back.
//
// It owns the report, what has to be written before weed can serve all of a volume, and the way back. It refuses to work beside a
// running server. Most volumes need nothing from it: package view lets a volume server read them where they lie.
//
// Each step leaves files that say what is done, so a call that was broken off is repeated as it was.
package takeover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"weed/internal/disk/vfs"
	"weed/s3/signature"
	"weed/storage"
	"weed/takeover/view"
)

// ErrIncomplete says that something does not come over. The report names it.
var ErrIncomplete = errors.New("not everything can be taken over: see above")

// Config of a takeover.
type Config struct {
	Dirs   []string // of the volume server; may be empty if there is a Filer
	IdxDir string   // see view.FS
	Filer  string   // a file of fs.meta.save, or the filer's LevelDB directory; "" for none
	// Tier is the URL of the bucket to which volumes were moved, "" if they are not to be fetched. TierKey signs for it.
	Tier    string
	TierKey signature.Signer
	Yes     bool      // change files; without it there is only a report
	Command string    // the command line up to its -yes, for advice
	Out     io.Writer // takes the report
}

// work is one call.
type work struct {
	Config
	ctx      context.Context
	fs       view.FS
	storage  storage.Config
	problems int
}

// run calls do when no server uses the directories.
func run(ctx context.Context, cfg Config, do func(*work) error) error {
	now := time.Now() // so that no blob expires between two counts
	w := &work{Config: cfg, ctx: ctx, fs: view.FS{FS: vfs.OS, Dirs: cfg.Dirs, IdxDir: cfg.IdxDir}, storage: storage.Config{Now: func() time.Time { return now }}}
	for _, dir := range cfg.Dirs {
		if err := checkUnused(dir); err != nil {
			return err
		}
	}
	if cfg.Yes {
		for _, dir := range cfg.Dirs {
			lock, err := storage.LockDirectory(vfs.OS, dir)
			if err != nil {
				return err
			}
			defer lock.Close()
		}
	}
	if err := do(w); err != nil || w.problems == 0 {
		return err
	}
	return ErrIncomplete
}

func (w *work) say(format string, args ...any) { fmt.Fprintf(w.Out, format+"\n", args...) }

// problem reports something that does not come over.
func (w *work) problem(format string, args ...any) {
	w.problems++
	w.say("! "+format, args...)
}

// Take reports what comes over, and with Config.Yes does what is needed and proves the result.
func Take(ctx context.Context, cfg Config) error {
	return run(ctx, cfg, func(w *work) error {
		volumes, err := w.survey()
		if err != nil {
			return err
		}
		tree, err := w.surveyTree()
		if err != nil {
			return err
		}
		if len(volumes) == 0 && tree == "" {
			return errors.New("there is no volume in these directories")
		}
		if err := w.estimate(volumes); err != nil {
			return err
		}
		if !w.Yes {
			w.say("\nNothing was changed. To take over: %[1]s -yes\nTo go back afterwards: %[1]s -undo", w.Command)
			return nil
		}
		for _, dir := range w.Dirs {
			if err := keep(dir, volumes); err != nil {
				return fmt.Errorf("save the undo data in %s: %w", dir, err)
			}
		}
		if err := w.bringAll(slices.DeleteFunc(volumes, func(v *volume) bool { return v.stays != nil })); err != nil {
			return err
		}
		if w.problems > 0 {
			w.say("\nFix what is marked with !, and repeat the command. Or do without it:")
		}
		w.say("\nStart weed on these directories.")
		if tree != "" {
			w.say("When all volume servers and the filer run, load the tree: weed shell -c \"fs.meta.load '%s'\"", tree)
		}
		w.say("To go back, stop weed: %[1]s -undo\nTo free the space of the old files, stop weed: %[1]s -finish", w.Command)
		return nil
	})
}

// checkUnused looks for a process that has a file of a volume open. SeaweedFS takes no lock. Processes of other users are seen only
// by root, and those of other containers not at all.
func checkUnused(dir string) error {
	_, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	links, _ := filepath.Glob("/proc/[0-9]*/fd/*")
	for _, link := range links {
		name, _ := os.Readlink(link)
		if _, isVolume := baseOf(filepath.Base(name)); !isVolume {
			continue
		}
		open, _ := os.Stat(link) // by what it is: the other process may know it by another path
		if ours, _ := os.Stat(filepath.Join(dir, filepath.Base(name))); os.SameFile(open, ours) {
			return fmt.Errorf("process %s has %s open: stop the server first", filepath.Base(filepath.Dir(filepath.Dir(link))), name)
		}
	}
	return nil
}
