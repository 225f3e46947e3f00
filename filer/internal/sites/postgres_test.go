//go:build integration

package sites

import (
	"fmt"
	"testing"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/meta/kv/pgkv"
	"weed/internal/meta/pgstore"
	"weed/internal/test/pgtest"
	"weed/internal/wire"
)

// TestPostgreSQL mirrors, hands the home over, and forces it back. The keys of a message are written by concurrent transactions.
func TestPostgreSQL(t *testing.T) {
	server := pgtest.Start(t, "fsync=off")
	a, b := newPairOn(t, objects.Bucket{Versioning: objects.Enabled}, func() store.Store {
		s := must(pgstore.Open(ctx, must(pgkv.ParseConfig(server.URL(server.NewDatabase()), "")), storeOptions))
		t.Cleanup(func() { must(0, s.Close()) })
		return s
	})
	a.order(wire.SiteOrder{Do: wire.SiteMirror, Site: "b", Bucket: photos})
	for i := range 40 {
		must(a.put(fmt.Sprint("k", i%20), fmt.Sprint(i), objects.Object{}))
	}
	a.work()
	wantEqual(t, a, b)
	must(b.photos().setToken(ctx, newToken(b.Now())))
	a.work()
	b.work()
	must(b.put("k1", "never sent", objects.Object{}))
	must(0, a.photos().force(ctx))
	b.work()
	a.work()
	wantEqual(t, a, b)
	if kept := b.aside(); len(kept) != 1 || !kept[0].Unsent || a.link().LagKeys != 0 {
		t.Errorf("%d are set aside, and the link is %+v", len(kept), a.link())
	}
}
