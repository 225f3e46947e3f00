package shared

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"weed/client"
	"weed/master/internal/async"
)

// Path is how masters exchange a table: POST Message -> Message.
const Path = "/internal/shared"

// roundTimeout bounds the wait for another master. A large table takes several rounds.
const roundTimeout = time.Second

// A Message carries a page of entries, in either direction.
type Message struct {
	Cluster string          `json:"cluster,omitempty"`
	Table   string          `json:"table,omitempty"`
	Entries json.RawMessage `json:"entries,omitempty"`
	// Fetch asks for the entries that have changed after Version. The response has the version at which to go on, and says if there are More.
	Fetch   bool   `json:"fetch,omitempty"`
	Version uint64 `json:"version,omitempty"`
	More    bool   `json:"more,omitempty"`
	// Incarnation names the responding process, to which Version belongs. A new process may have an empty directory at the same address.
	Incarnation string `json:"incarnation,omitempty"`
}

// A link is how far the exchange with one master has come.
type link struct {
	mu          sync.Mutex // held during an exchange
	incarnation string     // "" before the first response
	sent, got   uint64
}

// older is the incarnation of a master that lacks Path.
const older = "older"

func (t *Table[K, E]) page(version uint64) (entries []E, next uint64, more bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.load()
	entries, next = t.after(version, max(t.kind.PerPage, 1))
	if t.kind.IsEarly != nil { // the file has outlived its records, and no other master would ever take these entries
		entries = slices.DeleteFunc(entries, t.kind.IsEarly)
	}
	return entries, next, next < t.version
}

func (t *Table[K, E]) entriesOf(m *Message) (entries []E, _ error) {
	if len(m.Entries) == 0 {
		return nil, nil
	}
	if err := json.Unmarshal(m.Entries, &entries); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	if t.kind.IsEarly != nil && slices.ContainsFunc(entries, t.kind.IsEarly) {
		return nil, ErrNotYet
	}
	return entries, nil
}

func (t *Table[K, E]) serve(request *Message) (Message, error) {
	response := Message{Incarnation: t.all.incarnation}
	entries, err := t.entriesOf(request)
	if err != nil {
		return response, err
	}
	if t.take(entries); request.Fetch {
		if request.Incarnation == response.Incarnation {
			response.Version = request.Version
		}
		entries, response.Version, response.More = t.page(response.Version)
		response.Entries, err = json.Marshal(entries)
	}
	return response, err
}

// take merges the entries of another master.
func (t *Table[K, E]) take(entries []E) {
	if t.Put(entries...); len(entries) > 0 && t.kind.SavePulses == 0 {
		_ = t.Save() // it has logged the failure, and the entries still serve from memory
	}
}

// exchange sends a master the changes that it lacks, if send is set. It gives that master's changes to take, unless take is nil.
func (t *Table[K, E]) exchange(ctx context.Context, master string, l *link, send bool, take func([]E)) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for {
		var own []E
		sent, more := l.sent, false
		if send {
			own, sent, more = t.page(l.sent)
		}
		theirs, response, err := t.ask(ctx, master, l, own, take != nil)
		if err != nil {
			if l.incarnation == older && ctx.Err() == nil { // only a failure shows that such a master may have restarted
				l.sent = 0
			}
			return err
		}
		if response.Incarnation != l.incarnation && l.sent > 0 {
			sent, more = 0, true
		}
		if l.incarnation, l.sent, l.got = response.Incarnation, sent, response.Version; take != nil {
			take(theirs)
		}
		if !more && !response.More {
			return nil
		}
	}
}

func (t *Table[K, E]) ask(ctx context.Context, master string, l *link, own []E, fetch bool) (theirs []E, response Message, err error) {
	request := Message{Cluster: t.all.host.Cluster().String(), Table: t.kind.File, Fetch: fetch, Version: l.got, Incarnation: l.incarnation}
	if request.Entries, err = json.Marshal(own); err != nil {
		return nil, response, err
	}
	if err = t.all.host.Post(ctx, master, &request, &response); err == nil {
		theirs, err = t.entriesOf(&response)
		return theirs, response, err
	}
	if lacksRoute(err) && t.kind.Older != nil {
		theirs, err = t.kind.Older(ctx, master, own, fetch)
	}
	if lacksRoute(err) { // its release does not share this table
		err = nil
	}
	return theirs, Message{Incarnation: older}, err
}

// lacksRoute recognizes the responses of a master that takes an unknown path for a file id.
func lacksRoute(err error) bool {
	refused, ok := errors.AsType[*client.StatusError](err)
	return ok && slices.Contains([]int{http.StatusBadRequest, http.StatusNotFound, http.StatusMethodNotAllowed}, refused.Status)
}

// Fetch gives all entries of another master to take, page by page.
func (t *Table[K, E]) Fetch(ctx context.Context, master string, take func([]E)) error {
	return t.exchange(ctx, master, new(link), false, take)
}

func (t *Table[K, E]) catchUp(ctx context.Context, leader string) error {
	merge := t.kind.Merge
	if t.kind.OneWay { // the leader may have sent a later entry meanwhile, and such entries have no revision
		merge = func(own, _ E) (E, bool) { return own, false }
	}
	if err := t.exchange(ctx, leader, &t.catching, false, func(entries []E) { t.put(entries, merge) }); err != nil {
		return err
	}
	return t.Save()
}

// A Round exchanges the changes of a table with the other masters. A master that does not respond gets them in a later round.
type Round func(context.Context)

// Lead returns the Round for one term of this master. Its first call exchanges all entries.
func (t *Table[K, E]) Lead() Round {
	var mu sync.Mutex
	var links map[string]*link
	take := t.take
	if t.kind.OneWay {
		take = nil
	}
	return func(ctx context.Context) {
		host, current := &t.all.host, map[string]*link{}
		others := host.Others()
		mu.Lock()
		for _, master := range others {
			current[master] = cmp.Or(links[master], new(link))
		}
		links = current
		mu.Unlock()
		async.Each(host.Clock, len(others), func(i int) {
			ctx, cancel := host.Clock.WithTimeout(ctx, others[i], roundTimeout)
			defer cancel()
			_ = t.exchange(ctx, others[i], current[others[i]], true, take) // status reports a master that is away
		})
	}
}
