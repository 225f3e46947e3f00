package main

import (
	"crypto/md5" //nolint:gosec // the ETag of S3
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"weed/client"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
)

// streamFigures are those of one connection that moves one large object.
type streamFigures struct{ put, cold, warm samples }

// yardsticks are what the machine can do without a store.
type yardsticks struct{ md5, write, read samples }

// oneStream measures one connection that writes a large object, and reads it from the disk and from the page cache.
func (b isolatedBench) oneStream() error {
	body := unsignedBody(b.largeMB << 20)
	mb := float64(len(body.bytes)) / 1e6
	var coldRead float64
	for _, m := range []medium{onDisk, onTmpfs} {
		var bare yardsticks
		for _, kind := range []fleetKind{oneWeed, oneMinIO, threeWeeds, threeMinIOs} {
			var f streamFigures
			rounds := 1 // a round moves a GiB three times, so only the store with most of the goals gets several
			if kind == oneWeed {
				rounds = min(b.rounds, maxLargeRounds)
			}
			err := b.on(m, func() error {
				servers, err := b.startFleet(kind)
				for round := 0; err == nil && round < rounds; round++ {
					if kind == oneWeed {
						err = bare.measure(b.dir, body.bytes)
					}
					key := fmt.Sprint("/stream/", round)
					if err == nil {
						err = f.write(servers, key, body)
					}
					if err == nil {
						err = f.read(servers, b.dir, key, len(body.bytes))
					}
				}
				return err
			})
			if err != nil {
				return err
			}
			fmt.Printf("  %-14s on %-8s  PUT %5.0f MB/s %5.2f s of CPU   cold GET %5.0f MB/s   warm GET %5.0f MB/s\n", kind.name, m,
				f.put.rate(mb), f.put.cpuSeconds(), f.cold.rate(mb), f.warm.rate(mb))
			b.rows.add(fmt.Sprintf("on %s: one PUT", m), f.put.rate(mb))
			b.rows.add(fmt.Sprintf("on %s: the first / the second GET", m), f.cold.rate(mb), f.warm.rate(mb))
			if kind == oneWeed {
				b.ratio("its PUT against the slower of MD5 and a synced write", f.put.rate(mb)/min(bare.md5.rate(mb), bare.write.rate(mb)), 0.8)
			}
			if !kind.minio && m == onDisk {
				b.ratio("its cold GET against the slower of a cold read and the warm GET", f.cold.rate(mb)/min(bare.read.rate(mb), f.warm.rate(mb)), 0.9)
			}
		}
		fmt.Printf("  without a store, on %s: MD5 %.0f MB/s, synced write %.0f MB/s, cold read %.0f MB/s\n", m, bare.md5.rate(mb), bare.write.rate(mb), bare.read.rate(mb))
		b.rows.add("MD5 on one core", bare.md5.rate(mb))
		b.rows.add("a file: write with a sync / first read", bare.write.rate(mb), bare.read.rate(mb))
		if m == onDisk {
			coldRead = bare.read.rate(mb)
		}
	}
	var f streamFigures
	if err := b.on(onDisk, func() error { return b.readShards(&f, body) }); err != nil {
		return fmt.Errorf("shards: %w", err)
	}
	fmt.Printf("  three weeds on the disk, from 2+1 shards: cold GET %.0f MB/s, warm GET %.0f MB/s\n", f.cold.rate(mb), f.warm.rate(mb))
	b.rows.add("the first / the second GET of 1 GiB, in MB per second", f.cold.rate(mb), f.warm.rate(mb))
	b.ratio("its cold GET against the slower of a cold read and the warm GET", f.cold.rate(mb)/min(coldRead, f.warm.rate(mb)), 0.7)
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

// uncache drops the files below a directory from the page cache. That has no effect on tmpfs.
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

// measure does what md5sum, dd with conv=fdatasync, and cat do.
func (y *yardsticks) measure(dir string, content []byte) error {
	file, err := os.CreateTemp(dir, "yardstick-")
	if err != nil {
		return err
	}
	timed := func(into *samples, work func() error) {
		if began := time.Now(); err == nil {
			err = work()
			*into = append(*into, sample{seconds: time.Since(began).Seconds()})
		}
	}
	timed(&y.md5, func() error { _, err := md5.New().Write(content); return err }) //nolint:gosec // see the import
	err = errors.Join(err, recycleMemory(len(content)))
	timed(&y.write, func() error {
		for piece := range slices.Chunk(content, 1<<20) {
			if _, err := file.Write(piece); err != nil {
				return err
			}
		}
		return file.Sync()
	})
	err = errors.Join(err, uncache(file.Name()))
	timed(&y.read, func() error {
		_, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, io.NewSectionReader(file, 0, int64(len(content))), make([]byte, 128<<10))
		return err
	})
	return errors.Join(err, file.Close(), os.Remove(file.Name()))
}

// readShards writes an object to three machines, turns its volumes into shards, and reads it.
func (b isolatedBench) readShards(f *streamFigures, body s3Body) error {
	const key = "/coded"
	c, err := b.startCluster()
	if err == nil {
		err = newS3Client(c.gateways()[0], 1).do(http.MethodPut, key, body, skip)
	}
	if err == nil {
		err = b.encodeAll(c)
	}
	if err != nil {
		return err
	}
	return f.read(&fleet{name: threeWeeds.name, gateways: c.gateways()}, b.dir, key, len(body.bytes))
}

// encodeAll turns the volumes that hold large chunks into 2+1 shards.
func (b isolatedBench) encodeAll(c *cluster) error {
	masters, err := c.masters()
	if err != nil {
		return err
	}
	defer masters.Close() //nolint:errcheck // it returns nil
	var volumes []client.Volume
	err = b.waitFor(time.Minute, func() (err error) { // the masters learn the sizes from heartbeats
		var stored uint64
		volumes, err = masters.VolumeList(b.ctx)
		for i := range volumes {
			stored += volumes[i].Size()
		}
		if err == nil && stored < uint64(b.largeMB)<<20 {
			err = fmt.Errorf("the masters know of only %d bytes", stored)
		}
		return err
	})
	volumes = slices.DeleteFunc(volumes, func(v client.Volume) bool { return v.Size() < 1<<20 })
	coded := &codedStore{b: b.bench, client: masters, scheme: erasure.Scheme{Data: 2, Parity: 1}}
	for i := 0; err == nil && i < len(volumes); i++ {
		err = masters.SetVolumeErasure(b.ctx, volumes[i].ID, coded.scheme.String())
	}
	for i := 0; err == nil && i < len(volumes); i++ {
		_, err = coded.whole(volumes[i].ID)
	}
	return err
}
