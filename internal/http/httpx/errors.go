package httpx

import (
	"errors"
	"log/slog"
	"strconv"

	"github.com/valyala/fasthttp"

	"weed/internal/wire"
)

// ErrorRow says how failures of one kind are answered.
type ErrorRow struct {
	Kind              error // what errors.Is compares with
	Status            int
	Refusal           wire.Refusal // "" if the status says enough
	Text              string       // for the client: what to do; "" shows the error's own
	RetryAfterSeconds int          // 0 sends no header
	Logged            bool         // the operator hears of it, with the error's own text
}

// Detailed is an error that tells the client more than the text of its row, which clients may compare as a whole: the
// answer has it in a field of its own.
type Detailed interface {
	error
	Detail() string
}

// ErrorTable maps the errors of a server to answers; the first row that fits counts. The errors of this
// package need no rows.
type ErrorTable []ErrorRow

// bodyErrors are the rows for the errors of this package.
var bodyErrors = ErrorTable{
	{Kind: ErrTooLarge, Status: fasthttp.StatusRequestEntityTooLarge, Text: "the body is larger than this server accepts: send less, or raise its limit"},
	{Kind: ErrBusy, Status: fasthttp.StatusTooManyRequests, Text: "too many uploads are in flight: try again in a moment", RetryAfterSeconds: 1},
	{Kind: ErrBodyTimeout, Status: fasthttp.StatusRequestTimeout, Text: "the body did not arrive in time: send it again over a faster connection"},
	{Kind: ErrBodyBroken, Status: fasthttp.StatusBadRequest, Text: "the body ended early or is malformed: send it again"},
}

// unknownError is for what no table knows: its text is not for clients.
var unknownError = ErrorRow{Status: fasthttp.StatusInternalServerError, Text: "the server failed on this request: its log says why", Logged: true}

// Fail answers a request that failed with err, wrapped or not, by the row that fits. Without one it answers 500,
// and only log hears what has happened. Headers that the handler has set stay.
func (t ErrorTable) Fail(ctx *fasthttp.RequestCtx, log *slog.Logger, err error) {
	row := t.Find(err)
	if row.Logged {
		log.Error("request failed", "method", string(ctx.Method()), "path", string(ctx.Path()), "error", err)
	}
	row.Answer(ctx, err)
}

// Find returns the row that fits, or one that answers 500.
func (t ErrorTable) Find(err error) *ErrorRow {
	for _, table := range [...]ErrorTable{bodyErrors, t} {
		for i := range table {
			if errors.Is(err, table[i].Kind) {
				return &table[i]
			}
		}
	}
	return &unknownError
}

// Explain returns what Fail answers, for a caller that has no connection: the row that fits, with the text for the client.
func (t ErrorTable) Explain(err error) ErrorRow {
	row := *t.Find(err)
	row.Text = row.text(err)
	return row
}

func (r *ErrorRow) text(err error) string {
	if r.Text == "" {
		return err.Error()
	}
	return r.Text
}

// Answer answers a request that failed with err by this row.
func (r *ErrorRow) Answer(ctx *fasthttp.RequestCtx, err error) {
	text := r.text(err)
	SetRefusal(ctx, r.Refusal)
	if r.RetryAfterSeconds > 0 {
		ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, strconv.Itoa(r.RetryAfterSeconds))
	}
	if more := Detailed(nil); errors.As(err, &more) {
		JSON(ctx, r.Status, wire.Error{Error: text, Detail: more.Detail()})
		return
	}
	Error(ctx, r.Status, text)
}

// SetRefusal adds the kind of a refusal to the response, unless the kind is "".
func SetRefusal(ctx *fasthttp.RequestCtx, kind wire.Refusal) {
	if kind != "" {
		ctx.Response.Header.Set(wire.HeaderRefusal, string(kind))
	}
}
