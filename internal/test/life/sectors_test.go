//go:build integration && linux

package life

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"weed/internal/test/loopdisk"
)

// slowFailure is how long a common drive tries to read a bad sector.
const slowFailure = 7 * time.Second

// breakSector is the step "sector ENDING start|middle|end [slow] [stays]". The story can't know which disk has which files, so the step
// chooses among the larger files with that ending, on the disks that have no other fault. The ending "column" chooses the log
// of a column, and ".dat" any other log.
func (l *life) breakSector(args []string) {
	type file struct {
		disk  *disk
		path  string
		bytes int64
	}
	l.await("a file "+args[0]+" gets a bad sector", patience, func() error {
		var files []file
		l.walk(func(d *disk, path string, _ int64) {
			if d.fault != "" || !hasEnding(path, args[0]) {
				return
			}
			if bytes := writtenBytes(path); bytes > 0 {
				files = append(files, file{d, path, bytes})
			}
		})
		if len(files) == 0 {
			return errors.New("there is no such file")
		}
		largest := slices.MaxFunc(files, func(a, b file) int { return int(a.bytes - b.bytes) })
		files = slices.DeleteFunc(files, func(f file) bool { return f.bytes < largest.bytes/4 }) // most volumes are empty
		f := files[l.random.IntN(len(files))]
		s := loopdisk.BadSector{Path: f.path, Offset: map[string]int64{"middle": f.bytes / 2, "end": f.bytes - 1}[args[1]],
			StaysBad: slices.Contains(args, "stays")}
		if slices.Contains(args, "slow") {
			s.Delay = slowFailure
		}
		l.t.Logf("the sector is at byte %d of %d in %s", s.Offset, f.bytes, f.path)
		return f.disk.Break(s) // a server may have replaced the file just now
	})
}

func hasEnding(path, ending string) bool {
	if isColumn(path) {
		return ending == "column"
	}
	return strings.HasSuffix(path, ending)
}

// writtenBytes returns the length of a file without the zeros at its end. Databases and logs grow ahead of their data.
func writtenBytes(path string) int64 {
	content, _ := os.ReadFile(path) // a damaged file counts up to its damage
	return int64(len(strings.TrimRight(string(content), "\x00")))
}

// checkSectors returns an error while a file still has its bad sector. The store may have written the sector, or replaced the file.
func (l *life) checkSectors() (err error) {
	for _, d := range l.home.disks() {
		for _, s := range d.BadSectors() {
			// Only the first page of a database is certain to be in use. A commit may overwrite it unread, and the cache then hides
			// that it stays bad.
			mustBeFound := !strings.HasSuffix(s.Path, ".db") || s.Offset == 0 && !s.StaysBad
			if mustBeFound && d.IsInFile(s) {
				err = errors.Join(err, fmt.Errorf("%s still has the bad sector at byte %d", s.Path, s.Offset))
			}
		}
	}
	return err
}
