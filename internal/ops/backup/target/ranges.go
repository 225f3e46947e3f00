package target

import (
	"context"
	"io"
	"os"

	"github.com/minio/minio-go/v7"
)

// Ranges is a Target that can read a part of a file.
type Ranges interface {
	// GetRange returns exactly so many bytes from an offset on, or nil and an error.
	GetRange(ctx context.Context, name string, offset, bytes int64) ([]byte, error)
}

// GetRange implements Ranges.
func (d Dir) GetRange(_ context.Context, name string, offset, bytes int64) ([]byte, error) {
	f, err := os.Open(d.path(name))
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	return readAll(io.NewSectionReader(f, offset, bytes), bytes)
}

// GetRange implements Ranges.
func (b *Bucket) GetRange(ctx context.Context, name string, offset, bytes int64) ([]byte, error) {
	version, err := b.versionOf(ctx, name)
	if err != nil {
		return nil, err
	}
	opts := minio.GetObjectOptions{VersionID: version}
	if err := opts.SetRange(offset, offset+bytes-1); err != nil {
		return nil, err
	}
	body, info, _, err := minio.Core{Client: b.client}.GetObject(ctx, b.Name, b.Prefix+name, opts)
	if err != nil {
		return nil, b.explain(err)
	}
	defer func() { _ = body.Close() }() // it was only read
	if info.Size > bytes {
		return nil, ErrTooLarge // the server ignores ranges
	}
	return readAll(body, bytes)
}
