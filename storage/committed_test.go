package storage

import (
	"testing"

	"weed/internal/disk/vfs"
)

// Only the last batch of a log may be a write that has failed, and only if no process has published it.
func TestCommittedFrom(t *testing.T) {
	disk := vfs.NewMem()
	s, v := createTestVolume(t, disk, Config{})
	mustPut(t, v, 1, payload(1, 100))
	second, idx, crc := v.SizeBytes(), 16, 8
	mustPut(t, v, 2, payload(2, 100))
	third := v.SizeBytes()
	mustPut(t, v, 3, payload(3, 100))
	closeStore(t, s)
	want := func(what string, last bool) {
		t.Helper()
		s, v := openTestVolume(t, disk, Config{})
		defer closeStore(t, s)
		if !v.CommittedFrom(second) || v.CommittedFrom(third) != last || v.CommittedFrom(v.SizeBytes()) {
			t.Errorf("%s: from the second record %v, from the last %v, from the end %v", what, v.CommittedFrom(second), v.CommittedFrom(third),
				v.CommittedFrom(v.SizeBytes()))
		}
	}
	want("all were published", true)

	for name, row := range map[string]int{".idx": idx, ".crc": crc} {
		writeTestFile(t, disk, testBase+name, readTestFile(t, disk, testBase+name)[:2*row])
	}
	want("a crash before the last record was published", false)
	want("a clean restart after that crash", false)
}
