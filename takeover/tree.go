package takeover

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"weed/internal/ops/seaweed"
	"weed/s3/access"
)

// surveyTree reports what comes over of a filer's tree. It returns the file to load, "" if there is no tree. A LevelDB is saved to
// such a file beside it.
func (w *work) surveyTree() (file string, err error) {
	source := w.Filer
	for _, dir := range append([]string{w.Filer}, w.Dirs...) { // weed server of SeaweedFS has it among the volumes
		if inside := filepath.Join(dir, seaweed.LevelDBName); dir != "" && (source == "" || source == dir) && seaweed.IsLevelDB(inside) {
			source = inside
		}
	}
	if source == "" {
		return "", nil
	}
	file = filepath.Clean(source)
	var saved *os.File
	if seaweed.IsLevelDB(source) {
		file += seaweed.SavedSuffix
		saved, err = w.save(source, file)
	} else {
		saved, err = os.Open(file)
	}
	if err != nil {
		return "", err
	}
	defer func() { _ = saved.Close() }()
	w.say("")
	report, err := seaweed.Convert(w.ctx, saved, io.Discard, seaweed.Options{CheckPolicy: access.CheckPolicy, Refused: func(why string) { w.problem("%s", why) }})
	if err != nil {
		return "", fmt.Errorf("%s is neither a file of fs.meta.save nor a %s directory that can be read: %w", source, seaweed.LevelDBName, err)
	}
	w.say("The tree has %d files and directories, %d buckets with %d objects, and %d files about users.", report.Entries, report.Buckets, report.Objects, len(report.IAM))
	if report.Aside > 0 {
		w.say("%d older versions of objects, and objects with a time to live, become files in /lost+found.", report.Aside)
	}
	return file, nil
}

// save returns the entries of a LevelDB in an open file. Only with Config.Yes that stays, under its name.
func (w *work) save(dir, name string) (*os.File, error) {
	in := ""
	if w.Yes {
		in = filepath.Dir(name)
	}
	file, err := os.CreateTemp(in, filepath.Base(name)+".*") // for this user only: it has the keys of users
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.Remove(file.Name()) }()
	if err = errors.Join(seaweed.SaveLevelDB(w.ctx, dir, file), w.change(file.Sync)); err == nil {
		err = w.change(func() error { return os.Rename(file.Name(), name) })
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}
