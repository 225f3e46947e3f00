package boltkv

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
)

func TestBadSectorsInTheLogs(t *testing.T) {
	// The first log has the changes 1 to 4, and the second log 5 to 8. The last change of each begins in page 3, and ends in page 4.
	const pageBytes, salt, last = 4 << 10, 5, 8
	for _, c := range []struct {
		name    string
		inFile  uint64
		log     int
		page    int64
		damaged bool
	}{
		{"the start", 4, 1, 0, true},
		{"the middle", 4, 1, 2, true},
		{"the end", 4, 1, 4, true},
		{"after the end", 4, 1, 5, false},
		{"the end of an older log that is needed", 0, 0, 4, true},
		{"the start of the older log, which may have begun again", 4, 0, 0, true},
		{"the middle of the older log", 4, 0, 1, false},
		{"the end of the older log", 4, 0, 4, false},
		{"a change that is in the file", last, 1, 1, false},
		{"the last change that is in the file, which more may follow", last, 1, 4, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			disk := vfs.NewMem()
			j, err := openJournal(disk, "/", salt)
			for number := uint64(1); number <= last && err == nil; number++ {
				if number == 5 {
					j.rotate()
				}
				err = j.append(j.encode(kv.Commit{Point: kv.Point{Position: number}, Writes: []kv.Write{{Key: "k", Value: bytes.Repeat([]byte{1}, 4500)}}}))
			}
			if err := errors.Join(err, disk.Spoil("/"+logName(c.log), c.page*pageBytes, vfs.BadSector{})); err != nil {
				t.Fatal(err)
			}
			switch g, err := j.replay(kv.Point{Position: c.inFile}); {
			case c.damaged:
				if !errors.Is(err, errDamaged) || !strings.Contains(err.Error(), logName(c.log)) {
					t.Errorf("got %v, want damage of %s", err, logName(c.log))
				}
			case err != nil || g.Position != last:
				t.Errorf("not all changes are replayed: %v", err)
			default:
				if err := j.append(make([]byte, pageBytes)); err != nil {
					t.Errorf("the next change: %v", err)
				}
			}
		})
	}
}
