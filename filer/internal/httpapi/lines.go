package httpapi

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"sync"

	"weed/internal/http/httpx"
)

// emitter sends an event as a line of JSON. An urgent event flushes all buffered lines.
type emitter func(event any, urgent bool)

// answerLines streams the events of work as the response. The context of work ends when the client disconnects or the filer starts to shut down.
func (a *Server) answerLines(r *call, work func(context.Context, emitter)) {
	ctx, cancel := context.WithCancel(a.Serving)
	body, out := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		var mu sync.Mutex // serializes writes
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

// liveLines is the response body of answerLines.
type liveLines struct {
	*io.PipeReader
	cancel context.CancelFunc
	done   chan struct{}
}

// Close cancels the work and waits for it.
func (l *liveLines) Close() error {
	_ = l.PipeReader.Close()
	l.cancel()
	<-l.done
	return nil
}
