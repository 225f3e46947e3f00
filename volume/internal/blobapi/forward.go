package blobapi

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/replica"
	"weed/replication"
	"weed/storage"
	"weed/volume/internal/core"
)

// passTimeout bounds a forwarded write. The primary responds sooner than that.
const passTimeout = 15 * time.Second

// notPassedOn are the request headers that belong to the connection, and are not forwarded.
var notPassedOn = map[string]bool{
	fasthttp.HeaderHost: true, fasthttp.HeaderConnection: true, fasthttp.HeaderContentLength: true,
	fasthttp.HeaderTransferEncoding: true, fasthttp.HeaderExpect: true, fasthttp.HeaderTE: true, fasthttp.HeaderUpgrade: true,
	fasthttp.HeaderContentType: true, "Keep-Alive": true, wire.HeaderCaller: true, wire.HeaderServer: true,
}

// passedOn returns the request to forward to another server, with mark as its first header and without its body. It has the path as this server has
// read it, and not the client's own text. The other server trusts this server's check of the token, and could find another blob in that text.
func (s *Handler) passedOn(ctx *fasthttp.RequestCtx, mark string) client.Request {
	r := client.Request{
		Method: string(ctx.Method()), Path: string(ctx.URI().RequestURI()), Header: []client.Field{{Name: mark, Value: "1"}},
	}
	for name, value := range ctx.Request.Header.All() {
		if !notPassedOn[string(name)] {
			r.Header = append(r.Header, client.Field{Name: string(name), Value: string(value)})
		}
	}
	if g := s.node.Guard; g.Closed() && !httpx.IsRead(ctx) { // for the audit log of the other server, which sees only our secret
		r.Header = append(r.Header, client.Field{Name: wire.HeaderCaller, Value: url.QueryEscape(g.Caller(ctx).Name)})
	}
	return r
}

var primarySilent = outage.Kind{Began: "the primary of a volume did not respond", Over: "the primary of a volume responds again"}

// passOn forwards a write to the volume's primary. It returns false if this server is the primary.
func (s *Handler) passOn(ctx *fasthttp.RequestCtx, id blob.VolumeID, body []byte) bool {
	r := s.node.Store.Member(id)
	if r == nil || s.node.Leads(id) {
		return false
	}
	if r.Status().Config.Primary == "" || len(ctx.Request.Header.Peek(wire.HeaderPassedOn)) > 0 {
		s.fail(ctx, replication.ErrNotPrimary)
		return true
	}
	request := s.passedOn(ctx, wire.HeaderPassedOn)
	request.Header[0].Value = ageOf(ctx)
	request.Body, request.ContentType = body, string(ctx.Request.Header.ContentType())
	request.AnswerField = func(name, value []byte) {
		switch string(name) {
		case fasthttp.HeaderETag, fasthttp.HeaderRetryAfter, fasthttp.HeaderAcceptEncoding, wire.HeaderRefusal:
			ctx.Response.Header.SetBytesKV(name, value)
		}
	}
	request.Header = append(request.Header, client.Field{Name: wire.HeaderWhileConnected, Value: "1"}, client.Field{Name: wire.HeaderServer})
	addressee := &request.Header[len(request.Header)-1].Value
	within, cancel := context.WithTimeout(context.Background(), passTimeout)
	defer cancel()
	for {
		status := r.Status()
		request.Host, *addressee = s.node.AddressOf(status.Config.Primary), string(status.Config.Primary)
		attempt, end := r.WhileMember(within, status.Config.Primary)
		code, answer, err := s.node.Client.Forward(attempt, &request, nil)
		end()
		if err == nil && code == fasthttp.StatusMisdirectedRequest {
			err = fmt.Errorf("%w: another server has its address", client.ErrNotReached)
		}
		if err == nil {
			if s.node.Troubles.Any() {
				s.node.Troubles.Note(&primarySilent, request.Host, nil, "primary", request.Host)
			}
			answerJSON(ctx, code, answer)
			return true
		}
		s.node.Troubles.Note(&primarySilent, request.Host, err, "primary", request.Host, "volume", id)
		switch reached := !errors.Is(err, client.ErrNotReached); {
		case reached:
			// The write is not retried: it may be committed, and a retry could then overwrite a newer write. A paused primary that reads the
			// request only now finds the connection closed, and appends nothing.
			s.fail(ctx, storage.ErrOutcomeUnknown)
			return true
		case !r.AwaitEpoch(status.Config.Epoch+1, core.ReadPatience): // the group is about to notice that the primary is dead
			s.fail(ctx, replication.ErrNotPrimary)
			return true
		case s.node.Leads(id):
			return false
		}
	}
}

// copyPlace is a copy of a volume on a server.
type copyPlace struct {
	volume blob.VolumeID
	server string
}

var otherSilent = outage.Kind{Began: "another copy does not respond to a read either"}

// answerFromOther serves a read from another copy, for a blob that is damaged here and can't be repaired. It returns false, and has sent
// nothing, if no other copy responds.
func (s *Handler) answerFromOther(ctx *fasthttp.RequestCtx, r *replica.Member, id blob.FileID) bool {
	if len(ctx.Request.Header.Peek(wire.HeaderPassedOn)) > 0 {
		return false
	}
	request := s.passedOn(ctx, wire.HeaderPassedOn)
	for _, other := range s.node.OthersOf(r.Volume()) {
		request.Host = other
		response, err := fetch(&request, func(within context.Context) (int, *client.Download, error) {
			return s.node.Client.ForwardRead(within, id.String(), &request)
		})
		if err == nil && settlesRead(response.status) {
			response.send(ctx)
			return true
		}
		if err == nil {
			_ = response.Close()
			err = fmt.Errorf("it responded %d", response.status)
		}
		s.node.Troubles.Note(&otherSilent, copyPlace{r.Volume(), other}, err, "volume", r.Volume(), "server", other)
	}
	return false
}

// settlesRead reports whether another copy's response to a read is final.
func settlesRead(status int) bool {
	switch status {
	case fasthttp.StatusOK, fasthttp.StatusPartialContent, fasthttp.StatusNotModified, fasthttp.StatusNotFound,
		fasthttp.StatusPreconditionFailed, fasthttp.StatusRequestedRangeNotSatisfiable:
		return true
	}
	return false
}
