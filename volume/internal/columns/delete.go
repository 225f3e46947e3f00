package columns

import (
	"fmt"

	"golang.org/x/sync/errgroup"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/volume/internal/core"
)

// readsAtOnce is enough for a disk to sort its seeks. More would make the reads of clients wait.
const readsAtOnce = 16

// Delete serves wire.PathColumnDelete.
func (w *Worker) Delete(name Name, texts []string) (map[string]int64, error) {
	v, err := w.find(name)
	if err != nil {
		return nil, err
	}
	fids := make([]blob.FileID, len(texts))
	for i, text := range texts {
		if fids[i], err = blob.ParseFileID(text); err != nil || fids[i].Volume != name.ID || i >= wire.MostColumnDeletes {
			return nil, fmt.Errorf("%w fids: give up to %d file ids of volume %d", core.ErrParameter, wire.MostColumnDeletes, name.ID)
		}
	}
	// The writer compares each cookie. It then finds the records in memory, so puts don't wait for these seeks.
	var reads errgroup.Group
	reads.SetLimit(readsAtOnce)
	for _, fid := range fids {
		reads.Go(func() error {
			_, _, err := v.CookieOf(fid.Key)
			return err
		})
	}
	_ = reads.Wait() // the writer decides what an error means
	deleted, err := v.DeleteFragments(fids)
	sizes := make(map[string]int64, len(deleted))
	for i, fid := range fids {
		if size, ok := deleted[fid]; ok {
			sizes[texts[i]] = size
		}
	}
	return sizes, err
}
