package repo

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
)

const dataDir = "data"

// A Ref names a file of data.
type Ref struct {
	Run    string `json:"run,omitempty"`
	Number uint32 `json:"n,omitempty"`
}

// name puts 4,096 files into a directory.
func (r Ref) name() string {
	return fmt.Sprintf("%s/%s/%05x/%03x", dataDir, r.Run, r.Number>>12, r.Number&0xfff)
}

var (
	runName  = regexp.MustCompile(`^` + runPattern + `$`)
	dataName = regexp.MustCompile(`^` + dataDir + `/(` + runPattern + `)/([0-9a-f]{5})/([0-9a-f]{3})(\.tmp)?$`)
)

// parseRef also takes the name of an unfinished file. No point refers to such a file's number.
func parseRef(name string) (ref Ref, ok bool) {
	m := dataName.FindStringSubmatch(name)
	if m == nil {
		return ref, false
	}
	number, _ := strconv.ParseUint(m[2]+m[3], 16, 32) // it has eight digits
	return Ref{m[1], uint32(number)}, true
}

// refSet takes a bit for each file.
type refSet map[Ref]uint64

func (s refSet) add(r Ref) { s[Ref{r.Run, r.Number / 64}] |= 1 << (r.Number % 64) }

func (s refSet) has(r Ref) bool { return s[Ref{r.Run, r.Number / 64}]&(1<<(r.Number%64)) != 0 }

// A Chain is a long content, cut into segments. The zero value is empty.
type Chain struct {
	Index Ref   `json:"index,omitzero"` // the file with the list of segments
	Bytes int64 `json:"bytes"`
}

// A Segment is one file of a chain.
type Segment struct {
	Ref
	Bytes int64 `json:"bytes"`
	// These concern the log of a volume.
	Continues bool   `json:"continues,omitempty"`  // it begins inside a record
	MinKey    uint64 `json:"min,omitempty,string"` // of the blobs whose records begin in it; 0 if there are none
	MaxKey    uint64 `json:"max,omitempty,string"`
	// Fragments takes their place in a column, in the order of the records.
	Fragments []Fragment `json:"fragments,omitempty"`
}

// MayHave reports whether the record of a key may begin in the segment.
func (s *Segment) MayHave(key uint64) bool {
	return s.MinKey <= key && key <= s.MaxKey || slices.ContainsFunc(s.Fragments, func(f Fragment) bool { return f.Key == key })
}

// Segments reads the index of a chain. Errors: ErrDamaged.
func (r *Repo) Segments(ctx context.Context, c Chain) (segments []Segment, err error) {
	if c.Bytes == 0 {
		return nil, nil
	}
	packed, err := r.Read(ctx, c.Index)
	if err == nil {
		err = unpackJSON(c.Index.name(), packed, &segments)
	}
	if err == nil && bytesOf(segments) != c.Bytes {
		err = damaged(c.Index.name(), "lists other segments than its point expects")
	}
	return segments, err
}

func bytesOf(segments []Segment) (n int64) {
	for _, s := range segments {
		n += s.Bytes
	}
	return n
}

// ReadSegment returns the content of a segment. Errors: ErrDamaged.
func (r *Repo) ReadSegment(ctx context.Context, s Segment) ([]byte, error) {
	content, err := r.Read(ctx, s.Ref)
	if err == nil && int64(len(content)) != s.Bytes {
		err = damaged(s.name(), "has another length than its index says")
	}
	return content, err
}

// ChainReader reads segments in order. It fetches some ahead, because a target may be far away.
type ChainReader struct {
	fetch   func(Segment) chan fetched
	waiting []Segment
	ahead   []chan fetched
	atOnce  int
	rest    []byte
}

type fetched struct {
	content []byte
	err     error
}

// NewReader returns a reader that holds up to atOnce segments besides the current one.
func (r *Repo) NewReader(ctx context.Context, segments []Segment, atOnce int) *ChainReader {
	return newReader(segments, atOnce, func(s Segment) ([]byte, error) { return r.ReadSegment(ctx, s) })
}

func newReader(segments []Segment, atOnce int, read SegmentReader) *ChainReader {
	return &ChainReader{waiting: segments, atOnce: atOnce, fetch: func(s Segment) chan fetched {
		done := make(chan fetched, 1)
		go func() {
			content, err := read(s)
			done <- fetched{content, err}
		}()
		return done
	}}
}

// Next returns the content of the next segment, or io.EOF.
func (c *ChainReader) Next() ([]byte, error) {
	for ; len(c.waiting) > 0 && len(c.ahead) <= c.atOnce; c.waiting = c.waiting[1:] {
		c.ahead = append(c.ahead, c.fetch(c.waiting[0]))
	}
	if len(c.ahead) == 0 {
		return nil, io.EOF
	}
	next := <-c.ahead[0]
	c.ahead = c.ahead[1:]
	return next.content, next.err
}

// Read implements io.Reader.
func (c *ChainReader) Read(p []byte) (n int, err error) {
	for len(c.rest) == 0 && err == nil {
		c.rest, err = c.Next()
	}
	if err != nil {
		c.rest = nil
	}
	n = copy(p, c.rest)
	c.rest = c.rest[n:]
	return n, err
}
