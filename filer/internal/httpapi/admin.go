package httpapi

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weed/filer/internal/buckets"
	"weed/filer/internal/fsck"
	"weed/filer/internal/rules"
	"weed/filer/internal/tree"
	"weed/filer/objects"
	"weed/internal/http/httpx"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// serveConf serves /.weed/conf. GET returns the rules. POST replaces them, if the body names their current version.
func (a adminRoutes) serveConf(r *call) {
	var err error
	var warnings []string
	if r.method == http.MethodPost {
		warnings, err = a.Rules.Replace(r.ctx, r.body())
	} else {
		err = a.Rules.Read(r.ctx)
	}
	if err != nil {
		a.fail(r, err)
		return
	}
	now := *a.Rules.Current()
	if now.Rules == nil {
		now.Rules = []rules.Rule{}
	}
	now.Warnings = slices.Concat(warnings, a.Rules.Idle(r.ctx, &now))
	httpx.JSON(r.http, http.StatusOK, &now)
}

// serveConvert answers POST /.weed/convert: see wire.PathFilerConvert.
func (a adminRoutes) serveConvert(r *call) {
	name := r.query.Get("bucket")
	var c *buckets.Conversion
	err := buckets.CheckName(name)
	if err == nil {
		err = a.rights.requireAdminOf(r, &objects.Bucket{Name: name}, opAdminister)
	}
	if err == nil {
		c, err = a.Buckets.Convert(r.ctx, name)
	}
	if err != nil {
		a.fail(r, err)
		return
	}
	a.answerLines(r, func(ctx context.Context, emit emitter) {
		say := func(now wire.Conversion) {
			now.Objects, now.Aside = c.Progress()
			emit(&now, true)
		}
		var background sync.WaitGroup
		reporting, stop := context.WithCancel(ctx)
		background.Go(func() {
			for pause.For(reporting, buckets.ProgressInterval) {
				say(wire.Conversion{})
			}
		})
		err := c.Run(ctx)
		stop()
		background.Wait()
		if err != nil {
			say(wire.Conversion{Failure: err.Error()})
			return
		}
		say(wire.Conversion{Done: true})
	})
}

// serveVerify answers POST /.weed/verify: see wire.PathFilerVerify.
func (a adminRoutes) serveVerify(r *call) {
	opts, err := parseVerify(r.query)
	if err == nil {
		err = a.rights.requireAdminIfBuckets(r) // the output names objects, and a fix deletes chunks
	}
	var unreadable io.Reader = strings.NewReader(r.query.Get("unreadable"))
	if err == nil && r.query.Get("unreadable") == wire.UnreadableInBody {
		err, unreadable = r.wantsBody(), r.body()
	}
	var v *fsck.Run
	if err == nil {
		v, err = a.Checker.Begin(opts, unreadable)
	}
	if err != nil {
		a.fail(r, err)
		return
	}
	a.answerLines(r, func(ctx context.Context, emit emitter) {
		v.Execute(ctx, a.Serving, func(e *wire.VerifyEvent) { emit(e, e.Progress != nil || e.Result != nil) })
	})
}

func parseVerify(q url.Values) (fsck.Options, error) {
	v := fsck.Options{Grace: 10 * time.Minute, Fix: isTrue(q.Get("fix")), Move: isTrue(q.Get("moveDangling")), Indexes: isTrue(q.Get("indexes"))}
	if text := q.Get("graceSeconds"); text != "" {
		n, err := strconv.ParseUint(text, 10, 31)
		if err != nil {
			return v, fmt.Errorf("%w graceSeconds %.40q: give a number of seconds", tree.ErrParameter, text)
		}
		v.Grace = time.Duration(n) * time.Second
	}
	if text := q.Get("maxDelete"); text != "" {
		n, err := strconv.ParseUint(text, 10, 63)
		if err != nil || !v.Fix {
			return v, fmt.Errorf("%w maxDelete %.40q: give a number of chunks, and fix=true", tree.ErrParameter, text)
		}
		v.Most = int64(n)
	}
	if v.Move && !v.Fix {
		return v, fmt.Errorf("%w moveDangling: it needs fix=true", tree.ErrParameter)
	}
	return v, nil
}
