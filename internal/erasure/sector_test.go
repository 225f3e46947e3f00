package erasure

import (
	"log/slog"
	"strings"
	"testing"

	"weed/internal/disk/vfs"
)

func TestDeletedShardKeepsItsBadSector(t *testing.T) {
	c, disk := planned(t, Scheme{Data: 2, Parity: 1}, 50_000, 50_000), vfs.NewMem()
	must(t, disk.MkdirAll("/d", 0o700))
	shelf, err := OpenShelf(disk, []string{"/d"}, slog.New(slog.DiscardHandler), func() {})
	must(t, err)
	id := c.Shard(0)
	must(t, shelf.Build("/d", c.Code, 0, c.source(0), nil))
	must(t, disk.Spoil("/d/"+id.fileName(), 0, vfs.BadSector{Stays: true}))
	if err := shelf.ReadInPass(id, make([]byte, 1), 0, vfs.InTurns(nil), true); err == nil {
		t.Error("a proof passes with an unreadable header")
	}
	must(t, shelf.Delete(id))
	left, err := disk.ReadDir("/d")
	if must(t, err); len(left) != 1 || !strings.HasPrefix(left[0].Name(), ".weed.bad.") {
		t.Fatalf("%v are left", left)
	}
	if info, _ := left[0].Info(); info.Size() != vfs.PageBytes || len(disk.BadPages("/d/"+info.Name())) != 1 {
		t.Errorf("the file has %d bytes, and the bad pages %v", info.Size(), disk.BadPages("/d/"+info.Name()))
	}
}
