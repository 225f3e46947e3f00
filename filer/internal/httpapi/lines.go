package httpapi

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"sync"

	"weed/internal/httpx"
)

// teller sends an event as a line of JSON. One that is urgent takes those before along at once.
type teller func(event any, urgent bool)

// answerLines answers with the events of work, while it goes on. Its context ends when nobody listens any more, or the
// filer begins to end.
func (a *Server) answerLines(r *call, work func(context.Context, teller)) {
	ctx, cancel := context.WithCancel(a.Serving)
	body, out := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		var mu sync.Mutex // around writes
		buffered := bufio.NewWriter(out)
		lines := json.NewEncoder(buffered)
		lines.SetEscapeHTML(false)
		work(ctx, func(event any, urgent bool) {
			mu.Lock()
			defer mu.Unlock()
			err := lines.Encode(event)
			if urgent {
				err = errors.Join(err, buffered.Flush())
			}
			if err != nil {
				cancel()
			}
		})
		_ = out.CloseWithError(buffered.Flush())
	}()
	r.set("Content-Type", mimeLines)
	httpx.Unsized(r.http, &liveLines{PipeReader: body, cancel: cancel, done: done})
}

const mimeLines = "application/x-ndjson"

// liveLines is the body of such an answer.
type liveLines struct {
	*io.PipeReader
	cancel context.CancelFunc
	done   chan struct{}
}

// Close ends the work.
func (l *liveLines) Close() error {
	_ = l.PipeReader.Close()
	l.cancel()
	<-l.done
	return nil
}
