package offline

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"

	"weed/internal/blob"
	"weed/storage"
	"weed/storage/record"
)

// Receive creates the files of a volume from its whole log, durably. It verifies every record, unless the log is known to be damaged. Such a log
// gets no index: a server looks for its good records when it opens the volume.
func Receive(f storage.Files, log io.Reader, length int64, damaged bool) error {
	if damaged {
		return receiveAsIs(f, log, length)
	}
	in := bufio.NewReaderSize(log, 1<<17) // the longest superblock fits
	peeking := RemoteLog{Read: func(p []byte, _ int64) error {
		head, err := in.Peek(len(p))
		copy(p, head)
		return err
	}}
	head, err := peeking.head()
	if err != nil {
		return fmt.Errorf("%w log: %w", blob.ErrMalformed, err)
	}
	_, _ = in.Discard(len(head)) // it is in the buffer
	v, err := f.CreateBackup(head, storage.Config{Sync: storage.SyncNever})
	if err != nil {
		return err
	}
	inOrder := RemoteLog{Length: length, Read: func(p []byte, _ int64) error {
		_, err := io.ReadFull(in, p)
		return err
	}}
	return errors.Join(new(Mirrored).follow(v, &inOrder, func(int64) {}), v.Close())
}

func receiveAsIs(f storage.Files, log io.Reader, length int64) error {
	dat, err := f.FS.OpenFile(f.Base()+".dat", os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o640)
	if err != nil {
		return err
	}
	_, err = io.CopyN(io.NewOffsetWriter(dat, 0), log, length)
	return record.DiskError(errors.Join(err, dat.Sync(), dat.Close()))
}
