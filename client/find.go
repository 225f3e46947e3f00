package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"weed/internal/security/trust"
)

// findTime is how long masters may take to say that they are some.
const findTime = 10 * time.Second

// NoMasterError says that none of the masters answers. One that was not even reached is ErrUnavailable and
// ErrNotReached.
type NoMasterError struct {
	Masters []string // host:port of each that was tried
	Err     error    // why the last one did not
}

// Error names the masters, and the reason in the words of the system.
func (e *NoMasterError) Error() string {
	reason := e.Err.Error()
	if errors.Is(e.Err, trust.ErrStranger) {
		reason = trust.ErrStranger.Error()
	} else if errors.Is(e.Err, trust.ErrOpen) {
		reason = trust.ErrOpen.Error()
	} else if i := strings.LastIndex(reason, ": "); i >= 0 { // before that stands what was dialed
		reason = reason[i+2:]
	}
	return fmt.Sprintf("no master responds at %s: %s", strings.Join(e.Masters, ", "), reason)
}

// Unwrap returns why the last one did not answer.
func (e *NoMasterError) Unwrap() error { return e.Err }

// FindMaster makes sure that there is a master, whether it has a leader or not, before work begins that would fail piece
// by piece. The error is a *NoMasterError, or the context's.
func (c *Client) FindMaster(ctx context.Context) error {
	within, cancel := context.WithTimeout(ctx, findTime)
	defer cancel()
	_, err := c.ClusterStatus(within)
	var none *NoMasterError
	var refused *StatusError
	switch {
	case err == nil || ctx.Err() != nil:
		return ctx.Err()
	case errors.As(err, &none):
		return none
	case within.Err() != nil:
		err = fmt.Errorf("no response within %v", findTime)
	case errors.As(err, &refused) && (refused.Status == http.StatusUnauthorized || refused.Status == http.StatusForbidden):
		c.tokens.forWrites.Store(true)
		return nil // the work may need less than the right to see the status
	case errors.As(err, &refused) && refused.Status == http.StatusNotFound:
		err = errors.New("another kind of server responds")
	}
	return &NoMasterError{Masters: c.cfg.Masters, Err: err}
}
