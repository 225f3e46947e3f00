package codec

import (
	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
)

// Fragment is the place of a chunk in its stripe. The zero value belongs to an ordinary chunk.
type Fragment struct {
	StripeBytes  uint32 // the data of the whole stripe
	Data, Parity uint8
	Position     uint8
}

// IsFragment reports whether the chunk belongs to a stripe.
func (c *Chunk) IsFragment() bool { return c.Fragment.Data != 0 }

// IsParity reports whether the chunk is parity. Such a chunk has a blob, and the size 0, because it adds nothing to the content.
func (c *Chunk) IsParity() bool { return c.IsFragment() && c.Fragment.Position >= c.Fragment.Data }

// Stripe returns the layout of a fragment's stripe.
func (c *Chunk) Stripe() stripe.Layout {
	f := c.Fragment
	return stripe.Layout{Scheme: erasure.Scheme{Data: int(f.Data), Parity: int(f.Parity)}, First: c.FID.Volume - blob.VolumeID(f.Position), Bytes: int(f.StripeBytes)}
}

// AppendStripe appends the k+m chunks of a stripe.
func AppendStripe(chunks []Chunk, l stripe.Layout, key blob.Key, cookie blob.Cookie) []Chunk {
	for i := range l.Shards() {
		c := Chunk{FID: blob.FileID{Volume: l.Volume(i), Key: key, Cookie: cookie},
			Fragment: Fragment{StripeBytes: uint32(l.Bytes), Data: uint8(l.Data), Parity: uint8(l.Parity), Position: uint8(i)}}
		if i < l.Data {
			c.Size = int64(l.FragmentBytes(i))
		}
		chunks = append(chunks, c)
	}
	return chunks
}
