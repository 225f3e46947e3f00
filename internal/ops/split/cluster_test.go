package split

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weed/client"
	"weed/internal/test/freeport"
	"weed/internal/wire"
	"weed/master"
	"weed/storage"
	"weed/volume"
)

const pulse = 200 * time.Millisecond

// cluster is a master and volume servers in this process.
type cluster struct {
	*testing.T
	config     master.Config
	stopMaster func()
	client     *client.Client
	blobs      map[string][]byte // by file id
}

// host is a machine with three directories.
type host struct {
	name      string
	dirs      []string
	addresses []string // of its disks; the first is also the address of its server with -dir
	stop      func()   // of that server
}

func newCluster(t *testing.T) *cluster {
	t.Parallel()
	c := &cluster{T: t, config: master.Config{Address: freeport.Addr(t), MetaDir: t.TempDir(), Pulse: pulse}, blobs: map[string][]byte{}}
	c.startMaster()
	var err error
	c.client, err = client.New(client.Config{Masters: []string{c.config.Address}})
	check(t, err)
	t.Cleanup(func() { _ = c.client.Close() })
	return c
}

func (c *cluster) log(server string) *slog.Logger {
	if flag.Lookup("test.v").Value.String() != "true" { // testing.Verbose is also true with -json
		return nil
	}
	return slog.New(slog.NewTextHandler(c.Output(), nil)).With("on", server)
}

// run runs a server until stop is called, or the test ends.
func (c *cluster) run(server func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- server(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			c.Error(err)
		}
	})
	c.Cleanup(stop)
	return stop
}

func (c *cluster) startMaster() {
	m, err := master.New(c.config, master.Deps{Logger: c.log("master")})
	check(c.T, err)
	c.stopMaster = c.run(m.Run)
}

// serve starts a volume server, which is a disk if it has a machine.
func (c *cluster) serve(address, machine string, dirs ...string) (stop func()) {
	cfg := volume.Config{Bind: address, Masters: []string{c.config.Address}, Machine: machine, Disk: machine != "", Pulse: pulse, Lease: time.Second,
		Fsync: storage.SyncNever, Logger: c.log(address)}
	for _, dir := range dirs {
		cfg.Dirs = append(cfg.Dirs, storage.Directory{Path: dir, MaxVolumes: 8})
	}
	server, err := volume.New(cfg)
	check(c.T, err)
	return c.run(server.Run)
}

func (c *cluster) hosts(names ...string) (hosts []*host) {
	for _, name := range names {
		h := &host{name: name}
		for range 3 {
			h.dirs, h.addresses = append(h.dirs, c.TempDir()), append(h.addresses, freeport.Addr(c))
		}
		h.stop = c.serve(h.addresses[0], "", h.dirs...)
		hosts = append(hosts, h)
	}
	c.eventually("the servers", func() error {
		servers, err := c.client.ServerList(c.Context())
		return errors.Join(err, unless(len(servers) == len(names), servers))
	})
	return hosts
}

// startDisk starts the server of a disk, and waits until the leader has its report.
func (c *cluster) startDisk(h *host, disk int) {
	c.serve(h.addresses[disk], h.name, h.dirs[disk])
	c.eventually("a disk", func() error {
		servers, err := c.client.ServerList(c.Context())
		return errors.Join(err, unless(slices.ContainsFunc(servers, func(s client.Server) bool { return s.URL == h.addresses[disk] && s.Machine == h.name }), servers))
	})
}

func unless(ok bool, got any) error {
	if ok {
		return nil
	}
	return fmt.Errorf("%+v", got)
}

func (c *cluster) eventually(what string, try func() error) {
	c.Helper()
	look := time.NewTicker(20 * time.Millisecond)
	defer look.Stop()
	for end := time.Now().Add(time.Minute); ; <-look.C {
		err := try()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			c.Fatalf("waited in vain for %s: %v", what, err)
		}
	}
}

// fill creates three volumes, so that each directory gets a copy, and writes two blobs to each of them.
func (c *cluster) fill(replication string) {
	c.Helper()
	for i := range 3 {
		opts := client.AssignOptions{Collection: fmt.Sprint("c", i), Replication: replication}
		_, err := c.client.Grow(c.Context(), 1, opts)
		check(c.T, err)
		for range 2 {
			c.eventually("a write", func() error {
				data := bytes.Repeat(fmt.Append(nil, "blob ", len(c.blobs)), 3000)
				put, err := c.client.Submit(c.Context(), opts, &client.Blob{Data: data, Mime: "image/png"})
				if err == nil {
					c.blobs[put.FID] = data
				}
				return err
			})
		}
	}
}

// use reads all blobs. Then it overwrites one blob of each volume, and deletes the other.
func (c *cluster) use() {
	c.Helper()
	reader, err := client.New(client.Config{Masters: []string{c.config.Address}}) // it has cached no locations
	check(c.T, err)
	defer reader.Close()
	written := map[byte]bool{} // by the volume's id
	for fid, want := range c.blobs {
		c.eventually("the blob "+fid, func() error {
			got, err := reader.GetBytes(c.Context(), fid, nil)
			return errors.Join(err, unless(bytes.Equal(got, want), len(got)))
		})
		if written[fid[0]] {
			c.eventually("a delete", func() error {
				if _, err := reader.Delete(c.Context(), fid); !errors.Is(err, client.ErrNotFound) { // an earlier attempt may have taken effect
					return err
				}
				return nil
			})
			if _, err := reader.GetBytes(c.Context(), fid, nil); !errors.Is(err, client.ErrNotFound) {
				c.Errorf("the deleted blob %s: %v", fid, err)
			}
			continue
		}
		written[fid[0]] = true
		c.eventually("a write", func() error { _, err := reader.Upload(c.Context(), fid, &client.Blob{Data: []byte("new")}); return err })
		if got, err := reader.GetBytes(c.Context(), fid, nil); string(got) != "new" {
			c.Errorf("the new blob %s: %q, %v", fid, got, err)
		}
	}
}

// awaitSurvival waits until all three volumes survive the loss of so many disks, and no more.
func (c *cluster) awaitSurvival(disks int) {
	c.Helper()
	c.eventually("all copies and shards", func() error {
		o, err := c.client.Overview(c.Context())
		return errors.Join(err, unless(o.Survival != nil && slices.Equal(o.Survival.Disks, append(make([]int, disks), 3)), o.Survival))
	})
}

// encode has auto encode all three volumes, and waits until they have a scheme.
func (c *cluster) encode(scheme string) {
	c.Helper()
	for id := uint32(1); id <= 3; id++ {
		c.eventually("a policy", func() error { return c.client.SetVolumeErasure(c.Context(), id, "auto") })
	}
	c.eventually("the scheme "+scheme, func() error {
		status, err := c.client.Erasure(c.Context(), 0)
		return errors.Join(err, unless(len(status.Volumes) == 3 && !slices.ContainsFunc(status.Volumes, func(v client.ErasureVolume) bool {
			return v.State != client.ErasureCoded || v.Scheme != scheme || v.Doing != ""
		}), status))
	})
}

// awaitMember waits until a server's copy of a volume is no orphan replica.
func (c *cluster) awaitMember(id uint32, server string) {
	c.Helper()
	c.eventually("a member", func() error {
		volumes, err := c.client.VolumesOf(c.Context(), id)
		return errors.Join(err, unless(len(volumes) == 1 && slices.ContainsFunc(volumes[0].Copies, func(at client.VolumeCopy) bool {
			return at.Server == server && !at.Stray
		}), volumes))
	})
}

// files returns the logs and the shards.
func (c *cluster) files(hosts []*host) map[string]os.FileInfo {
	files := map[string]os.FileInfo{}
	for _, h := range hosts {
		for _, dir := range h.dirs {
			logs, _ := filepath.Glob(filepath.Join(dir, "*.dat"))
			shards, _ := filepath.Glob(filepath.Join(dir, "*.shard"))
			for _, name := range append(logs, shards...) {
				files[name], _ = os.Stat(name)
			}
		}
	}
	return files
}

func (c *cluster) checkNothingMoved(hosts []*host, before map[string]os.FileInfo) {
	c.Helper()
	now := c.files(hosts)
	for name, info := range now {
		if len(now) != len(before) || !os.SameFile(info, before[name]) {
			c.Fatalf("%s is new, or there are %d files instead of %d", name, len(now), len(before))
		}
	}
}

// convert stops the whole cluster, and splits its servers. The master stops first, so that the groups keep their members.
func (c *cluster) convert(hosts []*host, keeper int) {
	c.stopMaster()
	for _, h := range hosts {
		h.stop()
	}
	for _, h := range hosts {
		check(c.T, Split(h.dirs, h.dirs[keeper]))
	}
	c.startMaster()
}

// The keeper reports last, after a change of the leader.
func TestSplitOfSingleCopies(t *testing.T) {
	c := newCluster(t)
	hosts := c.hosts("a")
	c.fill("000")
	before := c.files(hosts)
	c.convert(hosts, 0)
	c.startDisk(hosts[0], 2)
	c.awaitMember(3, hosts[0].addresses[2])
	c.stopMaster()
	c.startMaster()
	c.startDisk(hosts[0], 1)
	c.startDisk(hosts[0], 0)
	c.awaitSurvival(0)
	c.checkNothingMoved(hosts, before)
	c.use()
}

func TestSplitOfBothMembers(t *testing.T) {
	c := newCluster(t)
	hosts := c.hosts("a", "b")
	c.fill("001")
	before := c.files(hosts)
	c.convert(hosts, 0)
	for _, disk := range []int{2, 0, 1} {
		c.startDisk(hosts[disk%2], disk)
		c.startDisk(hosts[1-disk%2], disk)
	}
	c.awaitSurvival(1)
	c.checkNothingMoved(hosts, before)
	c.use()
}

// The other member is lost, and only the renamed copy can say that it has everything.
func TestSplitOfTheLastMember(t *testing.T) {
	c := newCluster(t)
	hosts := c.hosts("a", "b")
	c.fill("001")
	c.convert(hosts, 0)
	for disk := range 3 {
		c.startDisk(hosts[0], 2-disk)
	}
	c.awaitSurvival(0)
	for disk := range 3 {
		c.startDisk(hosts[1], disk)
	}
	c.awaitSurvival(1)
	c.use()
}

func TestSplitWhileTheOtherMemberServes(t *testing.T) {
	c := newCluster(t)
	hosts := c.hosts("a", "b")
	c.fill("001")
	before := c.files(hosts)
	ctx, stop := context.WithCancel(t.Context())
	var announcing sync.WaitGroup
	announcing.Go(func() {
		c.client.Announce(ctx, wire.Front{Role: wire.RoleFiler, Address: hosts[1].addresses[0]}, pulse)
	})
	c.eventually("the filer", func() error {
		o, err := c.client.Overview(ctx)
		return errors.Join(err, unless(len(o.Running(wire.RoleFiler)) == 1, o.Servers))
	})
	hosts[0].stop()
	err := CheckCluster(ctx, c.client)
	stop()
	announcing.Wait()
	check(t, errors.Join(err, Split(hosts[0].dirs, hosts[0].dirs[1])))
	for disk := range 3 { // the first disk has the keeper's former address
		c.startDisk(hosts[0], disk)
	}
	c.awaitSurvival(1)
	c.checkNothingMoved(hosts, before)
	c.use()
}

func TestSplitOfCodedVolumes(t *testing.T) {
	c := newCluster(t)
	hosts := c.hosts("a", "b", "c")
	c.fill("001")
	c.encode("2+1")
	before := c.files(hosts)
	if onKeeper, _ := filepath.Glob(filepath.Join(hosts[0].dirs[2], "*.shard")); len(onKeeper) == 3 {
		t.Fatal("no shard will get another holder")
	}
	c.convert(hosts, 2)
	for i, order := range [][]int{{2, 1, 0}, {1, 2, 0}, {0, 1, 2}} {
		for _, disk := range order {
			c.startDisk(hosts[i], disk)
		}
	}
	c.awaitSurvival(1)
	c.checkNothingMoved(hosts, before)
	c.use()
}

func TestNewDisksGrowIntoThreeMachines(t *testing.T) {
	c := newCluster(t)
	start := func(disks string) { // each letter is a disk of that machine
		for _, machine := range strings.Split(disks, "") {
			dir := filepath.Join(t.TempDir(), "new")
			check(t, Split([]string{dir}, dir))
			c.serve(freeport.Addr(t), machine, dir)
		}
	}
	start("aaaa")
	c.eventually("the disks", func() error {
		servers, err := c.client.ServerList(t.Context())
		return errors.Join(err, unless(len(servers) == 4, servers))
	})
	c.fill("001")
	c.encode("3+1")
	start("bcbc")
	c.encode("4+2")
	c.awaitSurvival(2)
	c.eventually("protection against the loss of a machine", func() error {
		o, err := c.client.Overview(t.Context())
		return errors.Join(err, unless(o.Survival != nil && slices.Equal(o.Survival.Machines, []int{0, 3}), o.Survival))
	})
	c.use()
}
