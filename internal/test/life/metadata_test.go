//go:build integration && linux

package life

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/internal/task/pause"
	"weed/internal/test/testcluster"
)

const smallBytes = 4000

// writeAll gives each item a content, or with nil deletes it. Concurrent requests share their syncs.
func (l *life) writeAll(items []*item, bodyOf func(i int) []byte) {
	var writers errgroup.Group
	writers.SetLimit(16)
	for i, it := range items {
		method, body, next := http.MethodDelete, bodyOf(i), content{}
		if body != nil {
			method, next = http.MethodPut, contentOf(body)
		}
		writers.Go(func() (err error) {
			for end := time.Now().Add(patience); time.Now().Before(end); {
				err = errorOf(l.clients.ledger.write(it, next, func() testcluster.Answer { return l.home.send(objectPort, 0, method, it.path, body) }))
				if err == nil || !pause.For(l.ctx, time.Second) {
					break
				}
			}
			return err
		})
	}
	l.must(writers.Wait())
}

// addSmall stores so many small objects. The last one has to be in the "metadata" or in the "volumes".
func (l *life) addSmall(args []string) {
	items, bodies := make([]*item, l.number(args[0])), [][]byte{}
	for i := range items {
		items[i] = l.clients.ledger.add(objectPort, fmt.Sprintf("/objects/small-%x", l.random.Uint64()), content{})
		body := make([]byte, smallBytes) // random, so that no volume compresses it
		for j := range body {
			body[j] = byte(l.random.Uint32())
		}
		bodies = append(bodies, body)
	}
	l.writeAll(items, func(i int) []byte { return bodies[i] })
	l.small = append(l.small, items...)
	where := "metadata"
	l.walk(func(_ *disk, path string, _ int64) {
		if !strings.HasSuffix(path, ".dat") {
			return
		}
		if log, _ := os.ReadFile(path); bytes.Contains(log, bodies[len(bodies)-1]) { // a failed disk has no copy to find
			where = "volumes"
		}
	})
	if where != args[1] {
		l.violate("age", "small object %d is in the %s", len(l.small), where)
	}
}

// metadataBytes returns the sizes of all copies of filer.db, and whether one of them is being shrunk.
func (l *life) metadataBytes() (sizes []int64, copying bool) {
	l.walk(func(_ *disk, path string, size int64) {
		switch filepath.Base(path) {
		case "filer.db":
			sizes = append(sizes, size)
		case "filer.db.compact":
			copying = true
		}
	})
	return sizes, copying
}

// clearSmall deletes all small objects but each fiftieth.
func (l *life) clearSmall([]string) {
	l.largeFiles, _ = l.metadataBytes()
	var doomed []*item
	for run := range slices.Chunk(l.small, 50) {
		doomed = append(doomed, run[1:]...)
	}
	l.writeAll(doomed, func(int) []byte { return nil })
}

// shrunkFiles returns how many copies of filer.db have less than half the size that the smallest had before the deletions.
func (l *life) shrunkFiles(sizes []int64) int {
	return len(slices.DeleteFunc(slices.Clone(sizes), func(size int64) bool { return size >= slices.Min(l.largeFiles)/2 }))
}

// awaitCopying returns when the first member shrinks its file, or has just done so. The other members are still to follow.
func (l *life) awaitCopying([]string) {
	l.await("a member shrinks its file", patience, func() error {
		if sizes, copying := l.metadataBytes(); !copying && l.shrunkFiles(sizes) == 0 {
			return fmt.Errorf("the files have %d bytes, and had %d", sizes, l.largeFiles)
		}
		return nil
	})
}

func (l *life) awaitShrunk([]string) {
	l.await("all members have shrunk their files", patience, func() error {
		sizes, _ := l.metadataBytes()
		if l.shrunkFiles(sizes) < len(l.largeFiles) {
			return fmt.Errorf("the files have %d bytes, and had %d", sizes, l.largeFiles)
		}
		l.t.Logf("the copies of filer.db have shrunk from %d to %d bytes", l.largeFiles, sizes)
		return nil
	})
}
