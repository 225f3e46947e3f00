package httpx

import (
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/wire"
)

// A server that comes to a request late knows whether its client has gone elsewhere. Others may close their half and wait.
func TestAbandoned(t *testing.T) {
	for name, row := range map[string]struct {
		header string
		leaves bool
		want   bool
	}{
		"gone":            {wire.HeaderWhileConnected + ": 1\r\n", true, true},
		"there":           {wire.HeaderWhileConnected + ": 1\r\n", false, false},
		"does not say so": {"", true, false},
	} {
		t.Run(name, func(t *testing.T) {
			began, left, result := make(chan struct{}), make(chan struct{}), make(chan bool, 1)
			s := start(t, Config{Handler: func(ctx *fasthttp.RequestCtx) {
				close(began)
				<-left
				got := Abandoned(ctx)
				for end := time.Now().Add(deadline); row.want && !got && time.Now().Before(end); { // the news are on their way
					got = Abandoned(ctx)
				}
				result <- got
			}})
			c := dial(t, s.addr).send("PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n" + row.header + "\r\nx")
			<-began
			if row.leaves {
				_ = c.Close()
			}
			close(left)
			if got := <-result; got != row.want {
				t.Errorf("abandoned: %v", got)
			}
		})
	}
}
