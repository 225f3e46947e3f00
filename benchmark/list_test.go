package benchmark

import (
	"path/filepath"
	"testing"

	"weed/internal/test/testfiles"
)

func TestListSkipsBlankLines(t *testing.T) {
	name := testfiles.Write(t, filepath.Join(t.TempDir(), "list"), []byte("  \n3,01637037d6 \n\t\r\n"))
	if items, err := readList(name); err != nil || len(items) != 1 {
		t.Errorf("%v, %v", items, err)
	}
}
