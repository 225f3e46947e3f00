//go:build integration

package voltest

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"strings"
	"testing"

	"weed/internal/disk/vfs"
	"weed/internal/test/freeport"
)

// disk puts the files of the first volume server on a disk in memory.
func (f *frozen) disk() (*vfs.Mem, error) {
	disk := vfs.NewMem()
	err := disk.MkdirAll(diskDir, 0o755)
	for name, content := range f.files {
		name, ok := strings.CutPrefix(name, "volume0/")
		if !ok || err != nil {
			continue
		}
		var file vfs.File
		if file, err = disk.OpenFile(path.Join(diskDir, name), os.O_RDWR|os.O_CREATE, 0o644); err == nil {
			_, err = file.WriteAt(content, 0)
			err = errors.Join(err, file.Sync(), file.Close())
		}
	}
	return disk, errors.Join(err, disk.SyncDir(diskDir))
}

// wantAnswers opens the files and asks for each blob, twice: what the first start has mended is there at the second.
func (f *frozen) wantAnswers(t *testing.T, what string, answers []frozenAnswer) {
	t.Helper()
	disk, err := f.disk()
	if err != nil {
		t.Fatal(err)
	}
	for _, start := range []string{"opened", "opened again"} {
		s := &site{master: &master{}, http: newClient()}
		s.master.serve(nil)
		at, err := s.start(names[0], freeport.Addr(t), disk)
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		s.servers = []*server{at}
		for _, want := range answers {
			if got := ask("http://"+at.addr, want.fid); got != want.text {
				t.Errorf("%s, %s: the answer for %s is\n%s\ninstead of\n%s", what, start, want.fid, got, want.text)
			}
		}
		if err := s.close(); err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
}

// with returns the store with another set of files.
func (f *frozen) with(change func(files map[string][]byte)) *frozen {
	changed := &frozen{name: f.name, files: maps.Clone(f.files)}
	change(changed.files)
	return changed
}

// TestFrozenFilesAreMissing opens volumes of released versions without the files that are made of their logs.
func TestFrozenFilesAreMissing(t *testing.T) {
	t.Parallel()
	stores := loadFrozen(t)
	for _, name := range []string{"clean", "killed"} {
		f := stores[name]
		for _, missing := range []string{".idx", ".sum", ".idx .sum", ".idx .sum .meta"} {
			f.with(func(files map[string][]byte) {
				for file := range f.files {
					if ext := path.Ext(file); ext != "" && strings.Contains(missing, ext) {
						delete(files, file)
					}
				}
			}).wantAnswers(t, name+" without "+missing, f.answers)
		}
	}
}

// TestFrozenTornTails cuts a log where a power cut may, inside a blob that was written and not synced: it is gone, and what it was to
// replace is there.
func TestFrozenTornTails(t *testing.T) {
	t.Parallel()
	stores := loadFrozen(t)
	before, f := stores["killed"], stores["unsynced"]
	const log = "volume0/1.dat"
	from, whole := len(before.files[log]), f.files[log]
	if !bytes.HasPrefix(whole, before.files[log]) || from == len(whole) {
		t.Fatalf("a log of %d bytes does not go on from one of %d", len(whole), from)
	}
	for _, cut := range []int{from, from + 1, from + 16, from + 4096, (from + len(whole)) / 2, len(whole) - 9} {
		f.with(func(files map[string][]byte) { files[log] = whole[:cut] }).
			wantAnswers(t, fmt.Sprintf("%d of %d bytes", cut, len(whole)), before.answers)
	}
	sector := (from/4096 + 1) * 4096
	f.with(func(files map[string][]byte) {
		files[log] = bytes.Clone(whole)
		clear(files[log][sector:])
	}).wantAnswers(t, "sectors that were never written", before.answers)
	f.wantAnswers(t, "all of it", f.answers)
}
