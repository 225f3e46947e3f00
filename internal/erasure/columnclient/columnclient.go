// Package columnclient lists and reads columns over the internal routes of their servers, for repairs, backups and checks.
// Package stripe decides what is read, and verifies it.
package columnclient

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"net/http"
	"sync"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
)

const (
	// ReadTimeout bounds the read of a fragment, which may wait for its turn on a busy disk.
	ReadTimeout = 30 * time.Second
	keysTimeout = 10 * time.Second
)

// Reader is the stripe.Reader for one pass over a set.
type Reader struct {
	Ctx    context.Context
	Client *client.Client
	Set    uint64
	Class  iosched.Class
	// Reach makes a request at the address of a source. If it is nil, the Server of a source is its address.
	Reach func(s wire.ColumnSource, request func(address string) error) error

	buf []byte
}

// Sources returns a source for each position of a set, with the address as its Server. That is "" for an ordinary volume or a lost column.
func Sources(set *wire.SetLocation) []wire.ColumnSource {
	all := make([]wire.ColumnSource, len(set.Columns))
	for i, c := range set.Columns {
		if all[i].ID = set.First + uint32(i); !c.Ordinary {
			all[i].Server, all[i].Epoch = c.URL, c.Epoch
		}
	}
	return all
}

func (r *Reader) ask(s wire.ColumnSource, within time.Duration, request func(ctx context.Context, address, query string) error) error {
	at := func(address string) error {
		if address == "" {
			return fmt.Errorf("%w: no server has it", client.ErrUnavailable)
		}
		ctx, cancel := context.WithTimeout(r.Ctx, within)
		defer cancel()
		return request(ctx, address, fmt.Sprintf("?volumeId=%d&set=%d&epoch=%d", s.ID, r.Set, s.Epoch))
	}
	if r.Reach == nil {
		return at(s.Server)
	}
	return r.Reach(s, at)
}

// Keys implements stripe.Reader.
func (r *Reader) Keys(s wire.ColumnSource, after, until uint64) (page wire.ColumnKeys, err error) {
	err = r.ask(s, keysTimeout, func(ctx context.Context, address, query string) error {
		return r.Client.GetJSON(ctx, address, fmt.Sprintf("%s%s&after=%d&until=%d", wire.PathColumnKeys, query, after, until), &page)
	})
	return page, err
}

// Read implements stripe.Reader.
func (r *Reader) Read(key blob.Key, readings []stripe.Reading, inRuns bool) {
	var reads sync.WaitGroup
	for i := range readings {
		into := &readings[i]
		reads.Go(func() {
			into.Err = r.ask(into.Source, ReadTimeout, func(ctx context.Context, address, query string) error {
				path := fmt.Sprintf("%s%s&key=%d&%s=%s", wire.PathColumnFragment, query, uint64(key), wire.ClassParam, r.Class)
				if inRuns {
					path += "&runs=1"
				}
				return r.get(ctx, address, path, &into.Fragment)
			})
		})
	}
	reads.Wait()
}

// HeaderOf returns the wire.HeaderFragment of a fragment.
func HeaderOf(cookie blob.Cookie, pairs []byte) string {
	return base64.StdEncoding.EncodeToString(append(binary.BigEndian.AppendUint32(nil, uint32(cookie)), pairs...))
}

func (r *Reader) get(ctx context.Context, address, path string, into *stripe.Fragment) error {
	var header []byte
	request := client.Request{Method: http.MethodGet, Host: address, Path: path, Idempotent: true}
	request.AnswerField = func(name, value []byte) {
		if string(name) == wire.HeaderFragment {
			header, _ = base64.StdEncoding.AppendDecode(nil, value) // package stripe checks the pairs
		}
	}
	status, body, err := r.Client.Forward(ctx, &request, into.Data)
	switch {
	case err != nil:
		return err
	case status == http.StatusGone: // not 404, which any other program at that address would send
		return stripe.ErrGone
	case status == http.StatusUnprocessableEntity:
		return erasure.ErrDamaged
	case status != http.StatusOK || len(header) < 4:
		return fmt.Errorf("it responds %d: %.200q", status, body)
	}
	into.Cookie, into.Pairs, into.Data = blob.Cookie(binary.BigEndian.Uint32(header)), header[4:], body
	return nil
}

// Buffer implements stripe.Reader. It always lends the same memory.
func (r *Reader) Buffer(bytes int) (buf []byte, release func(), err error) {
	if len(r.buf) < bytes {
		r.buf = make([]byte, bytes)
	}
	return r.buf[:bytes], func() {}, r.Ctx.Err()
}
