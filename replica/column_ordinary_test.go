package replica

import (
	"bytes"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/storage"
	"weed/storage/offline"
)

func TestRecordsOfAColumnMakeAnOrdinaryVolume(t *testing.T) {
	const headBytes = storage.SuperblockSize + erasure.ColumnBytes
	column, _ := columnSetOn(t, vfs.NewMem()).CreateColumn(1, "", testColumn)
	column.PutFragment(fragmentOf(1, 99))
	log, p := make([]byte, column.SizeBytes()), blob.Placement{Servers: 1}
	column.ReadFile(0, log)
	log = append(storage.OrdinaryHead(log[:headBytes], p), log[headBytes:]...)
	v, err := columnSetOn(t, vfs.NewMem()).Import(1, "", 0, func(f storage.Files) error {
		return offline.Receive(f, bytes.NewReader(log), int64(len(log)), false)
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := v.OpenFragment(1); err != nil || v.ColumnState() != nil || v.Placement() != p || v.Revision() != 1 {
		t.Errorf("column %v, placement %s, revision %d: %v", v.ColumnState(), v.Placement(), v.Revision(), err)
	}
}
