package volume

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

// nobodyListens is the address for puts that must not use a connection.
const nobodyListens = "not an address"

// steadyLease outlasts the pauses of a busy machine, so that the primary stays the same.
const steadyLease = 8 * time.Second

// beside returns a client that has the server in its process, and knows no master.
func (n *node) beside() *client.Client {
	c, err := client.New(client.Config{Local: n.Server})
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { _ = c.Close() })
	return c
}

func TestReplicatedPutWithoutAConnection(t *testing.T) {
	t.Parallel()
	p := pairUpWith(t, "", func(_ int, c *Config) { c.Lease = steadyLease })
	local := p.nodes[0].beside()
	for fid, b := range map[string]*client.Blob{
		"3,01637037d6": {Data: []byte(noise(1<<10, 1))},
		"3,02637037d6": {Data: []byte(noise(3<<20, 2)), Forfeit: func() { t.Error("forfeited") }},
	} {
		if res, err := local.UploadNew(t.Context(), client.AssignOptions{}, nobodyListens, fid, b); err != nil || res.Size != int64(len(b.Data)) {
			t.Fatal(res, err)
		}
		p.nodes[1].get("/" + fid).want(200).is(string(b.Data))
	}
	id, b := blob.FileID{Volume: 3, Key: 9, Cookie: 1}, &client.Blob{Data: []byte("x")}
	if _, taken, _ := p.nodes[0].PutBlob(id, b); taken {
		t.Error("PutBlob, which can't be given up, has taken a blob with two copies")
	}
	if _, taken, _ := p.nodes[1].PutAsPrimary(id, b); taken || p.nodes[1].IsPrimary(3) {
		t.Error("the follower takes puts")
	}
}

// A put that is cancelled returns while a disk still hangs. Whatever becomes of it, the copies agree.
func TestLocalPutIsCancelledWhileADiskHangs(t *testing.T) {
	t.Parallel()
	for hung, role := range []string{"primary", "follower"} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			d := newFaultyDisks()
			p := pairUpWith(t, "", func(i int, c *Config) {
				if c.Lease = steadyLease; i == hung {
					d.configure(c)
					c.DiskTimeout = patience // the disk stays in service, so nothing else ends the put
				}
			})
			local := p.nodes[0].beside()
			ctx, cancel := context.WithCancel(t.Context())
			thawed := make(chan struct{})
			thaw := sync.OnceFunc(func() { close(thawed) })
			defer thaw()
			d.SetFault(func(op vfs.Op) error {
				if op.Kind == vfs.OpWrite && strings.HasSuffix(op.Path, "3.dat") && op.Len > 64<<10 {
					cancel()
					<-thawed
				}
				return nil
			})
			content, forfeited := noise(2<<20, 1), false
			b := &client.Blob{Data: []byte(content), Forfeit: func() { forfeited = true }}
			if _, err := local.UploadNew(ctx, client.AssignOptions{}, nobodyListens, "3,01637037d6", b); !errors.Is(err, context.Canceled) || !forfeited {
				t.Fatalf("forfeited %v: %v", forfeited, err)
			}
			thaw()
			eventually(t, "the next put is stored", func() bool {
				_, err := local.UploadNew(t.Context(), client.AssignOptions{}, nobodyListens, "3,02637037d6", &client.Blob{Data: []byte("next")})
				return err == nil
			})
			first, second := p.nodes[0].get("/3,01637037d6"), p.nodes[1].get("/3,01637037d6")
			if first.StatusCode != second.StatusCode || first.StatusCode != 404 && (first.body != content || second.body != content) {
				t.Errorf("the copies respond %d with %d bytes, and %d with %d", first.StatusCode, len(first.body), second.StatusCode, len(second.body))
			}
		})
	}
}
