package volume

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/erasure/stripe"
	"weed/internal/http/httpx"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/wire"
	"weed/storage"
	"weed/storage/upkeep"
)

const firstColumn = 10

func columnOf(data, parity uint8, epoch uint64, phase wire.ColumnPhase) wire.Column {
	return wire.Column{Set: 77, Epoch: epoch, First: firstColumn, Data: data, Parity: parity, Phase: phase}
}

func (n *node) postJSON(path string, command any) *answer {
	n.t.Helper()
	text, _ := json.Marshal(command)
	return n.do("POST", path, string(text))
}

// testStripe has the fragments of one key.
type testStripe struct {
	key       blob.Key
	header    string
	fragments [][]byte
}

func stripeOf(c wire.Column, key blob.Key, content string) testStripe {
	l := stripe.Layout{Scheme: stripe.Identity(c).Scheme, First: firstColumn, Bytes: len(content)}
	fragments := l.Split(append(make([]byte, 0, l.BufferBytes()), content...))
	h, _ := l.Encode(fragments)
	return testStripe{key, h.Text(key), fragments}
}

func (s testStripe) path(position int) string {
	return "/" + blob.FileID{Volume: blob.VolumeID(firstColumn + position), Key: s.key, Cookie: 0x637037d6}.String()
}

func (s testStripe) put(n *node, position int, header ...string) *answer {
	n.t.Helper()
	return n.do("PUT", s.path(position), string(s.fragments[position]),
		append(header, wire.HeaderColumn, "1", "Seaweed-Stripe", s.header, "Seaweed-Filer", "f")...)
}

func (s testStripe) isIn(n *node, position int, epoch string) {
	n.t.Helper()
	n.get(s.path(position), wire.HeaderColumn, epoch, "Accept-Encoding", "gzip").want(200).is(string(s.fragments[position])).has("Stripe", s.header, "Filer", "f")
}

func (n *node) columnInfo(position int) wire.VolumeInfo {
	var status struct{ Volumes []wire.VolumeInfo }
	n.get("/status").want(200).json(&status)
	for _, v := range status.Volumes {
		if int(v.ID) == firstColumn+position {
			return v
		}
	}
	return wire.VolumeInfo{}
}

// scribble overwrites eight bytes of a file.
func scribble(t *testing.T, disk vfs.FS, name string, offset int64) {
	t.Helper()
	f, err := disk.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	f.WriteAt([]byte("scribble"), offset)
}

func TestColumnTakesOnlyItsOwnFragments(t *testing.T) {
	disk, c := vfs.NewMem(), columnOf(2, 1, 1, wire.ColumnOpen)
	n := start(t, onDisk(disk))
	n.postJSON(wire.PathVolumeCreate, wire.CreateVolume{ID: firstColumn + 3, Column: c}).want(400)
	n.postJSON(wire.PathVolumeCreate, wire.CreateVolume{ID: firstColumn, Column: c}).want(200)
	s := stripeOf(c, 1, strings.Repeat("this text would be compressed ", 10001))
	s.put(n, 0).want(201)
	s.put(n, 0, wire.HeaderSet, "77").want(201)
	length := n.columnInfo(0).SizeBytes

	other := stripeOf(c, 1, noise(1000, 1))
	other.put(n, 0).want(403).says("never overwritten")
	testStripe{1, other.header, other.fragments[1:]}.put(n, 0).want(400).says("checksum")
	testStripe{2, other.header, other.fragments}.put(n, 0).want(400).says("another key")
	stripeOf(columnOf(2, 2, 1, 0), 2, noise(1000, 1)).put(n, 0).want(400).says("2+2")
	for _, method := range []string{"GET", "PUT", "DELETE"} {
		for path, epoch := range map[string]string{s.path(0): "2", s.path(1): "1", fid: "0"} {
			n.do(method, path, "", wire.HeaderColumn, epoch).want(409).has(wire.HeaderRefusal, string(wire.RefusedOtherColumn))
		}
		n.do(method, s.path(0), "", wire.HeaderColumn, "1", wire.HeaderSet, "78").want(409).has(wire.HeaderRefusal, string(wire.RefusedOtherColumn))
	}
	n.do("PUT", s.path(0), "x").want(403)
	n.do("DELETE", s.path(0), "").want(403)
	if _, _, err := n.blobs.PutBlob(blob.FileID{Volume: firstColumn, Key: 9}, &client.Blob{Data: []byte("x")}); err == nil {
		t.Error("the column has taken an ordinary put from its own process")
	}
	n.postJSON(wire.PathVolumePlacement, wire.SetPlacement{Replication: "001", Config: wire.VolumeConfig{ID: firstColumn}}).want(403)
	n.postJSON(wire.PathVolumeCopies, wire.ChangeCopies{ID: firstColumn, Add: n.addr}).want(403)
	n.postJSON(wire.PathOrphanCompare, wire.CompareOrphan{ID: firstColumn, Server: n.addr, Reclaim: true}).want(403)
	n.postJSON(wire.PathErasure, wire.ErasureOrder{ID: firstColumn, Step: wire.StepPlan, Data: 2, Parity: 1}).says("is a column")
	n.postJSON(wire.PathErasure, wire.ErasureOrder{ID: firstColumn, Step: wire.StepGiveUpDamaged}).want(200)
	if n.node.JoinGroup(firstColumn); n.node.Store.Member(firstColumn) != nil || n.columnInfo(0).SizeBytes != length {
		t.Error("the column has changed")
	}
	s.isIn(n, 0, "1")

	v, _ := n.node.Volume(firstColumn)
	offset, _ := v.OffsetOf(1)
	scribble(t, disk, "/data/10.dat", offset)
	n.get(s.path(0), wire.HeaderColumn, "1").want(500)
	n.do("DELETE", s.path(0), "", wire.HeaderColumn, "1").want(202)
	n.get(s.path(0), wire.HeaderColumn, "1").want(404)
}

func TestColumnKeepsItsIdentity(t *testing.T) {
	for _, lost := range []string{"nothing", "meta", "superblock"} {
		t.Run(lost, func(t *testing.T) {
			disk, c := vfs.NewMem(), columnOf(2, 1, 1, wire.ColumnOpen)
			twoDirs := func(cfg *Config) {
				cfg.FS, cfg.Disk, cfg.Dirs = disk, lost == "meta", []storage.Directory{{Path: "/a", MaxVolumes: 7}, {Path: "/b", MaxVolumes: 1}}
			}
			n, s := run(t, twoDirs), stripeOf(c, 1, noise(999, 1))
			n.postJSON(wire.PathVolumeCreate, wire.CreateVolume{ID: firstColumn, Column: c}).want(200)
			s.put(n, 0).want(201)
			s.put(n, 0).want(201)
			v, _ := n.node.Volume(firstColumn)
			_, err := n.node.Store.Compact(v, upkeep.CompactOptions{})
			if err = errors.Join(err, n.node.Store.Move(t.Context(), v, 1, n.node.Self)); err != nil {
				t.Fatal(err)
			}
			n.stop()
			versions := map[string]int{"/b/10.meta": 6, "/b/.weed.id": 4}
			switch lost {
			case "meta":
				disk.Remove("/b/10.meta")
				c.Phase, versions["/b/.weed.id"] = wire.ColumnClosed, 5
			case "superblock":
				scribble(t, disk, "/b/10.dat", 12)
			}
			n = run(t, twoDirs)
			n.master.await(t, 0, func(b wire.Heartbeat) bool { return b.Columns && len(b.Volumes) == 1 && b.Volumes[0].Column == c })
			s.isIn(n, 0, "1")
			for name, want := range versions {
				var file struct{ Version int }
				f, _ := disk.OpenFile(name, os.O_RDONLY, 0)
				if text, _ := io.ReadAll(io.NewSectionReader(f, 0, 1<<20)); json.Unmarshal(text, &file) != nil || file.Version != want {
					t.Errorf("%s is %s, want version %d", name, text, want)
				}
			}
		})
	}
}

func TestFragmentsNeedTheirOwnToken(t *testing.T) {
	known, c := trust.New(secret.New(), trust.Required), columnOf(2, 1, 1, wire.ColumnOpen)
	n, s := run(t, func(c *Config) { c.Guard = &httpx.Guard{Trust: known} }), stripeOf(c, 1, noise(999, 1))
	if _, err := n.node.Store.CreateColumn(firstColumn, "", c); err != nil {
		t.Fatal(err)
	}
	id, _ := blob.ParseFileID(s.path(0)[1:])
	token := func(use trust.Use) string { return "BEARER " + known.Sign(use, id, 1, trust.Life) }
	s.put(n, 0, "Authorization", token(trust.Fragment)).want(201)
	for _, method := range []string{"PUT", "POST", "DELETE"} {
		for _, other := range []string{"", token(trust.Write), token(trust.Read), token(trust.Manifest)} {
			for _, query := range []string{"", "?cm=true"} {
				n.do(method, s.path(0)+query, "", wire.HeaderColumn, "1", "Authorization", other).want(401)
			}
		}
		n.do(method, s.path(0), "", "Authorization", token(trust.Write)).want(403)
	}
	n.do("DELETE", s.path(0), "", wire.HeaderColumn, "1", "Authorization", token(trust.Fragment)).want(202)
}
