package node

import (
	"errors"
	"testing"

	"weed/filer/store/storetest"
	"weed/internal/meta/fence"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/meta/kv/raw"
	"weed/internal/meta/kvstore"
)

func TestOnlyAPlainTreeMayBeLeftForAnEmptyDatabase(t *testing.T) {
	for name, change := range map[string]func(*kvstore.Store) error{
		"plain": func(*kvstore.Store) error { return nil },
		"migrated": func(s *kvstore.Store) error {
			return s.SetFence(t.Context(), fence.Fence{}, fence.Fence{Phase: fence.Moved})
		},
		"with a bucket": func(s *kvstore.Store) error {
			buckets, _ := s.Buckets()
			_, err := buckets.PutBucket(t.Context(), "photos", 0, []byte("bucket"))
			return err
		},
	} {
		f := storeFlags{dir: t.TempDir()}
		engine, err := boltkv.Open(f.dir, nil)
		if err != nil {
			t.Fatal(err)
		}
		s := kvstore.New(engine, storetest.Options())
		_, err = s.SetSetting(t.Context(), raw.SettingID, 0, []byte("7f"))
		if err := errors.Join(err, change(s), s.Close()); err != nil {
			t.Fatal(err)
		}
		if got := f.formerStore("host"); (got != nil) != (name == "plain") || got != nil && (got.ID != "7f" || got.Location != f.enrollment("host", "").Location) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
