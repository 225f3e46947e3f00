package chunks

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"testing"

	"weed/internal/http/upload"
)

func TestETagOfACompressedChunk(t *testing.T) {
	content := bytes.Repeat([]byte("a line\n"), 100)
	stored, _ := upload.Gzip(nil, content)
	etag := fmt.Sprintf("%08x", crc32.Checksum(stored, crc32.MakeTable(crc32.Castagnoli)))
	if !hasETag(content, etag) || hasETag(bytes.ToUpper(content), etag) {
		t.Error("the ETag does not tell the contents apart")
	}
}
