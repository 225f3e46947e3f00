package follow

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"weed/internal/cluster/live"
	"weed/internal/wire"
)

// maxLineBytes holds the longest record, with every character escaped.
const maxLineBytes = 128 << 10

var (
	errSilent = errors.New("it does not respond")
	errEnded  = errors.New("the connection has ended")
)

type credentials struct{ accessKey, secret string }

// A refusal is a response that is no trace.
type refusal struct {
	status int
	text   string
}

func (r *refusal) Error() string { return r.text }

// statusOf returns the status of a refusal, and 0 for any other error.
func statusOf(err error) int {
	if r := (*refusal)(nil); errors.As(err, &r) {
		return r.status
	}
	return 0
}

// stream reads the trace of one server until it ends, and returns the reason.
func (f *follower) stream(ctx context.Context, address string, key *credentials) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(timeout, func() { cancel(errSilent) })
	defer silence.Stop()
	body, err := f.open(ctx, address, key)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	defer body.Close()
	lines := bufio.NewScanner(body)
	lines.Buffer(nil, maxLineBytes)
	for first := true; lines.Scan(); first = false {
		silence.Stop() // a slow sink is not the server's fault
		var line live.Line
		if json.Unmarshal(lines.Bytes(), &line) != nil {
			break
		}
		if first {
			f.report(address, nil)
		}
		f.deliver(address, &line)
		silence.Reset(timeout)
	}
	return cmp.Or(context.Cause(ctx), errEnded)
}

func (f *follower) deliver(address string, line *live.Line) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if line.Dropped > 0 {
		f.sink.Dropped(address, line.Dropped)
	}
	if line.Record != nil {
		line.Record.Server = address
		f.sink.Record(line.Record)
	}
}

func (f *follower) open(ctx context.Context, address string, key *credentials) (io.ReadCloser, error) {
	base := strings.TrimSuffix(address, "/")
	if !strings.Contains(base, "://") {
		if base = "http://" + address; f.TLS != nil && f.Trust == nil {
			base = "https://" + address
		}
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, base+live.Path+"?"+f.Filter.Query(), http.NoBody)
	if err != nil {
		return nil, err
	}
	r.Header.Set(live.Header, "1")
	if key != nil {
		r.SetBasicAuth(key.accessKey, key.secret)
	}
	response, err := f.transport.RoundTrip(r)
	if failed := (*net.OpError)(nil); errors.As(err, &failed) {
		return nil, failed.Err // without the local port, which would make each attempt a new problem
	} else if err != nil {
		return nil, err
	}
	if response.StatusCode == http.StatusOK && response.Header.Get("Content-Type") == live.ContentType {
		return response.Body, nil
	}
	defer response.Body.Close()
	var said wire.Error
	// An older filer has no such path, and an older gateway takes the path for a bucket and answers in XML.
	if json.NewDecoder(io.LimitReader(response.Body, 4<<10)).Decode(&said) != nil || said.Error == "" || response.StatusCode == http.StatusNotFound {
		return nil, &refusal{http.StatusNotFound, fmt.Sprintf("it serves no trace (status %d): upgrade it if it runs an older release", response.StatusCode)}
	}
	return nil, &refusal{response.StatusCode, said.Error}
}
