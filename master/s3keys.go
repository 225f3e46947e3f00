package master

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"weed/internal/httpx"
	"weed/internal/wire"
	"weed/master/state"
)

// serveS3Keys answers GET /internal/s3/keys. Gateways ask every second: those that know the revision get two words.
func (t *term) serveS3Keys(ctx *fasthttp.RequestCtx) {
	now := t.machine.S3Keys()
	answer := wire.S3Keys{Cluster: t.clusterID().String(), Revision: now.Revision}
	args := ctx.QueryArgs()
	if string(args.Peek("cluster")) != answer.Cluster || string(args.Peek("revision")) != strconv.FormatUint(now.Revision, 10) {
		answer.Keys = make([]wire.S3Key, len(now.Keys))
		for i, k := range now.Keys {
			answer.Keys[i] = wire.S3Key(*k)
		}
	}
	httpx.JSON(ctx, fasthttp.StatusOK, answer)
}

// serveS3KeyPut answers POST /internal/s3/keys/put.
func (t *term) serveS3KeyPut(ctx *fasthttp.RequestCtx) {
	t.changeS3Keys(ctx, func(c *wire.S3KeyChange) state.Command[uint64] { return state.PutS3Key(c.Revision, state.S3Key(c.Key)) })
}

// serveS3KeyRemove answers POST /internal/s3/keys/remove.
func (t *term) serveS3KeyRemove(ctx *fasthttp.RequestCtx) {
	t.changeS3Keys(ctx, func(c *wire.S3KeyChange) state.Command[uint64] { return state.RemoveS3Key(c.Revision, c.Key.AccessKey) })
}

func (t *term) changeS3Keys(ctx *fasthttp.RequestCtx, command func(*wire.S3KeyChange) state.Command[uint64]) {
	body, err := httpx.ReadBody(ctx, t.beats, formLimit)
	if err != nil {
		t.fail(ctx, err)
		return
	}
	var change wire.S3KeyChange
	err = json.Unmarshal(body.Bytes, &change)
	body.Release()
	if err != nil {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "malformed change of S3 keys: "+err.Error())
		return
	}
	httpx.Concerns(ctx, change.Key.AccessKey)
	if k := &change.Key; k.Identity != "" {
		httpx.Concerns(ctx, fmt.Sprintf("name=%s actions=%s disabled=%v", k.Identity, strings.Join(k.Actions, ","), k.Disabled))
	}
	if t.machine.S3Keys().Revision == 0 { // else all masters knew the command when it was first used
		if lacking := t.mastersLacking(state.S3KeyKind); len(lacking) > 0 {
			t.fail(ctx, fmt.Errorf("%w yet: the masters %s don't know keys of S3 clients: upgrade them, or take them out with "+
				"cluster.remove if they are gone", errRefused, strings.Join(lacking, ", ")))
			return
		}
	}
	revision, err := propose(t.ctx, t.store, command(&change))
	if errors.Is(err, state.ErrExhausted) {
		err = fmt.Errorf("%w for another key: there are %d, so delete one first", errNoRoom, state.MaxS3Keys)
	}
	if err != nil {
		t.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, wire.S3Keys{Cluster: t.clusterID().String(), Revision: revision})
}
