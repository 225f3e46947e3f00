package group

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"weed/filer/store"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/test/thin"
)

// TestEveryDamagedPageCountsAsDamage: a member starts over only for store.ErrDamaged. With any other error it would not start at all.
func TestEveryDamagedPageCountsAsDamage(t *testing.T) {
	t.Parallel()
	dir, pageBytes := t.TempDir(), os.Getpagesize()
	fillAlone(t, dir, func(s store.Store) { putFiles(t, s, 0, 3) })
	image, err := os.ReadFile(filepath.Join(dir, boltkv.FileName))
	if err != nil {
		t.Fatal(err)
	}
	try := func(what string, at int, damaged []byte) {
		m := &machine{dir: t.TempDir(), log: slog.New(slog.DiscardHandler), life: context.Background(), group: noGroup}
		if err := os.WriteFile(filepath.Join(m.dir, boltkv.FileName), damaged, 0o600); err != nil {
			t.Fatal(err)
		}
		err := m.open()
		if err == nil {
			err = m.files.Load().Check(t.Context())
			_ = m.close()
		}
		if err != nil && !errors.Is(err, store.ErrDamaged) {
			t.Errorf("%s at byte %d of page %d: %v", what, at%pageBytes, at/pageBytes, err)
		}
	}
	for page := 0; page < len(image); page += pageBytes * thin.Stride {
		if image[page+8] == 0 { // it was never used
			continue
		}
		for _, at := range []int{0, 8, 10, 12, 20} {
			damaged := append([]byte(nil), image...)
			damaged[page+at] ^= 0x10
			try("a flip", page+at, damaged)
		}
		try("zeros", page, append(append(image[:page:page], make([]byte, pageBytes)...), image[page+pageBytes:]...))
	}
	const metaBytes = 80 // of bbolt's header, which the first two pages have
	for at := 0; at < metaBytes; at += thin.Stride {
		damaged := append([]byte(nil), image...)
		damaged[at] ^= 0x10
		damaged[pageBytes+at] ^= 0x10
		try("a flip in both header pages", at, damaged)
	}
	try("zeros", 0, append(make([]byte, 2*pageBytes), image[2*pageBytes:]...))
	try("the end", pageBytes, image[:pageBytes])
	try("the end", 4*pageBytes, image[:4*pageBytes])
}
