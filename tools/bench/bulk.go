package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"weed/filer"
	"weed/filer/codec"
	filerstore "weed/filer/store"
	"weed/filer/store/bolt"
	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage"
)

// This file fills the directories of stopped servers, which is many times faster than requests are.

// The volumes and keys of loaded blobs begin above those that a new store has assigned.
const firstLoadedVolume, firstLoadedKey, blobsPerVolume = 101, 1 << 20, 10_000_000

// loadedBlob returns the file id of blob i.
func loadedBlob(i int) blob.FileID {
	return blob.FileID{Volume: blob.VolumeID(firstLoadedVolume + i/blobsPerVolume), Key: blob.Key(firstLoadedKey + i), Cookie: 0x5ca1ab1e}
}

// loadBlobs writes count copies of a blob into new volumes.
func loadBlobs(ctx context.Context, dir string, count int, model storage.Needle) (err error) {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	for from := 0; from < count && err == nil; from += blobsPerVolume {
		err = loadVolume(ctx, dir, from, min(from+blobsPerVolume, count), model)
	}
	return err
}

// loadVolume writes the blobs from <= i < to. It works in a directory of its own, because a store would read the indexes of all volumes.
func loadVolume(ctx context.Context, dir string, from, to int, model storage.Needle) error {
	own := filepath.Join(dir, "loading")
	s, err := storage.OpenStore(vfs.OS, []storage.Directory{{Path: own, MaxVolumes: 1}}, storage.Config{})
	if err != nil {
		return err
	}
	v, err := s.Create(loadedBlob(from).Volume, "", blob.Placement{}, blob.TTL{})
	changes, needles := make([]storage.Change, storage.MaxBatch), make([]storage.Needle, storage.MaxBatch)
	var batch []*storage.Change
	for i := from; i < to && err == nil; i++ {
		c, n, fid := &changes[len(batch)], &needles[len(batch)], loadedBlob(i)
		c.Clear()
		*n = model
		n.Key, n.Cookie = fid.Key, fid.Cookie
		if err = v.PreparePut(c, n); err != nil {
			break
		}
		if batch = append(batch, c); len(batch) == storage.MaxBatch || i == to-1 {
			err = errors.Join(v.Log().Append(batch, nil), ctx.Err())
			v.Log().Publish(v.Log().End())
			batch = batch[:0]
		}
	}
	if err = errors.Join(err, s.Close()); err != nil {
		return err
	}
	files, _ := filepath.Glob(filepath.Join(own, fmt.Sprint(loadedBlob(from).Volume, ".*"))) // the pattern is valid
	for _, file := range files {
		err = errors.Join(err, os.Rename(file, filepath.Join(dir, filepath.Base(file))))
	}
	return errors.Join(err, os.RemoveAll(own))
}

// scatter is a prime that divides no size of a store. So i * scatter % count meets each blob once, in an order that jumps all over the volumes.
const scatter = 2_654_435_761

// loadObjects copies the object "model", which has this content in one chunk, to the keys manyKey(0) up to manyKey(count-1). Each copy gets a
// chunk of its own. The rows are written in the order of their keys.
func loadObjects(ctx context.Context, dir string, count int, content []byte) (err error) {
	s, err := bolt.OpenPlain(filepath.Join(dir, "filer"), filer.StoreOptions())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	buckets, err1 := s.Buckets()
	namespace, _, err2 := s.Setting(ctx, "namespace")
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	model, err := buckets.Row(ctx, s3Bucket, filerstore.Objects, filerstore.Name{Key: "model"})
	if err != nil {
		return err
	}
	front, chunk, err := cutChunk(model.Head)
	if err != nil {
		return err
	}
	needle := storage.Needle{Data: content, LastModified: chunk.Mtime / 1e9, Pairs: fmt.Appendf(nil, `{"Filer":"%s-s3"}`, namespace)}
	if err := loadBlobs(ctx, dir, count, needle); err != nil {
		return err
	}
	const step = 20_000
	var change filerstore.Change
	for prefix := range manyPrefixes {
		for i := prefix; i < count; i += manyPrefixes {
			chunk.FID = loadedBlob(int(uint64(i) * scatter % uint64(count)))
			head := codec.AppendChunks(slices.Grow(slices.Clip(front), 64), []codec.Chunk{chunk})
			change.Edits = append(change.Edits, filerstore.Edit{Set: filerstore.Objects, Name: filerstore.Name{Key: manyKey(i)}, Head: head})
			if len(change.Edits) < step && i+manyPrefixes < count {
				continue
			}
			if _, err := buckets.Change(ctx, s3Bucket, change); err != nil {
				return err
			}
			change.Edits = change.Edits[:0]
		}
	}
	return nil
}

// cutChunk splits the head of an object into its only chunk, which is at its end, and the bytes before the list of chunks.
func cutChunk(head []byte) (front []byte, _ codec.Chunk, _ error) {
	fids, err := filer.FIDs(head)
	for at := len(head) - 1; at > 0 && err == nil; at-- {
		d := codec.NewDecoder(head[at:])
		if chunks := d.Chunks(); d.Done() && len(chunks) == 1 && slices.Equal(codec.FIDs(chunks), fids) {
			return bytes.Clone(head[:at]), chunks[0], nil
		}
	}
	return nil, codec.Chunk{}, errors.Join(errors.New("the model does not end with one chunk"), err)
}
