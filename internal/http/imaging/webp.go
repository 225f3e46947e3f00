package imaging

import (
	"bufio"
	"image"
	"image/color"
	"io"

	"golang.org/x/image/webp"
)

const webpHeader = 12 // "RIFF", the length of the rest, "WEBP"

// inspectWebP reads the header of a WebP picture. fileBytes is its length as the header tells it; the decoder reads no
// further, and keeps compressed data in memory.
func inspectWebP(r *bufio.Reader, fileBytes int64) (Info, error) {
	c, err := webp.DecodeConfig(r)
	if err != nil {
		return Info{}, err
	}
	info := Info{Format: WebP, Width: c.Width, Height: c.Height, alpha: c.ColorModel != color.YCbCrModel}
	blocks := roundUp(int64(c.Width), 16) * roundUp(int64(c.Height), 16)
	info.decodedBytes = fileBytes + 2*blocks
	if info.alpha {
		// The lossless coder, which transparency goes through, too: pixels, a second time while they are transformed, and
		// up to 65,536 groups of five code tables of 540 bytes, one for 4 by 4 pixels at most.
		info.decodedBytes += 9*blocks + min(1<<16, blocks/16)*5*540
	}
	return info, nil
}

// decodeWebP decodes a picture. Lossy ones have brightness from 16 to 235 and colours from 16 to 240, as films do; the
// decoder hands them on as if they had the whole range, in which white is grey.
func decodeWebP(r io.Reader) (image.Image, error) {
	src, err := webp.Decode(r)
	switch m := src.(type) {
	case *image.YCbCr:
		widen(m)
	case *image.NYCbCrA:
		widen(&m.YCbCr)
	}
	return src, err
}

func widen(m *image.YCbCr) {
	var luma, chroma [256]byte
	for v := range 256 {
		luma[v] = byte(min(max((v-16)*255+219/2, 0)/219, 255))
		chroma[v] = byte(min(max((v-128)*255+128*224+224/2, 0)/224, 255))
	}
	for i, v := range m.Y {
		m.Y[i] = luma[v]
	}
	for i, v := range m.Cb {
		m.Cb[i] = chroma[v]
	}
	for i, v := range m.Cr {
		m.Cr[i] = chroma[v]
	}
}
