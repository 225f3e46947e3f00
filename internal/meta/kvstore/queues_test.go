package kvstore

import (
	"testing"

	"weed/filer/store"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/memkv"
)

func TestRepairRecountsQueues(t *testing.T) {
	ctx, engine := t.Context(), memkv.New()
	s, b := counting(engine)
	must(b.PutBucket(ctx, "b", 0, nil))
	for _, name := range []string{"kept", "lost"} {
		must(0, b.PutQueue(ctx, name, 0, store.QueueConfig{Limit: 10}))
		e := store.Event{Queue: name, Value: []byte("e")}
		must(b.Change(ctx, "b", store.Change{Events: []store.Event{e, e, e}}))
	}
	first := must(b.Events(ctx, "kept", 1))[0].ID
	must(0, engine.Update(ctx, kv.Cost{}, func(t kv.Txn) error {
		t.Delete(kv.Settings, eventsOf("kept")+idKey(first))
		t.Delete(kv.Settings, configPrefix+"lost")
		return nil
	}))
	notes := must(s.Repair(ctx, Placeholders{}))
	must(0, b.PutQueue(ctx, "lost", 0, store.QueueConfig{Limit: 10}))
	if all := must(b.Queues(ctx)); len(notes) != 1 || all[0].Waiting != 2 || all[0].Dropped != 1 || all[1].Waiting != 0 || len(must(b.Events(ctx, "lost", 1))) != 0 {
		t.Errorf("%+v, with the notes %q", all, notes)
	}
}
