package sectors

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/test/freeport"
	"weed/internal/wire"
	"weed/master"
	"weed/shell"
	"weed/storage"
	"weed/volume"
)

const pulse = 500 * time.Millisecond

// cluster is a master and volume servers in this process.
type cluster struct {
	*testing.T
	master string
	client *client.Client
	http   *http.Client
	want   map[uint32]map[blob.Key][]byte // by volume
}

// server is a volume server with its disk.
type server struct {
	address     string
	disk        *vfs.Mem
	diskTimeout time.Duration
	stop        func()
}

func newCluster(t *testing.T, servers int) (*cluster, []*server) {
	t.Parallel()
	c := &cluster{T: t, master: freeport.Addr(t), want: map[uint32]map[blob.Key][]byte{}}
	c.http = &http.Client{Transport: new(http.Transport), CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	m, err := master.New(master.Config{Address: c.master, MetaDir: t.TempDir(), Pulse: pulse, RepairDelay: time.Second, GarbageThreshold: 0.99,
		ErasureAfter: time.Millisecond}, master.Deps{Logger: c.log("master")})
	must(t, err)
	c.run(m.Run)
	c.client, err = client.New(client.Config{Masters: []string{c.master}})
	must(t, err)
	t.Cleanup(func() { _ = c.client.Close() })
	var all []*server
	for range servers {
		all = append(all, c.addServer())
	}
	return c, all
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
		c.http.CloseIdleConnections()
		cancel()
		if err := <-done; err != nil {
			c.Log(err) // a damaged disk may fail a shutdown
		}
	})
	c.Cleanup(stop)
	return stop
}

func (c *cluster) addServer() *server {
	s := &server{address: freeport.Addr(c), disk: vfs.NewMem()}
	s.disk.SetCapacity(1 << 36)
	c.start(s)
	return s
}

func (c *cluster) start(s *server) {
	running, err := volume.New(volume.Config{Bind: s.address, Masters: []string{c.master}, Pulse: pulse, Lease: 1500 * time.Millisecond, FS: s.disk,
		Dirs: []storage.Directory{{Path: "/d", MaxVolumes: 100}}, DiskTimeout: s.diskTimeout, ReadRedirect: true, Logger: c.log(s.address)})
	must(c.T, err)
	s.stop = c.run(running.Run)
	c.eventually("a server", func() error { return c.wantStatus(s, "GET", "/readyz", 200) })
}

func (c *cluster) eventually(what string, try func() error) {
	c.Helper()
	look := time.NewTicker(100 * time.Millisecond)
	defer look.Stop()
	for end := time.Now().Add(patience); ; <-look.C {
		err := try()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			c.Fatalf("waited in vain for %s: %v", what, err)
		}
	}
}

const patience = 3 * time.Minute

func fidOf(id uint32, key blob.Key) string {
	return blob.FileID{Volume: blob.VolumeID(id), Key: key, Cookie: cookie}.String()
}

func baseOf(id uint32) string { return fmt.Sprint("/d/", id) }

// fill creates volumes with the same blobs, and returns their ids.
func (c *cluster) fill(count int, replication string, writes []write) (ids []uint32) {
	var volumes []client.Volume
	c.eventually("the volumes", func() (err error) {
		if volumes, err = c.client.VolumeList(c.Context()); err != nil || len(volumes) >= count {
			return err
		}
		_, err = c.client.Grow(c.Context(), count-len(volumes), client.AssignOptions{Replication: replication})
		return cmp.Or(err, errors.New("they are not listed"))
	})
	for _, v := range volumes[:count] {
		ids, c.want[v.ID] = append(ids, v.ID), map[blob.Key][]byte{}
		for _, w := range writes {
			c.write(v.ID, w)
		}
	}
	return ids
}

func (c *cluster) write(id uint32, w write) {
	c.Helper()
	c.eventually("a write of "+fidOf(id, w.key), func() (err error) {
		if w.data != nil {
			_, err = c.client.Upload(c.Context(), fidOf(id, w.key), &client.Blob{Data: w.data})
		} else if _, err = c.client.Delete(c.Context(), fidOf(id, w.key)); errors.Is(err, client.ErrNotFound) {
			return nil // the reads that follow show whether that is true
		}
		return err
	})
	c.want[id][w.key] = w.data
}

// ask sends a request that the server has to answer from its own copy.
func (c *cluster) ask(s *server, method, path string) (status int, body []byte) {
	request, err := http.NewRequestWithContext(c.Context(), method, "http://"+s.address+path, nil)
	must(c.T, err)
	if method == "GET" {
		request.Header.Set(wire.HeaderPassedOn, "1")
	}
	response, err := c.http.Do(request)
	if err != nil {
		return 0, []byte(err.Error())
	}
	defer response.Body.Close()
	body, _ = io.ReadAll(response.Body) // a part is not equal to what is wanted
	return response.StatusCode, body
}

func (c *cluster) wantStatus(s *server, method, path string, want int) error {
	if status, body := c.ask(s, method, path); status != want {
		return fmt.Errorf("%s %s: %d %.200s", method, path, status, body)
	}
	return nil
}

// lostOn is readAll, once the copy serves.
func (c *cluster) lostOn(s *server, id uint32) (lost []blob.Key) {
	c.Helper()
	c.eventually("a copy", func() (err error) {
		lost, err = c.readAll(s, id)
		return err
	})
	return lost
}

// readAll reads all blobs of a copy, and returns those that are damaged. Wrong bytes and a blob that has come back end the test at once.
func (c *cluster) readAll(s *server, id uint32) (lost []blob.Key, err error) {
	c.Helper()
	for key, data := range c.want[id] {
		switch status, body := c.ask(s, "GET", "/"+fidOf(id, key)); {
		case status == 200 && (data == nil || !bytes.Equal(body, data)):
			c.Fatalf("%s has %d bytes, want %d", fidOf(id, key), len(body), len(data))
		case status == 500 && data != nil:
			lost = append(lost, key)
		case status != 200 && (status != 404 || data != nil):
			return nil, fmt.Errorf("%s on %s: %d %s", fidOf(id, key), s.address, status, body)
		}
	}
	slices.Sort(lost)
	return lost, nil
}

// awaitMembers waits until these servers are the members of all volumes, and have written their index files.
func (c *cluster) awaitMembers(servers ...*server) {
	c.Helper()
	for id := range c.want {
		for _, s := range servers {
			c.eventually(fmt.Sprint("volume ", id, " on ", s.address), func() error {
				var status wire.ReplicationStatus
				err := c.client.GetJSON(c.Context(), s.address, fmt.Sprint(wire.PathReplicationStatus, "?volumeId=", id), &status)
				if err != nil || !status.InSync || len(status.Members) != len(servers) || status.Committed != status.Length {
					return fmt.Errorf("%+v, %w", status, err)
				}
				return c.wantStatus(s, "GET", fmt.Sprint(wire.PathVolumeRecords, "?first=0&volumeId=", id, "&generation=", status.Generation), 200)
			})
		}
	}
}

func (c *cluster) shell(script string) (string, error) {
	var out strings.Builder
	err := shell.New(shell.Config{Client: c.client, Out: &out, Err: &out, PollEvery: 50 * time.Millisecond}).Run(c.Context(), script)
	return out.String(), err
}

// awaitOutput repeats a command until it prints all texts.
func (c *cluster) awaitOutput(script string, texts ...string) {
	c.Helper()
	c.eventually(script, func() error {
		if out, err := c.shell(script); slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
			return fmt.Errorf("%s%w", out, err)
		}
		return nil
	})
}

// badPagesOn returns an error that names a file with a bad sector.
func badPagesOn(s *server) error {
	entries, err := s.disk.ReadDir("/d")
	for _, e := range entries {
		if bad := s.disk.BadPages("/d/" + e.Name()); len(bad) > 0 && !strings.HasPrefix(e.Name(), ".weed.bad.") {
			err = errors.Join(err, fmt.Errorf("%s has the bad pages %v", e.Name(), bad))
		}
	}
	return err
}

// awaitScrubbed has servers scrub until their disks have no bad sector.
func (c *cluster) awaitScrubbed(servers ...*server) {
	c.Helper()
	var asked time.Time
	c.eventually("the repairs", func() (err error) {
		due := time.Since(asked) > 3*time.Second // a pass fails while its group changes
		for _, s := range servers {
			if err = errors.Join(err, badPagesOn(s)); due {
				c.ask(s, "POST", wire.PathVolumeScrub)
				asked = time.Now()
			}
		}
		return err
	})
}

// awaitWhole waits until each volume has two equal copies with all blobs.
func (c *cluster) awaitWhole() {
	c.Helper()
	for id := range c.want {
		c.eventually("all blobs", func() error {
			volumes, err := c.client.VolumesOf(c.Context(), id)
			if err != nil {
				return err
			}
			members := slices.DeleteFunc(volumes[0].Copies, func(at client.VolumeCopy) bool { return at.Stray })
			if len(members) != 2 {
				return fmt.Errorf("volume %d is on %v", id, members)
			}
			for _, at := range members {
				if lost, err := c.readAll(&server{address: at.Server}, id); err != nil || len(lost) > 0 {
					return fmt.Errorf("volume %d on %s lacks the keys %v, %w", id, at.Server, lost, err)
				}
			}
			return nil
		})
		c.awaitOutput(fmt.Sprint("volume.check -json ", id), `"identical":true`)
	}
}
