package kvstore

import (
	"slices"
	"testing"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

func TestRowsThatWaitForTheirSweepHaveNoPlace(t *testing.T) {
	b, removed := bucket{id: 2}, bucket{id: 3}
	object, part := store.Name{Key: "k"}, store.Name{Key: "upload", ID: "1"}
	rows := []kv.Write{
		{Table: kv.Buckets, Key: "b", Value: b.bytes()},
		{Table: kv.Rows, Key: b.key(store.Objects, object.Text()), Value: row{body: idKey(7), head: []byte("h")}.bytes()},
		{Table: kv.Rows, Key: b.key(store.Parts, part.Text()), Value: row{body: idKey(8), head: []byte("h")}.bytes()},
		{Table: kv.Rows, Key: removed.key(store.Parts, part.Text()), Value: row{head: []byte("h")}.bytes()},
		{Table: kv.Bodies, Key: idKey(7)},
		{Table: kv.Bodies, Key: idKey(8)},
		{Table: kv.RemovedRows, Key: idKey(9), Value: encodeRange(b.key(store.Parts, "u"), b.key(store.Parts, "v"))},
	}
	live := Place{Bucket: "b", Set: store.Objects, Name: object}
	if got := Places(slices.Values(rows), rows[1:6]); !slices.Equal(got, []Place{live, {}, {}, live, {}}) {
		t.Errorf("the places are %+v", got)
	}
}
