package blobapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/upload"
	"weed/internal/text/plaintext"
	"weed/internal/wire"
	"weed/storage"
	"weed/volume/internal/httperr"
)

// Bounds of a manifest.
const (
	MaxManifestBytes  = 16 << 20
	MaxManifestChunks = wire.MaxChunks
)

// manifest describes a large file that is stored in pieces.
type manifest struct {
	Name   string    `json:"name"`
	Mime   string    `json:"mime"`
	Size   int64     `json:"size"`
	Chunks chunkList `json:"chunks"`
}

type manifestChunk struct {
	FID    string `json:"fid"`
	Offset int64  `json:"offset"`
	Size   int64  `json:"size"`

	id blob.FileID // FID, parsed
}

func (c *manifestChunk) end() int64 { return c.Offset + c.Size }

// chunkList is decoded one by one: a hostile list would take many times its own length in memory.
type chunkList []manifestChunk

// UnmarshalJSON implements json.Unmarshaler.
func (l *chunkList) UnmarshalJSON(text []byte) error {
	*l = nil
	if string(text) == "null" {
		return nil
	}
	d := json.NewDecoder(bytes.NewReader(text))
	if t, err := d.Token(); err != nil || t != json.Delim('[') {
		return errors.New("chunks are not a list")
	}
	for d.More() {
		var c manifestChunk
		if len(*l) == MaxManifestChunks {
			return fmt.Errorf("more than %d chunks", MaxManifestChunks)
		}
		if err := d.Decode(&c); err != nil {
			return err
		}
		*l = append(*l, c)
	}
	return nil
}

// parseManifest reads a manifest, puts its chunks in order and checks that they cover the size without a gap
// or an overlap. Errors are of the kind ErrManifest.
func parseManifest(text []byte) (*manifest, error) {
	if len(text) > MaxManifestBytes {
		return nil, fmt.Errorf("%w: %d bytes, at most %d", httperr.ErrManifest, len(text), MaxManifestBytes)
	}
	var m *manifest
	if err := json.Unmarshal(plaintext.Decode(text), &m); err != nil {
		return nil, fmt.Errorf("%w: %w", httperr.ErrManifest, err)
	}
	if m == nil {
		return nil, fmt.Errorf("%w: null", httperr.ErrManifest)
	}
	slices.SortStableFunc(m.Chunks, func(a, b manifestChunk) int {
		// An empty chunk sorts before the chunk that begins at the same offset.
		return cmp.Or(cmp.Compare(a.Offset, b.Offset), cmp.Compare(a.Size, b.Size))
	})
	end := int64(0)
	for i := range m.Chunks {
		c := &m.Chunks[i]
		var err error
		if c.id, err = blob.ParseFileID(c.FID); err != nil {
			return nil, fmt.Errorf("%w: %w", httperr.ErrManifest, err)
		}
		if c.Offset != end || c.Size < 0 || c.Size > math.MaxInt64-end {
			return nil, fmt.Errorf("%w: chunk %s of %d bytes at %d does not follow on byte %d", httperr.ErrManifest, c.id, c.Size, c.Offset, end)
		}
		end = c.end()
	}
	if end != m.Size {
		return nil, fmt.Errorf("%w: its chunks have %d bytes, its size says %d", httperr.ErrManifest, end, m.Size)
	}
	return m, nil
}

// manifestOf reads the manifest that a needle in memory holds, compressed or not.
func manifestOf(n *storage.Needle) (*manifest, error) {
	text := n.Data
	if n.Gzipped {
		var err error
		if text, err = upload.Gunzip(nil, text, MaxManifestBytes); err != nil {
			return nil, fmt.Errorf("%w: %w", httperr.ErrManifest, err)
		}
	}
	return parseManifest(text)
}

// readManifest reads the manifest that an open blob holds. A malformed manifest is storage.ErrCorrupt.
func readManifest(b *storage.Blob) (*manifest, error) {
	if b.DataSize() > MaxManifestBytes {
		return nil, fmt.Errorf("%w: a chunk manifest of %d bytes", storage.ErrCorrupt, b.DataSize())
	}
	n := b.Needle
	n.Data = make([]byte, b.DataSize())
	if _, err := b.ReadAt(n.Data, 0); err != nil {
		return nil, err
	}
	m, err := manifestOf(&n)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", storage.ErrCorrupt, err)
	}
	return m, nil
}

// getManifest answers a GET of a manifest with the file that it describes.
func (s *Handler) getManifest(ctx *fasthttp.RequestCtx, p *blob.Path, c *content, r *reader) {
	var m *manifest
	var err error
	if c.blob != nil {
		m, err = readManifest(c.blob)
	} else if m, err = manifestOf(c.needle); err != nil {
		err = fmt.Errorf("%w: %w", storage.ErrCorrupt, err)
	}
	if err != nil {
		s.fail(ctx, err)
		return
	}
	n := *c.needle
	n.Data, n.Gzipped = nil, false
	if name := cleanName(m.Name); len(name) > 0 {
		n.Name = name
	}
	// The stored type describes the manifest itself, and sniffing would need the first chunk.
	n.Mime = []byte(cmp.Or(m.Mime, upload.TypeByName(cmp.Or(p.Name, string(n.Name))), upload.TypeByName(p.Ext), defaultMime))
	s.send(ctx, p, &content{
		needle: &n,
		size:   m.Size,
		open: func(start, length int64) (io.ReadCloser, error) {
			r, err := s.chunks.openChunks(m.Chunks, start, length)
			if isNotFound(err) && !n.TTL.IsZero() {
				err = storage.ErrNotFound // the chunks are older than the manifest, so they expire first
			}
			return r, err
		},
	}, r)
}
