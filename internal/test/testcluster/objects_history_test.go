//go:build integration

package testcluster_test

import (
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

// verb is what a client does with an object.
type verb string

const (
	putObject      verb = "put"
	completeObject verb = "complete"
	deleteObject   verb = "delete"
	getObject      verb = "get"
)

// verdict is what the answer says.
type verdict string

const (
	objectDone    verdict = "done"
	objectRefused verdict = "refused" // the condition did not hold
	uploadGone    verdict = "no upload"
	objectUnknown verdict = "unknown" // it may happen at any time after its begin, or never
)

// try is one request. A client that gets no answer sends it again, and each time is a try of its own.
type try struct {
	client   int
	what     verb
	etag     string // that is written, or that get has found; "" is no object. Each write has one of its own.
	upload   int    // the number of the one that is completed
	match    string // If-Match, "" for none
	absent   bool   // If-None-Match: *
	verdict  verdict
	from, to time.Duration
	say      string // the answer, for people
}

func (e try) String() string {
	return fmt.Sprintf("%9.4f-%9.4f client %2d: %s %.8s, if-match %.8q, if-none-match %v: %s (%s)", e.from.Seconds(), e.to.Seconds(),
		e.client, e.what, e.etag, e.match, e.absent, e.verdict, e.say)
}

// holds reports whether the condition holds for the object that is there. A delete is content with none.
func (e *try) holds(now string) bool {
	return (!e.absent || now == "") && (e.match == "" || now == e.match || now == "" && e.what == deleteObject)
}

// maxUploads is how many uploads of one key are completed: the model has a bit for each.
const maxUploads = 64

// objectState is what a key has.
type objectState struct {
	etag   string
	closed uint64 // uploads that were completed
}

// objectModel is an object: each try takes effect at one moment, or finds that an earlier one of the same write has.
var objectModel = porcupine.Model{
	Init: func() any { return objectState{} },
	Step: func(state, input, _ any) (bool, any) {
		now, e := state.(objectState), input.(try)
		if e.what == getObject {
			return e.etag == now.etag, now
		}
		next := objectState{e.etag, now.closed}
		closed := false
		if e.what == completeObject {
			next.closed |= 1 << e.upload
			closed = next.closed == now.closed
		}
		repeated := e.what != deleteObject && e.etag == now.etag
		switch e.verdict {
		case objectDone:
			return repeated || !closed && e.holds(now.etag), next
		case objectRefused:
			return !repeated && !e.holds(now.etag), now
		case uploadGone:
			return !repeated && closed, now
		}
		if repeated || closed || !e.holds(now.etag) {
			return true, now
		}
		return true, next
	},
}

// objectHistory is all that happened to one key.
type objectHistory struct {
	key string

	mu       sync.Mutex // guards the fields below
	tries    []try
	unknowns int
	uploads  int
}

func (h *objectHistory) add(e try) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tries = append(h.tries, e)
	if e.verdict == objectUnknown {
		h.unknowns++
	}
}

// full reports whether the key has had enough: each try of which nobody knows whether it happens doubles the work of the
// checker.
func (h *objectHistory) full() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.tries) >= 200 || h.unknowns >= 8 || h.uploads >= maxUploads/2
}

// check wants an order of the tries in which each finds what those before it have left.
func (h *objectHistory) check() error {
	ops := make([]porcupine.Operation, 0, len(h.tries))
	for _, e := range h.tries {
		end := int64(e.to)
		if e.verdict == objectUnknown {
			end = math.MaxInt64
		}
		ops = append(ops, porcupine.Operation{ClientId: e.client, Input: e, Call: int64(e.from), Return: end})
	}
	result := porcupine.CheckOperationsTimeout(objectModel, ops, checkTimeout)
	if result == porcupine.Ok {
		return nil
	}
	var text strings.Builder
	for _, e := range h.tries {
		fmt.Fprintln(&text, e)
	}
	return fmt.Errorf("%s: an order in which each finds what those before it have left: %s\n%s", h.key, result, text.String())
}

// TestObjectHistories gives the checker histories that an object may have, and some that it may not.
func TestObjectHistories(t *testing.T) {
	t.Parallel()
	get := func(etag string) try { return try{what: getObject, etag: etag, verdict: objectDone} }
	put := func(etag string, v verdict) try { return try{what: putObject, etag: etag, verdict: v} }
	create := func(etag string, v verdict) try { return try{what: putObject, etag: etag, absent: true, verdict: v} }
	replace := func(match, etag string, v verdict) try {
		return try{what: putObject, etag: etag, match: match, verdict: v}
	}
	complete := func(etag string, v verdict) try { return try{what: completeObject, etag: etag, verdict: v} }
	remove := func(match string, v verdict) try { return try{what: deleteObject, match: match, verdict: v} }
	for _, c := range []struct {
		name  string
		tries []try // one after the other
		legal bool
	}{
		{"put, replace, delete", []try{create("a", objectDone), replace("a", "b", objectDone), get("b"), remove("b", objectDone), get("")}, true},
		{"lost", []try{put("a", objectDone), get("")}, false},
		{"two create", []try{create("a", objectDone), create("b", objectDone)}, false},
		{"refused for nothing", []try{create("a", objectRefused)}, false},
		{"refused, but there", []try{put("a", objectDone), create("b", objectRefused), get("b")}, false},
		{"two replace one", []try{put("a", objectDone), replace("a", "b", objectDone), replace("a", "c", objectDone)}, false},
		{"unknown, then found by its repetition", []try{create("a", objectUnknown), create("a", objectDone), get("a")}, true},
		{"refused for its own write", []try{create("a", objectUnknown), get("a"), create("a", objectRefused)}, false},
		{"unknown, then replaced", []try{create("a", objectUnknown), put("b", objectDone), create("a", objectRefused), get("b")}, true},
		{"completed twice", []try{complete("a", objectUnknown), complete("a", objectDone), get("a")}, true},
		{"completed, replaced, gone", []try{complete("a", objectUnknown), put("b", objectDone), complete("a", uploadGone)}, true},
		{"completed again over another", []try{complete("a", objectDone), put("b", objectDone), complete("a", objectDone)}, false},
		{"an upload is lost", []try{complete("a", uploadGone)}, false},
		{"another one is deleted", []try{put("a", objectDone), remove("b", objectDone)}, false},
		{"nothing is deleted", []try{remove("b", objectDone), get("")}, true},
	} {
		h := objectHistory{key: c.name}
		for i, e := range c.tries {
			e.from, e.to = time.Duration(2*i), time.Duration(2*i+1)
			h.add(e)
		}
		if err := h.check(); (err == nil) != c.legal {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
