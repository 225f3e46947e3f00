package main

import (
	"fmt"
	"os"
	"path/filepath"
)

// replicated is a master and volume servers that can keep as many copies as they are.
type replicated struct {
	master  *process
	volumes []*process
}

// startReplicated runs an empty store of a binary, with so many volume servers. All get the flags.
func (b *bench) startReplicated(weed string, servers int, fsync string, flags ...string) (*replicated, error) {
	dir, err := os.MkdirTemp(b.dir, "replicas-")
	if err != nil {
		return nil, err
	}
	addr, err := freeAddr()
	if err != nil {
		return nil, err
	}
	r := &replicated{}
	// The loads overwrite; no vacuum by itself, which would meet now one volume and now another.
	args := []string{"master", "-port=" + port(addr), "-mdir=" + filepath.Join(dir, "m"), "-pulseSeconds=1", "-garbageThreshold=1"}
	if len(flags) > 0 { // an older binary gets none, and does not know this one
		args = append(args, "-tokenLife=1h")
	}
	if r.master, err = b.start(addr, weed, append(args, flags...)...); err != nil {
		return nil, err
	}
	for i := range servers {
		at, err := freeAddr()
		if err != nil {
			return nil, err
		}
		p, err := b.start(at, weed, append([]string{"volume", "-port=" + port(at), "-dir=" + filepath.Join(dir, fmt.Sprint("v", i)),
			"-mserver=" + addr, "-fsync=" + fsync, "-max=100", "-pulseSeconds=1"}, flags...)...)
		if err != nil {
			return nil, err
		}
		r.volumes = append(r.volumes, p)
	}
	return r, b.wait(func() error {
		for _, p := range r.volumes {
			if err := getJSON(p.scheme+p.addr+"/readyz", nil); err != nil {
				return err
			}
		}
		return nil
	})
}

// copies is a volume with some number of copies.
type copies struct {
	n       int
	fids    fidRange
	primary string
}

// assign asks for so many fids in a volume of n copies.
func (r *replicated) assign(b *bench, n, count int) (c copies, err error) {
	c.n = n
	err = b.wait(func() error { // the master has to have heard of all servers
		s := store{master: r.master}
		c.fids, err = s.assignWith(fmt.Sprintf("count=%d&replication=00%d", count, n-1))
		return err
	})
	if err != nil {
		return c, err
	}
	for _, p := range r.volumes {
		var status struct{ Primary string }
		if getJSON("http://"+p.addr+"/internal/volume/replication?volumeId="+c.fids.volume, &status) == nil {
			if c.primary = status.Primary; c.primary == "" { // of one copy
				c.primary = p.addr
			}
			return c, nil
		}
	}
	return c, fmt.Errorf("no server has volume %s", c.fids.volume)
}

func sum(values []float64) (total float64) {
	for _, v := range values {
		total += v
	}
	return total
}
