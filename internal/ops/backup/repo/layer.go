package repo

import (
	"context"
	"slices"

	"weed/internal/meta/kv"
	"weed/internal/meta/kv/raw"
)

const (
	// layerSegmentBytes is the size of the rows of one segment. A merge holds two segments of each layer.
	layerSegmentBytes = 1 << 20
	// With more than maxLayers, a run drops some, and so writes their rows again as one layer.
	maxLayers = 12
)

// A Layer is rows in order of table and key, among them deleted ones. Each segment has whole rows, and is compressed.
type Layer struct {
	Chain
	Rows int64 `json:"rows"`
}

// Base returns the layers to which the next run compares the store.
func (n *Names) Base() []Layer {
	var stored int64
	for _, l := range n.Layers {
		stored += l.Rows
	}
	if stored > 3*n.Rows+1000 { // most rows are outdated
		return nil
	}
	keep := len(n.Layers)
	if keep > maxLayers {
		// A large layer is written again only when those above it have grown to half its size.
		for dropped := int64(0); keep > 0 && (keep > maxLayers/2 || n.Layers[keep-1].Bytes <= 2*dropped); keep-- {
			dropped += n.Layers[keep-1].Bytes
		}
	}
	return slices.Clone(n.Layers[:keep])
}

// ReadLayers returns the rows that some layers amount to.
func (r *Repo) ReadLayers(ctx context.Context, layers []Layer) (*Merge, error) {
	var sources []Blocks
	for _, l := range layers {
		segments, err := r.Segments(ctx, l.Chain)
		if err != nil {
			return nil, err
		}
		reader := r.NewReader(ctx, segments, 1)
		sources = append(sources, func() ([]byte, error) {
			packed, err := reader.Next()
			if err != nil {
				return nil, err
			}
			return unpack(l.Index.name(), packed)
		})
	}
	return NewMerge(sources), nil
}

// A LayerWriter writes one layer.
type LayerWriter struct {
	Run      *Run
	block    []byte
	segments []Segment
	rows     int64
}

// Add takes the next row.
func (w *LayerWriter) Add(ctx context.Context, row kv.Write) error {
	w.block, w.rows = raw.AppendRow(w.block, row), w.rows+1
	if len(w.block) < layerSegmentBytes {
		return nil
	}
	return w.cut(ctx)
}

func (w *LayerWriter) cut(ctx context.Context) error {
	if len(w.block) == 0 {
		return nil
	}
	s, err := w.Run.Put(ctx, packer.EncodeAll(w.block, nil))
	w.segments, w.block = append(w.segments, s), w.block[:0]
	return err
}

// Above returns other layers with the rows so far on top. More rows may follow.
func (w *LayerWriter) Above(ctx context.Context, below []Layer) ([]Layer, error) {
	if err := w.cut(ctx); err != nil || w.rows == 0 {
		return below, err
	}
	c, err := w.Run.Chain(ctx, w.segments)
	return append(slices.Clip(below), Layer{c, w.rows}), err
}
