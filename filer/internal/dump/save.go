package dump

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/url"
	"sync"

	"weed/filer/internal/buckets"
	"weed/filer/internal/chunks"
	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/meta/format"
)

// Dumper saves the metadata of a store as lines of JSON, and loads such lines.
type Dumper struct {
	Chunks  *chunks.Store
	Files   *tree.Tree
	Buckets *buckets.Service

	loading sync.Mutex // one load at a time: each holds a set of all chunks
}

// SaveTree writes the entry of a file, or all entries below a directory: each directory before its entries, names in byte order.
func (d *Dumper) SaveTree(ctx context.Context, out io.Writer, path store.Path, e *tree.Entry) error {
	var line []byte
	emit := func(path store.Path, e *tree.Entry) error {
		line = append(AppendEntry(line[:0], path, e), '\n')
		_, err := out.Write(line)
		return err
	}
	if e.IsDir() {
		return d.Files.Walk(ctx, path, emit)
	}
	return emit(path, e)
}

// SaveBuckets writes all S3 buckets, or just the bucket named by only. Each bucket comes before its rows. The encryption keys are included.
func (d *Dumper) SaveBuckets(ctx context.Context, only string, out io.Writer) error {
	lines := json.NewEncoder(out)
	lines.SetEscapeHTML(false)
	names := map[store.Set]string{}
	for _, s := range buckets.Sets {
		names[s.Set] = s.Name
	}
	// The keys come first, because a loaded lock needs them. They come again if they have changed, because later rows may need a new key.
	var saved json.RawMessage
	saveKeys := func() error {
		keys, err := d.Buckets.Keys.Export(ctx)
		if err != nil || bytes.Equal(keys, saved) {
			return err
		}
		saved = keys
		return lines.Encode(&bucketLine{Keys: keys})
	}
	if err := saveKeys(); err != nil {
		return err
	}
	savedFormat, _, err := format.Read(ctx, d.Buckets.Store)
	if err != nil && !errors.Is(err, store.ErrDamaged) { // the intact rows of a damaged store are still worth saving
		return err
	}
	if savedFormat == format.First {
		savedFormat = 0
	}
	err = d.Buckets.VisitBuckets(ctx, only, buckets.Once, func(b *store.Record) error {
		return lines.Encode(&bucketLine{Bucket: b.Name, Value: b.Value, Format: savedFormat})
	}, func(at buckets.RowRef, row *store.Row) error {
		return lines.Encode(&bucketLine{Bucket: at.Bucket, Set: names[at.Set], Key: url.PathEscape(row.Key), ID: url.PathEscape(row.ID),
			Head: row.Head, Body: row.Body})
	})
	if err != nil {
		return err
	}
	return saveKeys()
}
