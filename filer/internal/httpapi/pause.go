package httpapi

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"weed/filer/internal/tree"
	"weed/internal/meta/paused"
	"weed/internal/wire"
)

// maxOrderBytes bounds the JSON of an administrator's request.
const maxOrderBytes = 32 << 10

// readJSON reads a small request body.
func readJSON[T any](r *call, into *T) error {
	if err := r.wantsBody(); err != nil {
		return err
	}
	d := json.NewDecoder(io.LimitReader(r.body(), maxOrderBytes))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return fmt.Errorf("%w: the JSON of the body can't be read: %.200v", tree.ErrParameter, err)
	}
	return nil
}

// servePause answers wire.PathPause.
func (a adminRoutes) servePause(r *call) {
	reason, version, err := a.Store.Setting(r.ctx, paused.Setting)
	now := wire.Pause{Reason: string(reason)}
	if err == nil && r.method == http.MethodPost {
		if err = readJSON(r, &now); err == nil && !paused.Valid(now.Reason) {
			err = fmt.Errorf("%w: a reason is one line of at most %d bytes", tree.ErrParameter, paused.MaxReasonBytes)
		}
		if err == nil && now.Reason != string(reason) {
			_, err = a.Store.SetSetting(r.ctx, paused.Setting, version, []byte(now.Reason))
		}
	}
	answerOrFail(a.Server, r, &now, err)
}
