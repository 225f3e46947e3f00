package sweep

import (
	"testing"

	"weed/internal/wire"
)

// TestKnownFaults keeps the right responses to requests that once did harm, or got 500.
func TestKnownFaults(t *testing.T) {
	s := newStore(t, false)
	for _, path := range []string{"/cluster/synced", "/dir/status", "/vol/status", "/vol/balance", "/vol/erasure", "/vol/copies/status"} {
		r := &request{door: master, caller: monitor, method: "GET", target: path + "?replication=000", large: &largeBodies[0]}
		if path == "/cluster/synced" {
			r.caller = stranger
		}
		if got, grown := s.send(r), s.growth(); got.status == 0 || got.status == 500 || grown > largeBytes/4 {
			t.Errorf("%s with a large form: %d, and %d MiB of memory", path, got.status, grown>>20)
		}
	}
	for _, c := range []struct {
		door               door
		method, path, body string
	}{
		{filer, "GET", wire.PathKeys, ""},
		{filer, "POST", wire.PathRawRows, `{"Op":4}`}, // a lease without a name
		{filer, "POST", wire.PathRawRows, `{"Op":8,"Name":"a","Rows":"true"}`},
		{filer, "POST", wire.PathRestoreItem, `{"Path":"/a","Value":"true"}`},
		{filer, "POST", wire.PathRestoreItem, `{"Bucket":"photos"}`},
		{filer, "POST", wire.PathRestoreItem, `{"Bucket":"photos","Key":"a"}`},
		{filer, "POST", wire.PathImport, `{"Op":"put","Bucket":"photos","Version":{"Key":"a","Size":-1}}`},
		{master, "POST", wire.PathRecordsRestore, `{"lastKey":18446744073709551615}`},
		{master, "POST", wire.PathRecordsRestore, `{"lastKey":9223372036854775000}`},
		{volume, "POST", wire.PathVolumeImport + "?volumeId=9", "this is no log of a volume"},
		{console, "PUT", "/ui/content", ""},
	} {
		r := &request{door: c.door, caller: insider, method: c.method, target: c.path, body: (&route{path: c.path}).encode(c.body)}
		if c.door == console {
			r.caller = admin
		}
		if got := s.send(r); got.status != 400 {
			t.Errorf("%v: %d %s, want 400", c, got.status, got.body)
		}
	}
	s.await(s.checkWell)
	must(t, s.call(master, admin, "GET /dir/assign", "").failure())
}

func TestReadBeyondALogIsNoDamage(t *testing.T) {
	s := newStore(t, true)
	if got := s.call(volume, insider, "GET "+wire.PathOrphanRecords+"?volumeId={volumeId}&offset=2147483647&length=8", ""); got.status != 416 {
		t.Errorf("%d %s, want 416", got.status, got.body)
	}
}
