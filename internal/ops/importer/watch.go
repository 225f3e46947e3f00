package importer

import (
	"context"
	"io"
	"time"
)

// stallTime is how long the import waits for the next byte from the source or the cluster.
const stallTime = 2 * time.Minute

// A watchdog ends a context when one wait for a server takes too long.
type watchdog struct {
	timer  *time.Timer
	cancel context.CancelCauseFunc
}

// watch begins with a wait. cause is the error of a request that the watchdog ends.
func watch(ctx context.Context, cause error) (context.Context, *watchdog) {
	ctx, cancel := context.WithCancelCause(ctx)
	return ctx, &watchdog{time.AfterFunc(stallTime, func() { cancel(cause) }), cancel}
}

func (w *watchdog) wait() { w.timer.Reset(stallTime) }

func (w *watchdog) rest() { w.timer.Stop() }

func (w *watchdog) end() {
	w.rest()
	w.cancel(nil)
}

// hooked calls a function before each Read, and another after it.
type hooked struct {
	r             io.Reader
	before, after func()
}

func (h hooked) Read(p []byte) (int, error) {
	h.before()
	defer h.after()
	return h.r.Read(p)
}
