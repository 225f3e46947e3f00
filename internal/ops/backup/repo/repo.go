// Package repo is the format of a backup: points in time, and the files that they share. FORMAT.md describes it. The package knows no server.
//
// Invariants:
//   - No file is written twice, and a file is durable before another one refers to it.
//   - A run is known by a draft before it writes data, or relies on the data of others. So thinning needs no lock: see Run and Thin.
package repo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/klauspost/compress/zstd"

	"weed/internal/ops/backup/target"
)

var (
	// ErrDamaged says that a file is missing, or is not what was written.
	ErrDamaged = errors.New("the backup is damaged")
	// ErrNotMarked says that later runs will not know of a damaged file.
	ErrNotMarked = errors.New("the target does not take a note of that")
	// ErrKey says that the key does not fit the backup.
	ErrKey = errors.New("wrong key")
)

// Repo is the backup in one target.
type Repo struct {
	Target target.Target
	Key    *Key // nil for a backup without encryption
}

// get returns the content of a file. Errors: fs.ErrNotExist, ErrDamaged, ErrKey.
func (r *Repo) get(ctx context.Context, name string) ([]byte, error) {
	file, err := r.Target.Get(ctx, name)
	switch {
	case err == nil:
		return r.Key.open(name, file)
	case errors.Is(err, target.ErrTooLarge):
		return nil, damaged(name, "is too large")
	}
	return nil, fmt.Errorf("read %s: %w", name, err)
}

// Read returns the content of a file of data. Errors: ErrDamaged, ErrKey.
func (r *Repo) Read(ctx context.Context, ref Ref) ([]byte, error) {
	if !runName.MatchString(ref.Run) { // it becomes a path
		return nil, damaged("a point", "refers to a malformed name")
	}
	content, err := r.get(ctx, ref.name())
	if errors.Is(err, fs.ErrNotExist) {
		err = damaged(ref.name(), "is missing")
	} else if errors.Is(err, ErrKey) { // the key has opened the point
		err = damaged(ref.name(), "has a damaged header")
	}
	return content, err
}

func damaged(name, why string) error { return fmt.Errorf("%w: %s %s", ErrDamaged, name, why) }

// These can't fail with such options.
var (
	packer, _   = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false))
	unpacker, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(2*target.MaxFileBytes))
)

func unpack(name string, packed []byte) ([]byte, error) {
	content, err := unpacker.DecodeAll(packed, nil)
	if err != nil {
		return nil, damaged(name, "can't be decompressed")
	}
	return content, nil
}

func packJSON[T Point | []Segment](value *T) []byte {
	text, _ := json.Marshal(value) // these types can be encoded
	return packer.EncodeAll(text, nil)
}

func unpackJSON[T Point | []Segment](name string, packed []byte, into *T) error {
	text, err := unpack(name, packed)
	if err == nil && json.Unmarshal(text, into) != nil {
		err = damaged(name, "is malformed")
	}
	return err
}
