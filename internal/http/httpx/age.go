package httpx

import (
	"time"

	"github.com/valyala/fasthttp"
)

// Age returns how long ago the first byte of a request arrived. A handler starts later, after the beginning of the body.
func Age(ctx *fasthttp.RequestCtx) time.Duration {
	if c, ok := connOf(ctx.Conn()); ok {
		return time.Since(c.began)
	}
	return 0
}
