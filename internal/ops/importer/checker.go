package importer

import (
	"errors"
	"hash"
	"io"

	"weed/s3/checksum"
)

// A checker reads a content, and compares it with the checksum that its client has given. It holds the last bytes back if they differ.
// The cluster then sees a content that ends early, and writes no row. The cluster itself compares the ETag, because it computes the MD5 anyway.
type checker struct {
	r    io.Reader
	left []int64 // the bytes of the parts that are still to come, or of the whole content

	algorithm checksum.Algorithm
	want      string
	composite bool
	hash      hash.Hash // nil without a checksum that can be computed
	sums      []checksum.Part
}

func newChecker(r io.Reader, v *version) *checker {
	c := &checker{r: r, left: []int64{v.Size}}
	if len(v.Checksums) == 0 || v.Checksums[0].Composite && len(v.Layout) == 0 {
		return c
	}
	sum := v.Checksums[0]
	c.algorithm, _ = checksum.ByName(sum.Algorithm) // describe has taken the name from there
	if c.want, c.composite, c.hash = sum.Value, sum.Composite, c.algorithm.New(); c.composite {
		c.left = c.left[:0]
		for i := range v.Layout {
			c.left = append(c.left, v.Layout[i].Size)
		}
	}
	return c
}

// verifies reports whether a content that was read to its end has been compared with a checksum.
func (c *checker) verifies() bool { return c.hash != nil }

func (c *checker) Read(p []byte) (n int, err error) {
	if len(c.left) == 0 {
		return 0, io.EOF
	}
	if c.left[0] > 0 {
		n, err = c.r.Read(p[:min(int64(len(p)), c.left[0])])
	}
	if c.left[0] -= int64(n); c.hash != nil {
		_, _ = c.hash.Write(p[:n]) // it never fails
	}
	for len(c.left) > 0 && c.left[0] == 0 {
		if c.left = c.left[1:]; c.hash != nil {
			c.sums = append(c.sums, checksum.Part{Sum: c.hash.Sum(nil)})
			c.hash.Reset()
		}
	}
	switch {
	case len(c.left) > 0 && err == io.EOF:
		return n, sourceError{io.ErrUnexpectedEOF}
	case len(c.left) > 0:
		return n, err
	case c.hash != nil && c.sum() != c.want:
		return 0, sourceError{errors.New("its content does not match its checksum " + c.algorithm.Name())}
	}
	return n, nil
}

func (c *checker) sum() string {
	if c.composite {
		return c.algorithm.Combine(checksum.Composite, c.sums)
	}
	return checksum.Encode(c.sums[0].Sum)
}
