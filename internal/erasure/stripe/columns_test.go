package stripe_test

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"

	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
)

// columns is a set of 3+1 with the keys 1 to 3. A word describes a source: its position, and then letters.
//
//	about key 2                                about the source
//	-  it is missing                           L  it is the job's Local
//	s  it is missing and skipped               F  it is a former column
//	r  it is skipped since the rebuild         B  key 2 is larger than any stripe
//	d  it is known to be damaged               O  it is open
//	h  it has hidden damage                    R  its disk is read-only
//	c  it has another cookie                   U  it is unsure
//	p  it has other pairs                      N  it is an ordinary volume
//	e  its read fails                          X  it is silent
//	w  its first read fails                    Y  it is silent after its first listing
//	g  it is deleted after the first listing   Z  no read works from key 2 on
//	a  it arrives after the first listing      M  its list has too many places, or with S sizes
//	i  it is listed as damaged, but intact     P  its pages do not end
//	o  it is an ordinary blob                  D  no read works
//	t  its pairs are cut short                 J  no object needs its skipped keys
type columns struct {
	t         *testing.T
	job       stripe.Job
	header    stripe.Header
	fragments [][]byte
	listings  map[string]int
	failed    map[string]bool
	reads     string // the positions, for key 2
	appended  string
	waited    bool
}

var errSilent = errors.New("no response")

func newColumns(t *testing.T, words string) *columns {
	c := &columns{t: t, listings: map[string]int{}, failed: map[string]bool{}}
	c.header, c.fragments = encoded(t, stripe.Layout{Scheme: erasure.Scheme{Data: 3, Parity: 1}, First: 10, Bytes: 100})
	c.job = stripe.Job{ID: 10, Column: wire.Column{Set: 7, Epoch: 2, First: 10, Data: 3, Parity: 1}, Reader: c, Append: c.append}
	c.job.Retries = func(patient bool) iter.Seq[int] {
		c.waited = c.waited || patient
		return slices.Values([]int{1, 2, 3})
	}
	for word := range strings.FieldsSeq(words) {
		s := wire.ColumnSource{ID: 10 + uint32(word[0]-'0'), Server: word, Epoch: 1, Former: strings.Contains(word, "F")}
		if strings.Contains(word, "N") {
			s.Epoch = 0
		}
		if strings.Contains(word, "J") {
			c.job.Needless = append(c.job.Needless, s.ID)
		}
		if c.job.Sources = append(c.job.Sources, s); strings.Contains(word, "L") {
			c.job.Local = s
		}
	}
	return c
}

func (c *columns) pairs(key blob.Key) []byte {
	return fmt.Appendf(nil, `{"Of-A-Later-Release":"%d","Stripe":%q}`, key, c.header.Text(key))
}

func (c *columns) append(key blob.Key, f stripe.Fragment) error {
	if f.Cookie != 9 || !bytes.Equal(f.Pairs, c.pairs(key)) || !bytes.Equal(f.Data, c.fragments[0]) {
		c.t.Errorf("key %d gets %+v", key, f)
	}
	c.appended += fmt.Sprint(uint64(key))
	return nil
}

func (c *columns) Buffer(n int) ([]byte, func(), error) { return make([]byte, n), func() {}, nil }

func (c *columns) Keys(s wire.ColumnSource, after, until uint64) (wire.ColumnKeys, error) {
	is := func(letters string) bool { return strings.ContainsAny(s.Server, letters) }
	page, later := wire.ColumnKeys{Phase: wire.ColumnClosed, Unsure: is("U"), ReadOnly: is("R")}, c.listings[s.Server] > 0
	switch c.listings[s.Server]++; {
	case is("X"), is("Y") && later:
		return page, errSilent
	case is("O"):
		page.Phase = wire.ColumnOpen
	case is("M"):
		page.Places = []uint32{1}
	case is("S"):
		page.Sizes = []uint32{1}
	case is("P"):
		page.Next = 1
	}
	for key := after + 1; key <= min(until, 3); key++ {
		if lacks := is("-sr") || is("g") && later || is("a") && !later; key != 2 || !lacks {
			page.Keys, page.Places, page.Sizes = append(page.Keys, key), append(page.Places, uint32(key)), append(page.Sizes, 34)
		}
	}
	if is("B") && len(page.Sizes) > 1 {
		page.Sizes[1] = stripe.MaxBytes + 1
	}
	if is("s") {
		page.Skipped, page.Later = []uint64{2}, []uint64{2}
	} else if is("r") {
		page.Skipped = []uint64{2}
	} else if is("di") {
		page.Damaged = []uint64{2}
	}
	return page, nil
}

func (c *columns) Read(key blob.Key, readings []stripe.Reading, _ bool) {
	for i := range readings {
		r, word := &readings[i], readings[i].Source.Server
		is := func(letters string) bool { return strings.ContainsAny(word, letters) }
		r.Cookie, r.Pairs, r.Data = 9, c.pairs(key), append(r.Data, c.fragments[r.Source.ID-10]...)
		if key == 2 {
			c.reads += word[:1]
		}
		switch {
		case is("DX"), is("Z") && c.failed[word]:
			r.Err = errSilent
		case key != 2:
		case is("eZ"), is("w") && !c.failed[word]:
			r.Err, c.failed[word] = errSilent, true
		case is("-srg"):
			r.Err = stripe.ErrGone
		case is("d"):
			r.Err = erasure.ErrDamaged
		case is("h"):
			r.Data[0]++
		case is("c"):
			r.Cookie++
		case is("o"):
			r.Pairs = nil
		case is("t"):
			r.Pairs = r.Pairs[:len(r.Pairs)-9]
		case is("p"):
			r.Pairs[2]++
		}
	}
}

// outcome lists the appended keys, and then all else that a job has reported.
func (c *columns) outcome(r *stripe.Result, err error) string {
	words := []string{c.appended}
	note := func(word string, applies bool) {
		if applies {
			words = append(words, word)
		}
	}
	if note("waited", c.waited); r != nil && err == nil {
		note("skipped", len(r.Skipped) > 0)
		note("lacking", r.Lacking > 0)
		note("unheard", r.Unheard != nil)
		note("covered", len(r.Covered) > 0)
		note("unnoticed", r.Unnoticed != 0)
	}
	_, incomplete := errors.AsType[*stripe.IncompleteError](err)
	note("incomplete", incomplete)
	note("lost", errors.Is(err, stripe.ErrLost))
	note("fails", err != nil && !incomplete && !errors.Is(err, stripe.ErrLost))
	return strings.TrimSpace(strings.Join(words, " "))
}

func wantOutcomes(t *testing.T, run func(*stripe.Job) (*stripe.Result, error), cases map[string]string) {
	t.Helper()
	for words, want := range cases {
		c := newColumns(t, words)
		r, err := run(&c.job)
		if got := c.outcome(r, err); got != want {
			t.Errorf("%s: %q, want %q (%v)", words, got, want, err)
		}
	}
}
