package main

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"

	"weed/internal/disk/vfs"
)

// streamFigures are those of one connection that moves one large object.
type streamFigures struct{ put, cold, warm samples }

// oneStream measures one connection that writes a large object, and reads it from the disk and from the page cache.
func (b isolatedBench) oneStream() error {
	body := unsignedBody(b.largeMB << 20)
	mb := float64(len(body.bytes)) / 1e6
	for _, kind := range fleetKinds {
		var f streamFigures
		if err := b.inScratch(func() error {
			servers, err := b.startFleet(kind)
			for round := 0; err == nil && round < min(b.rounds, maxLargeRounds); round++ {
				key := fmt.Sprint("/stream/", round)
				if err = f.write(servers, key, body); err == nil {
					err = f.read(servers, b.dir, key, len(body.bytes))
				}
			}
			return err
		}); err != nil {
			return err
		}
		fmt.Println(" ", kind.name)
		b.record("one PUT", f.put.rate(mb))
		b.record("the first / the second GET", f.cold.rate(mb), f.warm.rate(mb))
	}
	return nil
}

func (f *streamFigures) write(servers *fleet, key string, body s3Body) error {
	if err := recycleMemory(2 * len(body.bytes)); err != nil {
		return err
	}
	s, err := servers.measure(func() error { return newS3Client(servers.gateways[0], 1).do(http.MethodPut, key, body, skip) })
	f.put = append(f.put, s)
	return err
}

// read gets an object that was never read, after the files below dir have left the page cache. Then it gets the object again.
func (f *streamFigures) read(servers *fleet, dir, key string, size int) error {
	if err := uncache(dir); err != nil {
		return err
	}
	for _, into := range []*samples{&f.cold, &f.warm} {
		s, err := servers.measure(func() error { return newS3Client(servers.gateways[0], 1).getSized(key, size) })
		if err != nil {
			return err
		}
		*into = append(*into, s)
	}
	return nil
}

// uncache drops the files below a directory from the page cache.
func uncache(dir string) error {
	return filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		var file vfs.File
		if err == nil && entry.Type().IsRegular() {
			if file, err = vfs.OS.OpenFile(name, os.O_RDONLY, 0); err == nil {
				err = errors.Join(file.(vfs.Uncacher).Uncache(0, 0), file.Close())
			}
		}
		if errors.Is(err, fs.ErrNotExist) { // a server has removed it
			return nil
		}
		return err
	})
}
