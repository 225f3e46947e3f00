package storage

import (
	"errors"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

func writeEmptyVolume(f Files) error {
	v, err := f.create(Superblock{Version: CurrentVersion}.AppendBinary(nil), meta{}, Config{})
	if err != nil {
		return err
	}
	return v.Close()
}

func TestImportDoesNotReplaceAVolumeThatWasCreatedMeanwhile(t *testing.T) {
	disk := vfs.NewMem()
	s := openTestStore(t, disk, Config{})
	defer s.Close()
	_, err := s.Import(7, "", SuperblockSize, func(f Files) error {
		v, err := s.Create(7, "", blob.Placement{}, blob.TTL{})
		must(t, err)
		commitBlobs(t, v, 1)
		return writeEmptyVolume(f)
	})
	if !errors.Is(err, ErrVolumeExists) {
		t.Errorf("the import: %v", err)
	}
	wantBlobsAfterRestart(t, disk, testDir, 1)
}
