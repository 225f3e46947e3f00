package sites

import (
	"context"
	"encoding/json"
	"strconv"
	"time"

	"weed/filer/objects"
	"weed/internal/wire"
)

// Messages travel on lanes, one at a time on each. The first lane is for settings. Large contents have their own lanes.
const (
	smallLanes, largeLanes = 4, 4
	laneCount              = 1 + smallLanes + largeLanes
)

// lane counts the messages of a lane. The home counts a message as begun before it sends it, and as ended after the response. The mirror
// counts it as begun before its first change, and as ended after its last. So only a restore can put the home's Begun below the mirror's,
// or the mirror's Ended below the home's.
type lane struct {
	Begun uint64 `json:"begun"`
	Ended uint64 `json:"ended"`
}

type lanes [laneCount]lane

// fits reports whether neither site has lost anything. before and after are the home's lanes around the moment of the mirror's.
func (mirror *lanes) fits(before, after *lanes) bool {
	for i := range mirror {
		if mirror[i].Begun > after[i].Begun || mirror[i].Ended < before[i].Ended {
			return false
		}
	}
	return true
}

// The notes besides the lanes.
const (
	noteProgress   = "progress"   // at a home
	noteReport     = "report"     // at a home
	noteProof      = "proof"      // at a home
	noteHeard      = "heard"      // at a mirror: the last lag that the home has reported
	noteAwaited    = "awaited"    // at a mirror: since when it waits for the first such report
	noteOffer      = "offer"      // at a mirror
	noteRefused    = "refused"    // at a mirror: the last change that a lock has refused
	noteAccepted   = "accepted"   // at a mirror
	noteUnreadable = "unreadable" // at a mirror: a key whose volumes are down or gone, or ""
	noteAside      = "aside"      // the bytes that the bucket has set aside
)

// progress is the state of the comparison with which each term begins.
type progress struct {
	Began    time.Time `json:"began"`
	Position []byte    `json:"position,omitempty"`
	Compared time.Time `json:"compared,omitzero"` // when it has ended
	Copied   bool      `json:"copied,omitempty"`  // all that it has found has arrived
}

// lag is what a mirror lacks.
type lag struct {
	At     time.Time `json:"at"`
	Oldest time.Time `json:"oldest"` // of the marks, or At
	Keys   int64     `json:"keys,omitempty"`
	Bytes  int64     `json:"bytes,omitempty"`
	Copied bool      `json:"copied,omitempty"`
}

// report tells the other servers of the home how the sender is doing.
type report struct {
	At       time.Time         `json:"at"`
	Lag      lag               `json:"lag"`
	Problem  string            `json:"problem,omitempty"`
	Failing  []wire.FailingKey `json:"failing,omitempty"`
	Settings objects.Sum       `json:"settings"` // that the mirror has confirmed last
}

// offer is a term that a mirror does not follow yet.
type offer struct {
	wire.SiteOffer        // its ID is the term
	Pair           string `json:"pair"`
	Epoch          uint64 `json:"epoch"`
}

type refusal struct {
	wire.FailingKey
	At time.Time `json:"at"`
}

// acceptance says that the mirror's administrator has agreed to follow the home. Until the sites are equal, a version from before that is
// set aside although it is retained in compliance mode.
type acceptance struct {
	At    time.Time `json:"at"`
	Until time.Time `json:"until,omitzero"` // zero until the first comparison of the term has been worked off
}

// notes are those of a bucket in one term. A note of another term counts as missing, so a new term needs no other change.
type notes struct {
	term string
	rows map[string]objects.Note
}

type stored[T any] struct {
	Term  string `json:"term"`
	Value T      `json:"value"`
}

func (b *bucket) notes(ctx context.Context, term string) (notes, error) {
	rows, err := b.Notes(ctx)
	return notes{term, rows}, err
}

func get[T any](n notes, name string) (value T, found bool) {
	var s stored[T]
	if json.Unmarshal(n.rows[name].Value, &s) != nil || s.Term != n.term {
		return value, false
	}
	return s.Value, true
}

// put returns the note that replaces the one that was read.
func put[T any](n notes, name string, value T) objects.Note {
	text, _ := json.Marshal(stored[T]{n.term, value}) // the types of this file always encode
	return objects.Note{Name: name, Value: text, Version: n.rows[name].Version}
}

// save replaces a note. Errors: objects.ErrStale.
func save[T any](ctx context.Context, b *bucket, term, name string, value T) error {
	n, err := b.notes(ctx, term)
	if err == nil {
		_, err = b.Commit(ctx, objects.Record{Term: term, Notes: []objects.Note{put(n, name, value)}})
	}
	return err
}

func laneName(i int) string { return "lane" + strconv.Itoa(i) }

func (n notes) lanes() (all lanes) {
	for i := range all {
		all[i], _ = get[lane](n, laneName(i))
	}
	return all
}

// measure sums up about limit marks. whole says that there are no more.
func (b *bucket) measure(ctx context.Context, limit int64) (l lag, whole bool, err error) {
	l.At = b.Now()
	l.Oldest = l.At
	for from := ""; !whole && l.Keys < limit; whole = from == "" {
		var marks []objects.Mark
		if marks, from, err = b.Marks(ctx, from, marksAtOnce); err != nil {
			return l, false, err
		}
		for i := range marks {
			if l.Keys, l.Bytes = l.Keys+1, l.Bytes+marks[i].Bytes; marks[i].Since.Before(l.Oldest) {
				l.Oldest = marks[i].Since
			}
		}
	}
	return l, whole, nil
}
