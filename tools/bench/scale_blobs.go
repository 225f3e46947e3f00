package main

import (
	"errors"
	"math/rand/v2"
	"path/filepath"

	"weed/storage"
)

const blobMemory = "memory of the volume server: MB / bytes for each blob / most MB during the start"

// scaleBlobs measures one volume server with very many blobs of 16 bytes.
func (b isolatedBench) scaleBlobs() error {
	return b.atSizes("20,200", func(d *plainDisk, count int) error {
		dir := filepath.Join(d.dir, "volumes")
		master, err1 := freeAddr()
		volume, err2 := freeAddr()
		if err := errors.Join(err1, err2, loadBlobs(b.ctx, dir, count, storage.Needle{Data: make([]byte, 16)}), d.cool()); err != nil {
			return err
		}
		if _, err := b.start(master, b.weed, "master", "-port="+port(master), "-mdir="+filepath.Join(b.dir, "master-"+port(master))); err != nil {
			return err
		}
		get := func(i int) error { return getJSON("http://"+volume+"/"+loadedBlob(i).String(), nil) }
		p, start, err := b.startUntil(d, volume, []string{b.weed, "volume", "-port=" + port(volume), "-dir=" + dir, "-mserver=" + master, "-max=100", "-scrubMBps=0"},
			func(*process) error { return errors.Join(get(0), get(count-1)) })
		if err != nil {
			return err
		}
		random := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // the same blobs in each run
		const gets = 1000
		reads := func() (err error) {
			for i := 0; i < gets && err == nil; i++ {
				err = get(random.IntN(count))
			}
			return err
		}
		if err := b.waitFor(scaleWait, reads); err != nil { // all volumes are open, and the file system has read where their blocks are
			return err
		}
		cold, err1 := d.effortOf(p, gets, reads)
		now, err2 := p.memory("RssAnon")
		peak, err3 := p.memory("VmHWM")
		b.record(blobMemory, float64(now)/1e6, float64(now)/float64(count), float64(peak)/1e6)
		b.record("from a cold start to the first GET: s / CPU in s / MB read", start.seconds, start.cpuSeconds, start.readKiB*1024/1e6)
		b.record("cold GET of a blob: CPU in µs / disk reads / KiB read", cold.cpuSeconds*1e6, cold.reads, cold.readKiB)
		return errors.Join(err1, err2, err3)
	})
}
