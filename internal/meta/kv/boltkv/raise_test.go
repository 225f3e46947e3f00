package boltkv

import (
	"errors"
	"testing"

	"go.etcd.io/bbolt"

	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/raw"
)

func TestFormatSettingLocksOlderReleasesOut(t *testing.T) {
	dir, cfg := t.TempDir(), config{disk: vfs.NewMem()}
	s := small(t, dir, cfg)
	if _, err := s.SetSetting(t.Context(), "other", 0, []byte("2")); err != nil || formatOf(t, s) != format || s.Raised() {
		t.Fatalf("another setting: %v, format %d", err, formatOf(t, s))
	}
	if _, err := s.SetSetting(t.Context(), kv.FormatKey, 0, []byte("2")); err != nil || formatOf(t, s) != raisedFormat || !s.Raised() {
		t.Fatalf("while the setting is only in the log: %v, format %d", err, formatOf(t, s))
	}
	// A member of an older release has applied the commit.
	if err := s.db.Update(func(tx *bbolt.Tx) error { return tx.Bucket([]byte(metaName)).Put(formatKey, key64(format)) }); err != nil {
		t.Fatal(err)
	}
	mustClose(t, s)
	if s = small(t, dir, cfg); formatOf(t, s) != raisedFormat || !s.Raised() {
		t.Errorf("the next start leaves format %d", formatOf(t, s))
	}
	mustClose(t, s)
	if err := Downgrade(t.Context(), dir, func(kv.Write) (bool, error) { return false, nil }); !errors.Is(err, errRaised) {
		t.Errorf("a downgrade: %v", err)
	}
}

func TestResetFormatAdmitsOlderReleasesOnlyToAnEmptyStore(t *testing.T) {
	for _, used := range []bool{false, true} {
		dir, cfg := t.TempDir(), config{disk: vfs.NewMem()}
		s := small(t, dir, cfg)
		_, err := s.SetSetting(t.Context(), kv.FormatKey, 0, []byte("2"))
		if err == nil && used {
			_, err = s.SetSetting(t.Context(), "sites", 0, []byte("{}"))
		}
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.Raw(t.Context(), raw.Request{Op: raw.ResetFormat}); (err != nil) != used {
			t.Errorf("used %v: %v", used, err)
		}
		mustClose(t, s)
		if s = small(t, dir, cfg); s.Raised() != used || (formatOf(t, s) == raisedFormat) != used {
			t.Errorf("used %v: the file has format %d", used, formatOf(t, s))
		}
		mustClose(t, s)
	}
}

func TestFormatOfStripesLocksMoreReleasesOut(t *testing.T) {
	dir, cfg := t.TempDir(), config{disk: vfs.NewMem()}
	s := small(t, dir, cfg)
	version, err := s.SetSetting(t.Context(), kv.FormatKey, 0, []byte("2"))
	if err != nil || s.AllowsStripes() {
		t.Fatalf("format 2: %v, or it allows stripes", err)
	}
	if _, err := s.SetSetting(t.Context(), kv.FormatKey, version, []byte("4")); err != nil || formatOf(t, s) != stripesFormat {
		t.Fatalf("while the setting is only in the log: %v, format %d", err, formatOf(t, s))
	}
	if err := s.db.setFormat(raisedFormat); err != nil { // a member of 0.6.0 has applied the commit
		t.Fatal(err)
	}
	mustClose(t, s)
	if s = small(t, dir, cfg); formatOf(t, s) != stripesFormat || !s.AllowsStripes() || !s.Raised() {
		t.Errorf("the next start leaves format %d", formatOf(t, s))
	}
	mustClose(t, s)
}
