package volume

import (
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"testing"

	"weed/internal/disk/vfs"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
)

func TestRangeOfAFragmentReadsItsBlocks(t *testing.T) {
	const size = 1 << 20
	disk, c := vfs.NewMem(), columnOf(2, 1, 1, wire.ColumnOpen)
	n := start(t, onDisk(disk))
	n.postJSON(wire.PathVolumeCreate, wire.CreateVolume{ID: firstColumn, Column: c}).want(200)
	content := noise(2*size, 1)
	s, old := stripeOf(c, 1, content), stripeOf(c, 2, content)
	h, _ := stripe.Layout{Scheme: stripe.Identity(c).Scheme, First: firstColumn, Bytes: 2 * size}.Encode(s.fragments)
	s.put(n, 0, "Seaweed-Blocks", h.BlocksText(1)).want(201)
	old.put(n, 0).want(201)
	var read atomic.Int64
	disk.SetFault(func(op vfs.Op) error {
		if op.Kind == vfs.OpRead && op.Path == logOfColumn(0) {
			read.Add(int64(op.Len))
		}
		return nil
	})
	get := func(s testStripe, from int, header ...string) *answer {
		return n.get(s.path(0), append(header, wire.HeaderColumn, "1", "Range", fmt.Sprintf("bytes=%d-%d", from, from+4095))...)
	}
	for from, blocks := range map[int]int64{0: 1, 200_000: 1, 65_000: 2, size - 4096: 1} {
		get(s, from, wire.HeaderBlocks, "1").want(206).is(content[from:][:4096])
		if got := read.Swap(0); got/stripe.BlockBytes != blocks {
			t.Errorf("the range at %d has read %d bytes, want %d blocks", from, got, blocks)
		}
	}
	v, _ := n.node.Volume(firstColumn)
	for _, each := range []testStripe{s, old} {
		offset, _ := v.OffsetOf(each.key)
		scribble(t, disk, logOfColumn(0), offset+200_100)
	}
	get(s, 0, wire.HeaderBlocks, "1").want(206)
	get(s, 200_000, wire.HeaderBlocks, "1").want(500)
	get(s, 0, wire.HeaderBlocks, "1", "If-Range", `"other"`).want(500)
	n.get(s.path(0), wire.HeaderColumn, "1", wire.HeaderBlocks, "1", "Range", "bytes=0-0,200000-201000").want(500)
	get(s, 0).want(500) // as a check asks
	get(old, 0, wire.HeaderBlocks, "1").want(500)
}

func TestFragmentsAreDeletedWithOneSync(t *testing.T) {
	s := newTestSet(t, 2, 1, 5)
	var fids []string
	want := map[string]int{}
	for _, st := range s.stripes[1:] {
		fids = append(fids, st.path(0)[1:])
		want[st.path(0)[1:]] = len(st.fragments[0])
	}
	fids = append(fids, strings.TrimSuffix(s.stripes[0].path(0)[1:], "d6")+"00")
	ask := func(column string, more ...string) *answer {
		return s.nodes[0].do("POST", wire.PathColumnDelete+"?volumeId=10&"+column+"&fids="+strings.Join(append(more, fids...), "%3B"), "")
	}
	ask("set=78&epoch=1").want(409)
	ask("set=77&epoch=2").want(409)
	ask("set=77&epoch=1", s.stripes[0].path(1)[1:]).want(400)
	var syncs atomic.Int32
	s.disks[0].SetFault(func(op vfs.Op) error {
		if op.Kind == vfs.OpSync && op.Path == logOfColumn(0) {
			syncs.Add(1)
		}
		return nil
	})
	var got map[string]int
	if ask("set=77&epoch=1").want(200).json(&got); !maps.Equal(got, want) || syncs.Load() != 1 {
		t.Errorf("%v with %d syncs, want %v with one", got, syncs.Load(), want)
	}
	s.nodes[0].get(s.stripes[1].path(0), wire.HeaderColumn, "1").want(404)
	s.stripes[0].isIn(s.nodes[0], 0, "1") // its cookie was wrong
}
