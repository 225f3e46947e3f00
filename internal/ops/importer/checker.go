package importer

import (
	"errors"
	"hash"
	"io"
	"strconv"
	"strings"

	"weed/filer/objects"
	"weed/s3/checksum"
)

// errOtherType says that a content is intact, but that its checksum has the other type: of the whole content, or of the parts' checksums.
var errOtherType = errors.New("its checksum has another type than the source says")

// A checker reads a content, and compares it with its listed size and with the checksum that its client has given. It holds the last
// bytes back if they differ. The cluster then sees a content that ends early, and writes no row. The cluster itself compares the ETag,
// because it computes the MD5 anyway.
type checker struct {
	r    io.Reader
	left []int64 // the bytes of the parts that are still to come, or of the whole content

	algorithm   checksum.Algorithm
	want        objects.Checksum
	whole, part hash.Hash // each is nil if the checksum can't have that type, or can't be computed
	sums        []checksum.Part
}

// newChecker gives the checksum of v its type. MinIO stored composite checksums without the number of parts until April 2023, so they
// look like checksums of the whole content. guessComposite says which type such a checksum of parts gets.
func newChecker(r io.Reader, v *version, guessComposite bool) *checker {
	c := &checker{r: r, left: []int64{v.Size}}
	if len(v.Checksums) == 0 {
		return c
	}
	c.want = v.Checksums[0]
	c.algorithm, _ = checksum.ByName(c.want.Algorithm) // describe has taken the name from there
	if !c.want.Composite {
		c.whole = c.algorithm.New()
	}
	if _, never := c.algorithm.TypeOf(string(checksum.Composite)); len(v.Layout) > 0 && (c.want.Composite || never == nil) {
		if guessComposite && !c.want.Composite { // without the number, clients would refuse the download
			c.want.Value, c.want.Composite = c.want.Value+"-"+strconv.Itoa(len(v.Layout)), true
			v.Checksums = []objects.Checksum{c.want}
		}
		c.part, c.left = c.algorithm.New(), nil
		for i := range v.Layout {
			c.left = append(c.left, v.Layout[i].Size)
		}
	}
	return c
}

// sameChecksum compares checksums without their types.
func sameChecksum(a, b objects.Checksum) bool {
	first, _, _ := strings.Cut(a.Value, "-")
	second, _, _ := strings.Cut(b.Value, "-")
	return a.Algorithm == b.Algorithm && first == second
}

// verifies reports whether a content that was read to its end has been compared with a checksum.
func (c *checker) verifies() bool { return c.whole != nil || c.part != nil }

func (c *checker) Read(p []byte) (n int, err error) {
	if len(c.left) == 0 {
		return 0, io.EOF
	}
	if c.left[0] > 0 {
		n, err = c.r.Read(p[:min(int64(len(p)), c.left[0])])
	}
	c.left[0] -= int64(n)
	for _, h := range [...]hash.Hash{c.whole, c.part} {
		if h != nil {
			_, _ = h.Write(p[:n]) // it never fails
		}
	}
	for len(c.left) > 0 && c.left[0] == 0 {
		if c.left = c.left[1:]; c.part != nil {
			c.sums = append(c.sums, checksum.Part{Sum: c.part.Sum(nil)})
			c.part.Reset()
		}
	}
	switch {
	case len(c.left) > 0 && err == io.EOF:
		return n, sourceError{io.ErrUnexpectedEOF}
	case len(c.left) > 0:
		return n, err
	}
	if err := c.judge(); err != nil {
		return 0, err
	}
	return n, nil
}

// judge is called after the last byte that the listing has promised.
func (c *checker) judge() error {
	if _, err := io.ReadFull(c.r, make([]byte, 1)); err == nil {
		return sourceError{errors.New("its content is longer than the source's listing says")}
	} else if !errors.Is(err, io.EOF) {
		return err
	}
	matches := func(value string) bool {
		return sameChecksum(c.want, objects.Checksum{Algorithm: c.want.Algorithm, Value: value})
	}
	asWhole := c.whole != nil && matches(checksum.Encode(c.whole.Sum(nil)))
	asParts := c.part != nil && matches(c.algorithm.Combine(checksum.Composite, c.sums))
	switch {
	case !c.verifies(), asWhole && !c.want.Composite, asParts && c.want.Composite:
		return nil
	case asWhole || asParts:
		return sourceError{errOtherType}
	}
	return sourceError{errors.New("its content does not match its checksum " + c.algorithm.Name())}
}
