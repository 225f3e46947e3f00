package volume

import (
	"fmt"
	"testing"

	"weed/internal/disk/vfs"
)

func wantBlobs(t *testing.T, want int, nodes ...*node) {
	t.Helper()
	live := 0
	for _, n := range nodes {
		live += n.node.Store.Volumes()[0].Live
	}
	if live != want {
		t.Fatalf("the servers hold %d blobs, want %d", live, want)
	}
}

func TestReplacedManifestLosesItsChunks(t *testing.T) {
	nodes := pair(t)
	a := nodes[0]
	for _, chunks := range []int{3, 100} { // the longer manifest does not fit the read that checks the cookie
		for _, coding := range []string{"", "gzip"} {
			text := chunked(nodes, noise(chunks, 1), 1, "", "")
			if coding != "" { // with a field that does not compress
				text = deflate(fmt.Sprintf(`%s,"x":"%x"}`, text[:len(text)-1], noise(50*chunks, 2)))
			}
			a.put(fid+"?cm=true", text, "Content-Encoding", coding)
			wantBlobs(t, chunks+1, nodes...)
			a.put(fid, "plain")
			wantBlobs(t, 1, nodes...)
		}
	}
}

func TestReplacementKeepsTheChunksThatItLists(t *testing.T) {
	nodes := pair(t)
	a := nodes[0]
	text := chunked(nodes, "abcdef", 1, "", "")
	a.put(fid+"?cm=true", text)
	a.put(fid+"?cm=true", text)
	a.get(fid).want(200).is("abcdef")
	// The same file IDs, in another spelling.
	a.put(fid+"?cm=true", `{"size":2,"chunks":[{"fid":"3,100637037d6_2","offset":0,"size":1},{"fid":"4,0101637037D6","offset":1,"size":1}]}`)
	a.get(fid).want(200).is("cb")
	wantBlobs(t, 3, nodes...)

	a.put(fid+"?cm=true", `{"size":1,"chunks":[{"fid":"`+fid[1:]+`","offset":0,"size":1}]}`)
	a.put(fid, "the manifest listed itself")
	a.get(fid).want(200).is("the manifest listed itself")
}

func TestPutKeepsTheChunksThatADeleteWouldKeep(t *testing.T) {
	n := start(t, nil)
	text := chunked([]*node{n}, noise(100, 1), 1, "", "")
	n.put(fid+"?cm=true", text)
	n.do("PUT", "/3,01637037d7", "another cookie").want(403)
	n.do("PUT", fid, "x", "If-Match", `"other"`).want(412)
	n.put(fid+"?cm=false", text)
	wantBlobs(t, 101, n)
	n.put(fid, "the old blob only looked like a manifest")
	wantBlobs(t, 101, n)
}

func TestReplacementSucceedsWhileAChunkIsUnreachable(t *testing.T) {
	nodes := pair(t)
	nodes[0].put(fid+"?cm=true", chunked(nodes, noise(60, 1), 1, "", ""))
	nodes[1].stop()
	nodes[0].put(fid, "plain")
	wantBlobs(t, 1, nodes[0])
}

// The server syncs nothing unless it has to. A power cut must not bring back a manifest whose chunks are gone.
func TestManifestIsReplacedDurably(t *testing.T) {
	disk := vfs.NewMem()
	n := start(t, onDisk(disk))
	n.put(fid+"?cm=true&fsync=true", chunked([]*node{n}, "abc", 1, "", ""))
	n.put(fid, "plain")
	run(t, onDisk(disk.Image(vfs.LoseUnsynced, nil))).get(fid).want(200).is("plain")
}
