package objectstest

import (
	"context"
	"crypto/md5" //nolint:gosec // S3's ETags
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/test/seeded"
)

const (
	bucket  = "b"
	tries   = 50 // of one request whose outcome is unknown
	maximum = 12 // unknown outcomes of one key: each doubles the work of the checker
)

// errCondition is what the conditions of a client say.
var errCondition = errors.New("precondition failed")

// action is what a client does.
type action string

// outcome is what a client knows of what it did.
type outcome string

const (
	put      action = "put"
	complete action = "complete"
	remove   action = "delete"
	head     action = "head"

	done     outcome = "done"
	refused  outcome = "refused"
	noUpload outcome = "no upload"
	unknown  outcome = "unknown"
)

// event is one try of a request.
type event struct {
	client  int
	what    action
	etag    string // that is written
	upload  uint   // number of the one that is completed
	match   string // If-Match, "" for none
	none    bool   // If-None-Match: *
	outcome outcome
	found   string // the ETag that head or delete has found
	from    time.Duration
	to      time.Duration
}

func (e event) String() string {
	return fmt.Sprintf("%.6f-%.6f client %d: %s %s, if-match %q, if-none-match %v: %s, found %q", e.from.Seconds(), e.to.Seconds(), e.client, e.what,
		e.etag, e.match, e.none, e.outcome, e.found)
}

func (e *event) holds(now string) bool {
	return (!e.none || now == "") && (e.match == "" || now == e.match)
}

// check is the condition as the gateway gives it.
func (e *event) check(now *objects.Object) error {
	etag := ""
	if now != nil {
		etag = now.ETag
	}
	if !e.holds(etag) {
		return errCondition
	}
	return nil
}

// state is what a key has.
type state struct {
	etag   string // "" for no object
	closed uint64 // uploads that were completed
}

// object is the model: each try takes effect at one moment, or finds that it has done so before.
var object = porcupine.Model{
	Init: func() any { return state{} },
	Step: func(from, input, _ any) (bool, any) {
		s, e := from.(state), input.(event)
		next, closed := s, e.what == complete && s.closed&(1<<e.upload) != 0
		switch e.what {
		case head:
			return e.found == s.etag, s
		case remove:
			next.etag = ""
		default:
			next.etag = e.etag
			if e.what == complete {
				next.closed |= 1 << e.upload
			}
		}
		switch repeated := e.what != remove && s.etag == e.etag; {
		case repeated:
			return e.outcome == done || e.outcome == unknown, s
		case closed:
			return e.outcome == noUpload || e.outcome == unknown || e.outcome == refused && !e.holds(s.etag), s
		case e.outcome == unknown && !e.holds(s.etag):
			return true, s
		case e.outcome == refused:
			return !e.holds(s.etag), s
		}
		return e.outcome != noUpload && e.holds(s.etag) && (e.what != remove || e.outcome == unknown || e.found == s.etag), next
	},
}

// history is all that happened to one key.
type history struct {
	key     string
	mu      sync.Mutex
	events  []event
	unknown int
	uploads uint
}

// enough reports whether no more can be judged.
func (h *history) enough() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.unknown >= maximum
}

func (h *history) add(e event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.events = append(h.events, e)
	if e.outcome == unknown {
		h.unknown++
	}
}

// Clients has clients write, complete, delete and look at the same few objects on conditions, each so many times, and
// wants their history to be one that could have happened one after the other. A client that gets no answer asks again until
// it has one. at returns the buckets that a client talks to now. It returns the ETags that are there at the end, by key.
func Clients(t *testing.T, clients, steps int, at func(client int) *objects.Buckets) map[string]string {
	t.Helper()
	seed := seeded.Seed()
	keys := []*history{{key: "a"}, {key: "a/b"}}
	begun := time.Now()
	var group sync.WaitGroup
	for i := range clients {
		c := &client{number: i, at: at, r: rand.New(rand.NewPCG(seed, uint64(i))), begun: begun, seen: map[string]string{}}
		group.Go(func() {
			for range steps {
				if h := keys[c.r.IntN(len(keys))]; !h.enough() {
					c.once(t, h)
				}
			}
		})
	}
	group.Wait()
	last := map[string]string{}
	for _, h := range keys {
		c := &client{number: clients, at: at, begun: begun, seen: last}
		c.try(t, h, event{what: head})
		h.judge(t, seed)
	}
	return last
}

func (h *history) judge(t *testing.T, seed uint64) {
	t.Helper()
	ops := make([]porcupine.Operation, 0, len(h.events))
	for _, e := range h.events {
		end := int64(e.to)
		if e.outcome == unknown {
			end = math.MaxInt64
		}
		ops = append(ops, porcupine.Operation{ClientId: e.client, Input: e, Call: int64(e.from), Return: end})
	}
	if result := porcupine.CheckOperationsTimeout(object, ops, time.Minute); result != porcupine.Ok {
		var text strings.Builder
		for _, e := range h.events {
			fmt.Fprintln(&text, e)
		}
		t.Errorf("seed %d, key %s: the history is %s:\n%s", seed, h.key, result, text.String())
	}
}

// client does one thing after the other.
type client struct {
	number int
	at     func(client int) *objects.Buckets
	r      *rand.Rand
	begun  time.Time
	count  int
	seen   map[string]string // the last ETag that it knows of, by key
}

// once does something at random with a key.
func (c *client) once(t *testing.T, h *history) {
	e := event{what: []action{put, put, put, complete, remove, head}[c.r.IntN(6)]}
	switch c.r.IntN(3) {
	case 0:
		e.none = e.what != remove && e.what != head
	case 1:
		if e.what != head {
			e.match = c.seen[h.key]
		}
	}
	c.try(t, h, e)
}

// try repeats a request until its outcome is known. Every try is an event.
func (c *client) try(t *testing.T, h *history, e event) {
	c.count++
	content := fmt.Sprintf("%d.%d", c.number, c.count)
	sum := md5.Sum([]byte(content)) //nolint:gosec // see the import
	upload := ""
	switch e.what {
	case put:
		e.etag = fmt.Sprintf("%x", sum)
	case complete:
		h.mu.Lock()
		e.upload = h.uploads
		h.uploads++
		h.mu.Unlock()
		if e.upload >= 64 {
			return
		}
		e.etag = fmt.Sprintf("%x-1", md5.Sum(sum[:])) //nolint:gosec // see the import
		upload = c.upload(t, h.key, content)
	}
	for range tries {
		e.client, e.from = c.number, time.Since(c.begun)
		err := c.do(h.key, content, upload, &e)
		e.to = time.Since(c.begun)
		switch {
		case err == nil:
			e.outcome = done
		case errors.Is(err, errCondition):
			e.outcome = refused
		case errors.Is(err, objects.ErrNoUpload):
			e.outcome = noUpload
		case isUnknown(err):
			e.outcome = unknown
		case errors.Is(err, store.ErrClaimLost):
			continue // nothing has happened
		default:
			t.Errorf("%v: %v", e, err)
			return
		}
		if e.what != head || e.outcome == done {
			h.add(e)
		}
		if e.outcome != unknown {
			if e.what == head {
				c.seen[h.key] = e.found
			} else if e.outcome == done && e.what != remove {
				c.seen[h.key] = e.etag
			}
			return
		}
	}
	t.Errorf("%v: no answer after %d tries", e, tries)
}

func isUnknown(err error) bool {
	return errors.Is(err, store.ErrUnavailable) || errors.Is(err, store.ErrClosed)
}

func (c *client) do(key, content, upload string, e *event) error {
	ctx, b := context.Background(), c.at(c.number)
	switch e.what {
	case put:
		_, err := b.Put(ctx, bucket, &objects.Object{Key: key}, strings.NewReader(content), -1, objects.PutOptions{Check: e.check, WriteID: content})
		return err
	case complete:
		sum := md5.Sum([]byte(content)) //nolint:gosec // see the import
		_, err := b.Complete(ctx, bucket, key, upload, []objects.PartRef{{Number: 3, ETag: fmt.Sprintf("%x", sum)}}, objects.CompleteOptions{Check: e.check})
		return err
	case remove:
		was, err := b.Delete(ctx, bucket, key, e.check)
		if e.found = ""; was != nil {
			e.found = was.ETag
		}
		return err
	default:
		o, err := b.Head(ctx, bucket, key)
		if e.found = ""; err == nil {
			e.found = o.ETag
		} else if errors.Is(err, objects.ErrNoKey) {
			err = nil
		}
		return err
	}
}

// upload begins an upload with one part, of which no other client knows.
func (c *client) upload(t *testing.T, key, content string) (upload string) {
	again := func(do func(b *objects.Buckets) error) {
		for range tries {
			err := do(c.at(c.number))
			if err == nil {
				return
			}
			if !isUnknown(err) && !errors.Is(err, store.ErrClaimLost) {
				t.Error(err)
				return
			}
		}
		t.Errorf("an upload: no answer after %d tries", tries)
	}
	again(func(b *objects.Buckets) (err error) {
		upload, err = b.Begin(context.Background(), bucket, &objects.Object{Key: key})
		return err
	})
	again(func(b *objects.Buckets) error {
		_, err := b.PutPart(context.Background(), bucket, key, upload, 3, strings.NewReader(content), -1, nil)
		return err
	})
	return upload
}
