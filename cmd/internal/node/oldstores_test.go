package node

import (
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/test/testfiles"
)

func TestNoStoreBeginsInMinIOsDirectory(t *testing.T) {
	dir := t.TempDir()
	testfiles.Write(t, filepath.Join(dir, ".minio.sys/format.json"), []byte("{}"))
	for _, bucket := range []string{"master", "filer", "logs.dat"} {
		testfiles.Write(t, filepath.Join(dir, bucket, "raft.db/xl.meta"), nil)
	}
	if err := checkNoMinIO(dir); err == nil || !strings.Contains(err.Error(), "weed import") {
		t.Errorf("without a store: %v", err)
	}
	testfiles.Write(t, filepath.Join(dir, "1.dat"), nil)
	if err := checkNoMinIO(dir); err != nil {
		t.Errorf("with a store: %v", err)
	}
}

func TestNoStoreBeginsInABucketOfMinIO(t *testing.T) {
	dir := t.TempDir()
	testfiles.Write(t, filepath.Join(dir, ".minio.sys/buckets/photos/.metadata.bin/xl.meta"), nil)
	for below, refused := range map[string]bool{"photos": true, "photos/2026": true, "weed": false} {
		if err := checkNoMinIO(filepath.Join(dir, below)); (err != nil) != refused {
			t.Errorf("%s: %v", below, err)
		}
	}
}

func TestSeaweedFSsMetadataIsNotPassedOver(t *testing.T) {
	dir := t.TempDir()
	warns := func() bool {
		var log strings.Builder
		warnOfSeaweedFS(filepath.Join(dir, "filer"), slog.New(slog.NewTextHandler(&log, nil)))
		return strings.Contains(log.String(), "filerldb2")
	}
	testfiles.Write(t, filepath.Join(dir, "filerldb2/00/CURRENT"), nil)
	if !warns() {
		t.Error("no warning at the first start")
	}
	testfiles.Write(t, filepath.Join(dir, "filer/filer.db"), nil)
	if warns() {
		t.Error("a warning at a later start")
	}
}
