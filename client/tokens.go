package client

import (
	"context"
	"fmt"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/security/trust"
)

// In a cluster with a secret a blob is written with a token, and perhaps read with one. A client with the secret signs its own. Any
// other gets them from the masters: with an assign, or by a lookup.

// tokens is what a client knows about them.
type tokens struct {
	forWrites, forReads atomic.Bool // the cluster has shown that it wants them
	// assigned holds those of the latest assigns, by cookie. One that was pushed out costs a lookup.
	assigned [1024]atomic.Pointer[assignedToken]
}

type assignedToken struct {
	text  string
	first blob.FileID
	count blob.Key
	at    time.Time
}

// tokenAge is how long the token of an assign is used. Servers accept any token for longer, as clocks may differ.
const tokenAge = 5 * time.Second

func (t *tokens) slot(fid blob.FileID) *atomic.Pointer[assignedToken] {
	return &t.assigned[uint32(fid.Cookie)%uint32(len(t.assigned))]
}

// keep notes the token of an assign.
func (t *tokens) keep(text string, a *Assignment) {
	if first, err := blob.ParseFileID(a.FID); err == nil {
		t.forWrites.Store(true)
		t.slot(first).Store(&assignedToken{text, first, blob.Key(a.Count), time.Now()})
	}
}

// find returns the token that came with a fid, "" if there is none.
func (t *tokens) find(fid blob.FileID) string {
	a := t.slot(fid).Load()
	if a == nil || a.first.Volume != fid.Volume || a.first.Cookie != fid.Cookie || fid.Key-a.first.Key >= a.count || time.Since(a.at) > tokenAge {
		return ""
	}
	return a.text
}

// wanted returns the flag that says whether a request needs a token.
func (t *tokens) wanted(o *outgoing) *atomic.Bool {
	if o.use == trust.Read {
		return &t.forReads
	}
	return &t.forWrites
}

// authorize gives a request its Authorization field: a token for a blob, or else the client's key.
func (c *Client) authorize(ctx context.Context, o *outgoing) error {
	if o.fid == "" {
		if c.login != "" && c.mayGetKey(ctx, o.host) {
			o.authorization = c.login
		}
		return nil
	}
	if !c.tokens.wanted(o).Load() {
		return nil
	}
	fid, err := blob.ParseFileID(o.fid)
	if err != nil {
		return invalid("fid %.100q", o.fid)
	}
	token := ""
	if c.cfg.Trust != nil {
		token = c.cfg.Trust.Sign(o.use, fid, 1, trust.Life)
	} else if o.use == trust.Write {
		token = c.tokens.find(fid)
	}
	if token == "" {
		token, err = c.lookUpToken(ctx, o)
	}
	o.authorization = "Bearer " + token
	return err
}

func (c *Client) lookUpToken(ctx context.Context, o *outgoing) (token string, err error) {
	kind := map[trust.Use]string{trust.Read: "&read=yes", trust.Manifest: "&cm=true"}[o.use]
	err = c.callMaster(ctx, outgoing{method: fasthttp.MethodGet, path: "/dir/lookup?fileId=" + url.QueryEscape(o.fid) + kind, idempotent: true, given: &token}, nil)
	if err == nil && token == "" {
		action := "Blobs"
		if o.use == trust.Read {
			action = "ReadBlobs"
		}
		err = &StatusError{Status: fasthttp.StatusUnauthorized, URL: o.host + o.path,
			Message: "the masters give this client no token: it needs the secret of the cluster, or the key of a user with the action " + action}
	}
	if err != nil {
		return "", fmt.Errorf("get a token: %w", err)
	}
	return token, nil
}

// wantsToken reports whether a server asks for the token of a request that had none, and that can be sent again. From then on all
// of its kind have one.
func (c *Client) wantsToken(cn *conn, o *outgoing) bool {
	if o.fid == "" || o.authorization != "" || cn.head.StatusCode() != fasthttp.StatusUnauthorized {
		return false
	}
	c.tokens.wanted(o).Store(true)
	return o.stream.rewind()
}
