//go:build integration && linux

package life

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"weed/internal/test/testcluster"
	"weed/s3/request"
	"weed/s3/signature"
)

// content is what a read returns. The zero value is "not found".
type content struct {
	sum   [sha256.Size]byte
	bytes int
}

func contentOf(body []byte) content { return content{sha256.Sum256(body), len(body)} }

func (c content) String() string {
	if c == (content{}) {
		return "nothing"
	}
	return fmt.Sprintf("%d bytes (%x)", c.bytes, c.sum[:4])
}

func newBody(random *rand.Rand, size int) []byte {
	var seed [32]byte
	for i := range seed {
		seed[i] = byte(random.Uint32())
	}
	body := make([]byte, size)
	_, _ = rand.NewChaCha8(seed).Read(body) // it never fails
	return body
}

// The ports at which items are read.
const objectPort, filePort, blobPort = 8333, 8888, 9333

// An item is an object, a version, a file or a blob. Only one client writes it.
type item struct {
	port int
	path string

	// may is what a read may return. After a write whose outcome is unknown, it has several values until the store has settled.
	may     []content
	changes int
	expires bool // a lifecycle rule deletes it
	isDone  bool // its client has deleted it, and writes it no more
	isLost  bool
}

// newItem returns an item outside the ledger.
func newItem(port int, path string) *item { return &item{port: port, path: path, may: []content{{}}} }

// volume returns the volume of a blob.
func (it *item) volume() (id int) {
	_, _ = fmt.Sscanf(it.path, "/%d,", &id) // no volume has the id 0
	return id
}

func (it *item) String() string { return fmt.Sprintf("%s at port %d", it.path, it.port) }

// requestTime is when a client gives up.
const requestTime = 10 * time.Second

const adminLogin = "Authorization: Bearer " + adminKey + ":" + adminSecret

func sendSigned(key signature.Signer, address, method, target string, body []byte, headers ...string) testcluster.Answer {
	head := request.Head{Method: method, Host: address}
	head.SetTarget(target)
	for _, h := range headers {
		head.Fields = append(head.Fields, fieldOf(h))
	}
	_, _ = key.Sign(&head, "UNSIGNED-PAYLOAD", time.Now()) // a head that can't be signed gets 403
	headers = nil
	for _, f := range head.Fields {
		headers = append(headers, f.Name+": "+f.Value)
	}
	return testcluster.DoWithin(requestTime, method, "http://"+address+target, string(body), headers...)
}

// allTurns is the number of turns. They reach each of three machines, and each of two or three copies.
const allTurns = 6

// turns returns the turns that lead to a machine that serves.
func (s *store) turns() (all []int) {
	for turn := range allTurns {
		if s.machines[turn%len(s.machines)].serves() {
			all = append(all, turn)
		}
	}
	return all
}

// send asks one of the machines, which turn chooses.
func (s *store) send(port, turn int, method, target string, body []byte, headers ...string) testcluster.Answer {
	all := s.addresses(port)
	address := all[turn%len(all)]
	if port == objectPort {
		return sendSigned(signature.Signer{AccessKey: adminKey, Secret: adminSecret, Region: "us-east-1"}, address, method, target, body, headers...)
	}
	return testcluster.DoWithin(requestTime, method, "http://"+address+target, string(body), append(headers, adminLogin)...)
}

// locate returns the URL of a blob, and the token for its deletion.
func (s *store) locate(turn int, path string) (url, token string, a testcluster.Answer) {
	a = s.send(blobPort, turn, http.MethodGet, "/dir/lookup?fileId="+path[1:], nil)
	var found struct{ Locations []struct{ URL string } }
	if a.Status != http.StatusOK || json.Unmarshal(a.Body, &found) != nil || len(found.Locations) == 0 {
		return "", "", a
	}
	return "http://" + found.Locations[turn%len(found.Locations)].URL + path, cmp.Or(a.Header.Get("Authorization"), "none"), a
}

// read returns an error if the store has not said what the item is.
func (it *item) read(s *store, turn int) (content, error) {
	var a testcluster.Answer
	if it.port != blobPort {
		a = s.send(it.port, turn, http.MethodGet, it.path, nil)
	} else if url, _, lookup := s.locate(turn, it.path); url != "" {
		a = testcluster.DoWithin(requestTime, http.MethodGet, url, "")
	} else {
		a = lookup
	}
	return it.contentIn(a)
}

func (it *item) contentIn(a testcluster.Answer) (content, error) {
	switch a.Status {
	case http.StatusOK:
		return contentOf(a.Body), nil
	case http.StatusNotFound:
		return content{}, nil
	}
	return content{}, fmt.Errorf("%s: %w", it, a.Err())
}

// The ledger knows what the clients were promised.
type ledger struct {
	mu                      sync.Mutex // guards the rest, and the items
	items                   []*item
	acknowledged, uncertain int
}

func (l *ledger) add(port int, path string, first content) *item {
	l.mu.Lock()
	defer l.mu.Unlock()
	it := &item{port: port, path: path, may: []content{first}}
	l.items = append(l.items, it)
	return it
}

// mark sets a field of an item.
func (l *ledger) mark(field *bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	*field = true
}

func (l *ledger) all() []*item {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.items)
}

func (l *ledger) drop(gone func(*item) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.items = slices.DeleteFunc(l.items, gone)
}

func succeeded(a testcluster.Answer) bool { return a.Status >= 200 && a.Status < 300 }

func errorOf(a testcluster.Answer) error {
	if succeeded(a) {
		return nil
	}
	return a.Want(http.StatusOK)
}

// hadNoEffect reports whether a request has certainly changed nothing.
func hadNoEffect(a testcluster.Answer) bool {
	return a.NeverSent() || a.Status >= 400 && a.Status < 500
}

// write records a request that gives an item the next content.
func (l *ledger) write(it *item, next content, send func() testcluster.Answer) testcluster.Answer {
	l.mu.Lock()
	before := it.may
	it.may, it.changes = append(slices.Clone(before), next), it.changes+1
	l.mu.Unlock()
	a := send()
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case succeeded(a):
		// An earlier request with an unknown outcome may still take effect.
		it.may, l.acknowledged = append([]content{next}, before[1:]...), l.acknowledged+1
	case hadNoEffect(a):
		it.may = before
	default:
		l.uncertain++
	}
	return a
}

// known returns the content of an item, unless it may have several.
func (l *ledger) known(it *item) (c content, isCertain bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return it.may[0], len(it.may) == 1 && !it.expires
}

// judge returns an error if an item may not have a content. With isFinal, no earlier request can take effect any more.
func (l *ledger) judge(it *item, found content, isFinal bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Contains(it.may, found) && (!it.expires || found != content{}) {
		return errors.New(fmt.Sprint(it, " has ", found, ", and should have one of ", it.may))
	}
	if isFinal {
		it.may = []content{found}
	}
	return nil
}

type state struct {
	content
	changes int
}

// certain returns the items that have one content now.
func (l *ledger) certain() map[*item]state {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := map[*item]state{}
	for _, it := range l.items {
		if len(it.may) == 1 && !it.expires {
			all[it] = state{it.may[0], it.changes}
		}
	}
	return all
}

func (l *ledger) unchangedSince(before map[*item]state) map[*item]content {
	same := map[*item]content{}
	for it, now := range l.certain() {
		if was, found := before[it]; found && was == now {
			same[it] = now.content
		}
	}
	return same
}

// lose takes items out that the store could not keep.
func (l *ledger) lose(items []*item) {
	l.drop(func(it *item) bool {
		it.isLost = it.isLost || slices.Contains(items, it)
		return it.isLost
	})
}

func (l *ledger) isLost(it *item) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return it.isLost
}

// forgetSomeDeleted keeps the checks of a long life short. It keeps the latest deleted items, and all that a client may write again.
func (l *ledger) forgetSomeDeleted() {
	const kept = 300
	isDeleted := func(it *item) bool { return len(it.may) == 1 && it.may[0] == content{} && (it.expires || it.isDone) }
	surplus := -kept
	l.drop(func(it *item) bool {
		if isDeleted(it) {
			surplus++
		}
		return false
	})
	l.drop(func(it *item) bool {
		if !isDeleted(it) {
			return false
		}
		surplus--
		return surplus >= 0
	})
}
