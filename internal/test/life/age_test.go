//go:build integration && linux

package life

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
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

// writeGeneration stores 10 MB, and returns the function that deletes them.
func (l *life) writeGeneration(name string) (remove func()) {
	each := func(method string, want int) {
		for i := range 40 {
			var body []byte
			if method == http.MethodPut {
				body = newBody(l.random, 256<<10)
			}
			l.await("the store takes "+method, patience, func() error {
				a := l.home.send(filePort, i, method, fmt.Sprintf("/%s/%d", name, i), body)
				if succeeded(a) || a.Status == want {
					return nil
				}
				return a.Err()
			})
		}
	}
	each(http.MethodPut, http.StatusCreated)
	return func() { each(http.MethodDelete, http.StatusNotFound) }
}

// exercise comes last: after all that has happened, every feature still has to work.
func (l *life) exercise([]string) {
	l.backUp(nil)
	release := l.clients.hold()
	defer release()
	remove := l.writeGeneration("exercise")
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
		l.awaitNewShard()
	}
	remove()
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

// awaitNewShard has the cluster encode a new volume, because all others may be coded already.
func (l *life) awaitNewShard() {
	shards := func() (all []string) {
		l.walk(func(_ *disk, path string, _ int64) {
			if strings.HasSuffix(path, ".shard") {
				all = append(all, path)
			}
		})
		return all
	}
	before := shards()
	l.home.shell("fs.configure -prefix=/coded/ -collection=coded; erasure.set -collection=coded auto")
	var wrote time.Time
	l.await("a volume is encoded", 2*patience, func() error {
		if slices.ContainsFunc(shards(), func(path string) bool { return !slices.Contains(before, path) }) {
			return nil
		}
		if time.Since(wrote) > failingTime { // only a quiet volume is encoded, and the first write may come before the filer knows the rule
			wrote = time.Now()
			l.home.send(filePort, 0, http.MethodPut, fmt.Sprint("/coded/", wrote.Unix()), newBody(l.random, 3<<20))
		}
		status, err := l.home.tryShell("erasure.status")
		return errors.Join(err, errors.New(status))
	})
}

// footprint is what a store takes besides time.
type footprint struct{ bytes, volumes, files, memoryBytes, logBytes int64 }

func (l *life) footprint() (f footprint) {
	l.walk(func(_ *disk, path string, bytes int64) {
		if f.bytes, f.files = f.bytes+bytes, f.files+1; strings.HasSuffix(path, ".dat") {
			f.volumes++
		}
	})
	for _, m := range l.home.machines {
		if info, err := os.Stat(m.log); err == nil {
			f.logBytes += info.Size()
		}
		for _, pid := range m.node.Processes() {
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // it may have ended
			if _, rest, found := strings.Cut(string(status), "RssAnon:"); found {
				kilobytes, _ := strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
				f.memoryBytes += kilobytes << 10
			}
		}
	}
	return f
}

// restartTime returns how long the first machine takes to serve again.
func (l *life) restartTime() time.Duration {
	m := l.home.machines[0]
	l.stop(m)
	began := time.Now()
	l.home.start(m)
	l.awaitSynced(m)
	return time.Since(began)
}

// churn writes and deletes generations of data. The live data stays the same, so the store must not grow with their number.
func (l *life) churn(args []string) {
	generations, err := strconv.Atoi(args[0])
	l.must(err)
	defer l.clients.hold()()
	pass := func() {
		for range generations {
			l.writeGeneration("churn")()
			l.home.shell("volume.vacuum -garbageThreshold=0.1")
		}
	}
	youngStart := l.restartTime()
	first := l.footprint()
	pass()
	young := l.footprint()
	pass()
	// A leak grows with the data that has passed. The slack is a part of that data, and what the first pass has varied.
	passed := int64(generations) * 10 << 20
	var old footprint
	l.await("age: the store is no larger than before the last generations", patience, func() error {
		l.home.shell("volume.vacuum -garbageThreshold=0.1")
		old = l.footprint()
		if old.bytes > young.bytes+passed/3 || old.volumes > young.volumes*5/4+6 || old.files > young.files*5/4+30 || old.memoryBytes > 2*young.memoryBytes {
			return fmt.Errorf("it has grown from %+v to %+v", young, old)
		}
		return nil
	})
	if old.logBytes-young.logBytes > 4*(young.logBytes-first.logBytes)+64<<10 {
		l.violate("age", "the same work has written %d bytes of logs at first, and then %d", young.logBytes-first.logBytes, old.logBytes-young.logBytes)
	}
	oldStart := l.restartTime()
	if l.t.Logf("young: %+v, %v; old: %+v, %v", young, youngStart, old, oldStart); oldStart > 3*youngStart+20*time.Second {
		l.violate("age", "a start has taken %v at first, and then %v", youngStart, oldStart)
	}
}
