package sites

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"weed/filer/objects"
	"weed/internal/text/plaintext"
	"weed/internal/text/unpack"
	"weed/internal/wire"
)

// op is what a call asks for.
type op string

const (
	opHello  op = "hello"  // is about no bucket. With List it asks whether the key is for all buckets
	opUsers  op = "users"  // returns the state of the mirrored users. With List it is a message on their own lane
	opLook   op = "look"   // returns the state of the link
	opCreate op = "create" // creates the mirror
	opOffer  op = "offer"
	opSums   op = "sums"
	opFence  op = "fence" // ends all earlier messages
	opHave   op = "have"  // returns the entries of keys
	opApply  op = "apply" // is a message on a lane
	opTake   op = "take"  // completes a promotion that the mirror's administrator has asked for
	opEnd    op = "end"   // ends the term

	// Release 0.4.0 does not know the following calls.
	opHandover     op = "handover" // answers the question of a planned promotion
	opCompareUsers op = "compareUsers"
)

// hasLargeAnswer reports whether the answer lists keys or versions. The caller then has to free it.
func (o op) hasLargeAnswer() bool { return o == opHave || o == opSums }

func (o op) maxAnswerBytes() int {
	if o.hasLargeAnswer() {
		return unpack.MaxGobBytes
	}
	return 256 << 10
}

// call goes from a home to its mirror, in gob. Any call may be lost, late or repeated.
type call struct {
	Op     op
	At     time.Time
	Bucket string
	Site   objects.Site // of the home: its pair, epoch, term and token

	Lag      *lag
	Offer    *offer
	Settings []byte
	Lanes    lanes // of the home
	Lane     int
	Plans    []objects.Plan // their contents follow the call
	Settles  bool           // the mirror has all that the comparison has found
	Keys     []askedKey
	Users    []wire.S3Key
	From, To string
	Deep     bool
	List     bool // the digest of each key is wanted, and not only their sum
	Sum      objects.Sum

	KnowsHandover bool // the home answers a token in the response to opUsers. Release 0.4.0 does not
	Inventory     *inventory

	stalls int // how often its contents got no response in time. Each doubles the time limit
}

type askedKey struct {
	Key  string
	Deep bool
}

// answer is the response to a call.
type answer struct {
	Failure string
	Stale   bool

	Missing  bool
	Site     objects.Site
	Restored bool
	Unsent   bool // the mirror is a former home that still has marks
	Lanes    lanes
	Sum      objects.Sum
	Sums     []objects.KeySum
	Next     string
	Entries  [][]objects.Entry
	Failures []string       // for each key or plan; "" for none
	Refusals []wire.Refusal // the kinds of the Failures of plans. Releases up to 0.5.0 send none
	KnowsIDs bool           // the site takes the ids of users from their home. Release 0.4.0 does not
	// KnowsLanes says that a new home returns the lanes that it had as the mirror. Release 0.4.0 does not.
	KnowsLanes    bool
	Accepted      time.Time // see acceptance
	Trouble       string    // of the mirror
	Full          bool      // the mirror takes no contents: see room
	ComparesUsers bool
	Users         *wire.SiteOffer // the outcome of opCompareUsers

	release func() // gives the answer's memory back to its budget; may be nil
}

// failureOf returns the failure of a plan, or nil.
func (a *answer) failureOf(plan int) error {
	var kind wire.Refusal
	if plan < len(a.Refusals) {
		kind = a.Refusals[plan]
	}
	switch text := a.Failures[plan]; {
	case text == "":
		return nil
	case wire.RefusalOf(kind, text) == wire.RefusedMirrorFull:
		return errFull
	case kind == wire.RefusedSlowDown:
		return errFreeing
	default:
		return errors.New("the mirror says: " + text)
	}
}

// free says that the answer is no longer used. It may be called again, and for nil.
func (a *answer) free() {
	if a != nil && a.release != nil {
		a.release()
		a.release = nil
	}
}

// peer is the way to another site.
type peer interface {
	// call returns an error if no answer has come. The call may still take effect then. contents may be nil.
	call(ctx context.Context, c *call, contents func(io.Writer) error) (*answer, error)
}

// errAnswered begins the text of a failure that the other site has sent.
var errAnswered = errors.New("the other site says")

// ask is peer.call with the answer's failure as an error.
func (s *Service) ask(ctx context.Context, p peer, c *call, contents func(io.Writer) error) (*answer, error) {
	c.At = s.Now()
	a, err := p.call(ctx, c, contents)
	switch {
	case err != nil:
		return nil, err
	case a.Stale:
		a.free()
		return nil, objects.ErrStale
	case a.Failure != "":
		a.free()
		return nil, fmt.Errorf("%w: %s", errAnswered, plaintext.Shorten(a.Failure, maxProblemBytes))
	}
	return a, nil
}

const maxProblemBytes = 500

func shortKey(key string) string { return key[:min(len(key), shownKeyBytes)] }

// A content travels in pieces, each after its length in 4 bytes. The length 0 ends it, also early: so a content that the home can't read
// fails alone, and not with its message.
type pieceWriter struct {
	w   io.Writer
	err error // of w
}

func (p *pieceWriter) Write(b []byte) (int, error) {
	if len(b) > 0 && p.err == nil {
		if _, p.err = p.w.Write(binary.BigEndian.AppendUint32(nil, uint32(len(b)))); p.err == nil {
			_, p.err = p.w.Write(b)
		}
	}
	return len(b), p.err
}

func (p *pieceWriter) end() error {
	if p.err == nil {
		_, p.err = p.w.Write(make([]byte, 4))
	}
	return p.err
}

type pieceReader struct {
	r    io.Reader
	left int64 // of the piece
	err  error
}

func (p *pieceReader) Read(b []byte) (n int, _ error) {
	if p.left == 0 && p.err == nil {
		var length [4]byte
		_, err := io.ReadFull(p.r, length[:])
		if p.left, p.err = int64(binary.BigEndian.Uint32(length[:])), noEOF(err); err == nil && p.left == 0 {
			p.err = io.EOF
		}
	}
	if p.err == nil {
		n, p.err = p.r.Read(b[:min(int64(len(b)), p.left)])
		p.left, p.err = p.left-int64(n), noEOF(p.err)
	}
	return n, p.err
}

// next skips the rest of a content, and begins the next content.
func (p *pieceReader) next() io.Reader {
	if _, err := io.Copy(io.Discard, p); err == nil {
		p.err = nil
	}
	return p
}

func noEOF(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}
