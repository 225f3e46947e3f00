package volume

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"weed/internal/disk/vfs"
	"weed/internal/test/testfiles"
	"weed/internal/wire"
	"weed/storage"
	"weed/storage/idxfile"
	"weed/storage/record"
)

// awaitFull waits until volume 3 takes no new keys.
func (n *node) awaitFull() {
	n.t.Helper()
	v, _ := n.node.Store.Volume(3)
	eventually(n.t, "the volume is full", func() bool { return v.CheckPut() != nil })
}

// beginPut sends the headers of a put, and returns when the server asks for the body.
func (n *node) beginPut(path, body string) (finish func() int) {
	n.t.Helper()
	conn, err := net.Dial("tcp", n.addr)
	if err != nil {
		n.t.Fatal(err)
	}
	in := bufio.NewReader(conn)
	status := func() int {
		response, err := http.ReadResponse(in, nil)
		if err != nil {
			n.t.Fatal(err)
		}
		defer response.Body.Close()
		return response.StatusCode
	}
	fmt.Fprintf(conn, "PUT %s HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: %d\r\n\r\n", path, len(body))
	status()
	return func() int {
		defer conn.Close()
		fmt.Fprint(conn, body)
		return status()
	}
}

func TestFullVolumeWithTwoCopies(t *testing.T) {
	t.Parallel()
	disks := [2]*vfs.Mem{vfs.NewMem(), vfs.NewMem()}
	p := pairUpWith(t, "", func(i int, c *Config) {
		c.FS, c.Dirs, c.MinFreePercent, c.Lease = disks[i], []storage.Directory{{Path: "/data", MaxVolumes: 7}}, 50, 5*time.Second
	})
	primary, follower := p.nodes[0], p.nodes[1]
	if err := primary.node.Store.SetSizeLimit(10_000); err != nil { // only the primary decides
		t.Fatal(err)
	}
	slow := []func() int{primary.beginPut(fid+"_1", "slow"), follower.beginPut(fid+"_2", "slow")}
	primary.put(fid, noise(100_000, 1))
	primary.awaitFull()
	for i, n := range p.nodes {
		if status := slow[i](); status != http.StatusCreated {
			t.Errorf("the upload that began at server %d before the volume filled: %d", i, status)
		}
		n.do("PUT", fid+"_3", "new").want(503).says("the volume is full")
		n.put(fid, n.addr)
		p.nodes[1-i].get(fid).want(200).is(n.addr)
	}

	usage, err := disks[1].Usage("/data")
	if err != nil {
		t.Fatal(err)
	}
	disks[1].SetCapacity((usage.TotalBytes - usage.FreeBytes) * 19 / 10)
	follower.node.Store.CheckSpace()
	eventually(t, "the follower keeps its reserve", func() bool { return primary.do("PUT", fid, "x").StatusCode == 507 })
	primary.do("DELETE", fid, "").want(202)
}

// The log is a sparse file of 31 GiB, as another program would have written it. Its only key was replaced once.
func TestLogNearItsLimitAsksForAVacuum(t *testing.T) {
	const lastAt = 31 << 30
	var last record.Encoded
	err := last.EncodePut(storage.Version3, &storage.Needle{Key: 1, Cookie: 0x637037d6, Data: []byte("x"), Checksum: storage.Checksum([]byte("x"))})
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	idx := idxfile.Entry{Key: 1, Offset: 1, Size: 1 << 30}.AppendTo(nil)
	testfiles.Write(t, filepath.Join(dir, "3.idx"), idxfile.Entry{Key: 1, Offset: lastAt / 8, Size: int32(last.Size)}.AppendTo(idx))
	testfiles.Write(t, filepath.Join(dir, "3.meta"),
		fmt.Appendf(nil, `{"version":1,"foreign":true,"clean":{"datBytes":%d,"idxBytes":32}}`, lastAt+last.Length))
	dat, err := os.OpenFile(testfiles.Write(t, filepath.Join(dir, "3.dat"), storage.Superblock{Version: storage.Version3}.AppendBinary(nil)), os.O_RDWR, 0)
	if err == nil {
		_, err = dat.WriteAt(last.AppendTo(nil), lastAt)
	}
	if err := errors.Join(err, dat.Close()); err != nil {
		t.Fatal(err)
	}
	n := run(t, func(c *Config) { c.Dirs = []storage.Directory{{Path: dir, MaxVolumes: 7}} })
	// Only the first report counts. Later the server may also take the hole for damage in deleted blobs.
	if first, _ := n.master.await(t, 0, func(b wire.Heartbeat) bool { return len(b.Disks) > 0 }); first.Disks[0].NeedsVacuum != 3 {
		t.Errorf("the master hears %+v", first.Disks[0])
	}
}
