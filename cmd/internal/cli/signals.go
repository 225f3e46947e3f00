package cli

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/golang/glog"
)

// SignalError is the cause of a context that a signal has cancelled.
type SignalError struct{ signal os.Signal }

func (e *SignalError) Error() string { return fmt.Sprintf("stopped by signal: %v", e.signal) }

// ExitCode is what a shell reports of a process that the signal has killed.
func (e *SignalError) ExitCode() int {
	if number, ok := e.signal.(syscall.Signal); ok {
		return 128 + int(number)
	}
	return 1
}

// SignalEcho is the time within which the first signal may arrive again without being taken for a second one:
// timeout(1) and others send it to the process and to its group.
const SignalEcho = 50 * time.Millisecond

// SignalContext returns a context that the first SIGINT or SIGTERM cancels, with a *SignalError as the cause;
// a second signal ends the process at once. stop gives the signals back and must be called.
func SignalContext(parent context.Context) (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(parent)
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		heedSignals(signals, cancel, os.Exit)
	}()
	return ctx, func() {
		signal.Stop(signals)
		close(signals)
		<-ended
		cancel(nil)
	}
}

// Hangups makes SIGHUP harmless for the rest of the process's life, and returns the channel that receives it. The channel keeps one
// signal, so a reload that is requested during the start or during another reload is not lost.
var Hangups = sync.OnceValue(func() <-chan os.Signal {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	return hangups
})

// heedSignals calls cancel for the first signal and exit for the second, until signals is closed.
func heedSignals(signals <-chan os.Signal, cancel context.CancelCauseFunc, exit func(code int)) {
	first, ok := <-signals
	if !ok {
		return
	}
	at := time.Now()
	NewLogger().Info(first.String() + ": finishing; the next signal ends the process at once")
	cancel(&SignalError{first})
	for s := range signals {
		if s == first && time.Since(at) < SignalEcho {
			continue
		}
		NewLogger().Warn(s.String() + ", the second signal: exit without waiting for requests")
		glog.Flush()
		exit((&SignalError{s}).ExitCode())
	}
}
