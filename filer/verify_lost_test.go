package filer

import (
	"testing"

	"weed/filer/internal/fakecluster"
	"weed/filer/internal/fsck"
)

func TestStoreRemembersLostFiles(t *testing.T) {
	x := start(t)
	wantAfterVerify := func(query string, want uint64) {
		t.Helper()
		x.verify(query)
		if got, version, err := fsck.LostFiles(t.Context(), x.store); got != want || err != nil {
			t.Fatalf("%d lost files in version %d, %v; want %d", got, version, err, want)
		}
	}
	x.want(201, "PUT", "/a", "one")
	x.want(201, "PUT", "/b", "two")
	wantAfterVerify("", 0)
	x.cluster.Each(func(v *fakecluster.VolumeServer) { clear(v.Blobs) })
	wantAfterVerify("", 2)
	x.want(201, "PUT", "/a", "one again")
	wantAfterVerify("", 1)
	wantAfterVerify("fix=true&moveDangling=true", 0)
}
