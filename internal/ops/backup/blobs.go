package backup

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"weed/filer/codec"
	"weed/internal/blob"
	"weed/internal/ops/backup/repo"
	"weed/storage/record"
)

const (
	cachedSegments = 8
	cachedIndexes  = 64
)

// blobs reads single chunks from the volumes of a point. It may be used concurrently.
type blobs struct {
	source *Source

	mu      sync.Mutex // held during reads of the target, so that several readers fetch a segment once
	indexes map[blob.VolumeID][]repo.Segment
	recent  []parsedSegment // the last one was used last
	widest  int             // the most data columns of a set so far. A stripe needs a segment of each
}

type parsedSegment struct {
	ref     repo.Ref
	needles map[blob.Key]savedBlob
}

type savedBlob struct {
	cookie  blob.Cookie
	gzipped bool
	data    []byte
}

// errLost says that the point refers to a chunk that the cluster had lost already.
var errLost = errors.New("a chunk is not in the backup")

// content yields the bytes of some chunks. It opens each chunk when the reader gets there.
func (b *blobs) content(ctx context.Context, chunks []codec.Chunk) io.Reader {
	readers := make([]io.Reader, len(chunks))
	for i := range chunks {
		readers[i] = &lazyChunk{open: func() (io.Reader, error) { return b.open(ctx, &chunks[i]) }, left: chunks[i].Size}
	}
	return io.MultiReader(readers...)
}

type lazyChunk struct {
	open func() (io.Reader, error)
	r    io.Reader
	left int64
}

func (l *lazyChunk) Read(p []byte) (n int, err error) {
	if l.left == 0 {
		return 0, io.EOF
	}
	if l.r == nil {
		if l.r, err = l.open(); err != nil {
			return 0, err
		}
	}
	n, err = l.r.Read(p[:min(int64(len(p)), l.left)])
	if l.left -= int64(n); err == io.EOF && l.left > 0 {
		err = fmt.Errorf("%w: it is too short", errLost)
	}
	return n, err
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

func (b *blobs) open(ctx context.Context, c *codec.Chunk) (r io.Reader, err error) {
	switch {
	case c.Data != "":
		return strings.NewReader(c.Data), nil
	case c.IsGap():
		return zeros{}, nil
	}
	if r, err = b.find(ctx, c.FID); err == nil {
		_, err = io.CopyN(io.Discard, r, c.Skip)
	}
	return r, err
}

// find returns the content of a blob. It ignores deletions: the names of a point refer only to chunks that were alive.
func (b *blobs) find(ctx context.Context, id blob.FileID) (io.Reader, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	volumes := b.source.Point.Volumes
	v, ok := b.source.Point.Find(uint32(id.Volume))
	if !ok {
		return nil, fmt.Errorf("%w: %s", errLost, id)
	}
	b.widest = max(b.widest, volumes[v].Column.Data)
	super, err := record.ParseSuperblock(volumes[v].Head)
	if err != nil {
		return nil, err
	}
	segments, err := b.index(ctx, &volumes[v])
	if err != nil {
		return nil, err
	}
	for i, s := range slices.Backward(segments) {
		if !s.MayHave(uint64(id.Key)) {
			continue
		}
		if i+1 < len(segments) && segments[i+1].Continues {
			return b.openLong(ctx, super.Version, id, segments[i:])
		}
		needles, err := b.parse(ctx, super.Version, s)
		if err != nil {
			return nil, err
		}
		if found, ok := needles[id.Key]; ok && found.cookie == id.Cookie {
			return inflated(bytes.NewReader(found.data), found.gzipped)
		}
	}
	return nil, fmt.Errorf("%w: %s", errLost, id)
}

func inflated(r io.Reader, gzipped bool) (io.Reader, error) {
	if gzipped {
		return gzip.NewReader(r)
	}
	return r, nil
}

func (b *blobs) index(ctx context.Context, v *repo.Volume) (segments []repo.Segment, err error) {
	segments, ok := b.indexes[blob.VolumeID(v.ID)]
	if ok {
		return segments, nil
	}
	if b.indexes == nil || len(b.indexes) >= cachedIndexes {
		b.indexes = map[blob.VolumeID][]repo.Segment{}
	}
	if segments, err = b.source.Repo.Segments(ctx, v.Log); err == nil {
		b.indexes[blob.VolumeID(v.ID)] = segments
	}
	return segments, err
}

func (b *blobs) parse(ctx context.Context, version record.Version, s repo.Segment) (map[blob.Key]savedBlob, error) {
	parsed := parsedSegment{s.Ref, map[blob.Key]savedBlob{}}
	if i := slices.IndexFunc(b.recent, func(p parsedSegment) bool { return p.ref == s.Ref }); i >= 0 {
		parsed = b.recent[i]
		b.recent = slices.Delete(b.recent, i, i+1)
	} else {
		content, err := b.source.Repo.ReadSegment(ctx, s)
		if err != nil {
			return nil, err
		}
		eachRecord(version, content, func(n *record.Needle) { parsed.needles[n.Key] = savedBlob{n.Cookie, n.Gzipped, n.Data} })
	}
	if b.recent = append(b.recent, parsed); len(b.recent) > max(cachedSegments, 2*b.widest) {
		b.recent = slices.Delete(b.recent, 0, 1)
	}
	return parsed.needles, nil
}

// openLong opens a record that fills the first segments. It reads the record twice, because its checksum and its flags follow its data.
func (b *blobs) openLong(ctx context.Context, version record.Version, id blob.FileID, segments []repo.Segment) (io.Reader, error) {
	if next := slices.IndexFunc(segments[1:], func(s repo.Segment) bool { return !s.Continues }); next >= 0 {
		segments = segments[:next+1]
	}
	var check *longRecord
	gzipped, pieces := false, b.source.Repo.NewReader(ctx, segments, 0)
	for offset := int64(0); check == nil || offset < check.length; {
		piece, err := pieces.Next()
		if err == io.EOF || err == nil && check == nil && (len(piece) < longRecordHead || record.ParseHeader(piece).Cookie != id.Cookie) {
			err = fmt.Errorf("%w: %s", errLost, id)
		}
		if err != nil {
			return nil, err
		}
		if check == nil {
			check = newLongRecord(version, piece, record.MaxVolumeSizeBytes)
		}
		if flags := check.dataTo - offset; version > 1 && flags >= 0 && flags < int64(len(piece)) {
			gzipped = piece[flags]&flagGzipped != 0
		}
		check.add(piece, offset)
		offset += int64(len(piece))
	}
	if !check.isSound() {
		return nil, fmt.Errorf("%w: %s is damaged", errLost, id)
	}
	r := b.source.Repo.NewReader(ctx, segments, 0)
	if _, err := io.CopyN(io.Discard, r, check.dataFrom); err != nil {
		return nil, err
	}
	return inflated(io.LimitReader(r, check.dataTo-check.dataFrom), gzipped)
}

// flagGzipped is in the byte that follows the data of a record: see storage/FORMAT.md.
const flagGzipped = 1
