package repo

import (
	"context"
	"io"
	"slices"

	"weed/internal/erasure"
)

// Column says that a Volume has the fragments of a data column. Its log is not the log of any server: the runs have written its records.
type Column struct {
	Set   uint64 `json:"set,string"` // 0 for an ordinary volume
	First uint32 `json:"first"`
	erasure.Scheme
	Bytes int64 `json:"bytes"` // of the records that its segments list
}

// A Fragment is a record in a segment of a column. A segment may also have records of stripes that were deleted since, and does not list those.
type Fragment struct {
	Key    uint64  `json:"key,string"`
	Cookie *uint32 `json:"cookie,omitempty"` // release 0.7.0 saves none
	Offset uint32  `json:"at"`
	Bytes  uint32  `json:"bytes"`
}

// IsColumn reports whether the volume belongs to a set.
func (v *Volume) IsColumn() bool { return v.Column.Set != 0 }

// FragmentBytes returns the bytes of the records that a segment lists.
func (s *Segment) FragmentBytes() (n int64) {
	for _, f := range s.Fragments {
		n += int64(f.Bytes)
	}
	return n
}

// format returns the lowest format that can hold the point.
func (p *Point) format() byte {
	if p.Loss != "" {
		return lossFormat
	}
	if slices.ContainsFunc(p.Volumes, func(v Volume) bool { return v.IsColumn() }) {
		return columnsFormat
	}
	return firstFormat
}

// ReadLog returns the log of a volume after its superblock. atOnce is as for NewReader. seen gets each whole segment, from any goroutine.
func (r *Repo) ReadLog(ctx context.Context, v *Volume, atOnce int, seen func(Segment, []byte)) (io.Reader, error) {
	segments, err := r.Segments(ctx, v.Log)
	return newReader(segments, atOnce, func(s Segment) ([]byte, error) {
		content, err := r.ReadSegment(ctx, s)
		if err != nil {
			return nil, err
		}
		if seen(s, content); v.IsColumn() {
			return s.listedIn(content)
		}
		return content, nil
	}), err
}

// listedIn returns the records that a segment lists, in the memory of its content.
func (s *Segment) listedIn(content []byte) ([]byte, error) {
	listed, end := content[:0], int64(0)
	for _, f := range s.Fragments {
		from := int64(f.Offset)
		if from < end || from+int64(f.Bytes) > s.Bytes {
			return nil, damaged(s.name(), "lacks a record that its index lists")
		}
		end = from + int64(f.Bytes)
		listed = append(listed, content[from:end]...)
	}
	return listed, nil
}
