package voltest

import (
	"fmt"
	"testing"

	"weed/internal/disk/vfs"
	"weed/internal/test/freeport"
	"weed/internal/wire"
)

// These servers do not redirect. A copy that was left out of its group must not say that a blob is deleted.
func TestExcludedCopyDeniesNoBlob(t *testing.T) {
	t.Parallel()
	s, err := openSite(&master{}, []string{freeport.Addr(t), freeport.Addr(t)}, []vfs.FS{vfs.NewMem(), vfs.NewMem()})
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	if err := change(s, func() outcome { return s.put(s.servers[0], 1, "stored") }, done); err != nil {
		t.Fatal(err)
	}
	var out *server
	if err := eventually(func() error {
		group := s.master.get()
		primary := s.servers[0]
		if out = s.servers[1]; group.Primary == out.name {
			primary, out = out, primary
		}
		_ = s.order(primary, wire.PathVolumeCopies, wire.ChangeCopies{ID: volumeID, Drop: out.name}, nil) // the standing shows the result
		if is, err := s.standing(out); err != nil || len(is.Members) != 1 || is.Members[0] == out.name {
			return fmt.Errorf("%s is still a member: %+v, %v", out.name, is, err)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if data, ok, err := s.get(out, 1); err == nil {
		t.Errorf("the copy responds with %q, %t", data, ok)
	}
}
