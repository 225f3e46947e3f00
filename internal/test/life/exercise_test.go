//go:build integration && linux

package life

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
)

// walk visits the files on all disks of the store.
func (l *life) walk(visit func(d *disk, path string, bytes int64)) {
	for _, m := range l.home.machines {
		for _, d := range m.disks {
			_ = filepath.WalkDir(d.Dir, func(path string, entry fs.DirEntry, err error) error { // the servers delete files meanwhile
				if err != nil || entry.IsDir() {
					return nil
				}
				if info, err := entry.Info(); err == nil {
					visit(d, path, info.Size())
				}
				return nil
			})
		}
	}
}

// exercise comes last: after all that has happened, every feature still has to work.
func (l *life) exercise([]string) {
	l.backUp(nil)
	l.restore(nil)
	release := l.clients.hold()
	defer release()
	for i := range 40 {
		l.insist(filePort, i, http.MethodPut, fmt.Sprint("/exercise/", i), newBody(l.random, 256<<10))
	}
	l.home.shell("volume.balance")
	l.await("every disk has data", patience, func() (err error) {
		used := map[*disk]bool{}
		l.walk(func(d *disk, path string, _ int64) {
			used[d] = used[d] || strings.HasSuffix(path, ".dat") || strings.HasSuffix(path, ".shard")
		})
		for d, isUsed := range used {
			if !isUsed {
				err = errors.Join(err, errors.New(d.name+" has no volume and no shard"))
			}
		}
		return err
	})
	if len(l.home.machines) > 1 || len(l.home.machines[0].disks) > 1 {
		l.addShards(nil)
	}
	l.insist(filePort, 0, http.MethodDelete, "/exercise?recursive=true", nil)
	l.home.shell("volume.vacuum")
	l.await("lifecycle rules have deleted their objects", patience, func() error {
		for _, it := range l.clients.ledger.all() {
			if !it.expires {
				continue
			}
			if found, err := it.read(l.clients.storeOf(it.port), 0); err != nil || found != (content{}) {
				return errors.Join(err, fmt.Errorf("%s has %s", it, found))
			}
		}
		return nil
	})
	release()
	l.settle(nil)
}

// storeBlob adds a blob to the ledger.
func (l *life) storeBlob(query string, bytes int) (it *item) {
	body := newBody(l.random, bytes)
	l.await("the store takes a blob", patience, func() error {
		path, err := l.home.submit(0, query, body, patience)
		if err == nil {
			it = l.clients.ledger.add(blobPort, path, contentOf(body))
		}
		return err
	})
	return it
}

// addShards fills a volume with one blob, and waits until only shards have that blob.
func (l *life) addShards([]string) {
	l.home.shell("erasure.set -collection=coded auto")
	id := l.storeBlob("collection=coded", volumeBytes).volume()
	l.await("a volume is encoded", 2*patience, func() error {
		volumes, err := l.home.volumes()
		i := slices.IndexFunc(volumes, func(v volume) bool { return v.ID == id })
		if i < 0 {
			return errors.Join(err, fmt.Errorf("volume %d is not listed", id))
		}
		if v := volumes[i]; v.Erasure.State != "coded" || slices.ContainsFunc(v.Copies, func(c volumeCopy) bool { return c.ShardedBytes == 0 }) {
			return fmt.Errorf("it is %+v", v)
		}
		return nil
	})
}

// addLargeVolume gives a disk a copy above 8 MiB. Only the rebuild of such a copy passes through the disks' schedulers.
func (l *life) addLargeVolume(d *disk) {
	const bytes = 12 << 20
	m := l.machine(d.name[:1])
	l.home.shell("erasure.set -collection=large off")
	l.await(d.name+" has a large volume", patience, func() error {
		found := false
		l.walk(func(on *disk, path string, size int64) {
			found = found || on == d && strings.HasSuffix(path, ".dat") && size >= bytes
		})
		if found {
			return nil
		}
		return fmt.Errorf("%s is elsewhere", l.storeBlob("collection=large&dataNode="+m.address(8080+slices.Index(m.disks, d)), bytes))
	})
}
