package httpx

import (
	"errors"
	"net/url"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"weed/internal/security/auth"
	"weed/internal/wire"
)

// A Proof is how the sender of a request has shown who it is.
type Proof uint8

// The proofs.
const (
	NoProof Proof = iota
	ByToken
	ByKey
	ByCertificate
	BySecret
)

// A Caller is the sender of a request.
type Caller struct {
	Proof Proof
	Name  string    // for logs and tokens
	Key   string    // as auth.Users takes it
	User  auth.User // nil has no rights
	Err   error     // auth.ErrLogin, or why its key can't be checked now
}

// May reports whether the caller has a right: see auth.User.
func (c *Caller) May(right auth.Right, path string) bool {
	return c.Proof == BySecret || c.User != nil && c.User.May(right, path)
}

// exchange is what is known of the request that a connection serves.
type exchange struct {
	caller  Caller   // without a name until somebody asks for it
	names   []string // see Concerns
	trace   string   // see Trace
	hasForm bool     // ReadForm has read the body
	untimed bool     // see Untimed
}

func exchangeOf(ctx *fasthttp.RequestCtx) *exchange {
	if c, ok := connOf(ctx.Conn()); ok {
		return &c.exchange
	}
	return &exchange{}
}

// SetCaller is for handlers that check a token or a signature by themselves.
func SetCaller(ctx *fasthttp.RequestCtx, c Caller) { exchangeOf(ctx).caller = c }

// Caller returns who has sent a request. It is good until that is answered.
func (g *Guard) Caller(ctx *fasthttp.RequestCtx) *Caller {
	c := &exchangeOf(ctx).caller
	if c.Name == "" {
		*c = g.identify(ctx)
	}
	return c
}

// Names of callers that are no users. A user's name has no blank.
const (
	anonymous    = "anonymous"
	SecretHolder = "the cluster's secret"
	wrongLogin   = "a wrong login"
)

func (g *Guard) identify(ctx *fasthttp.RequestCtx) Caller {
	if Trusted(ctx) {
		if name, err := url.QueryUnescape(string(ctx.Request.Header.Peek(wire.HeaderCaller))); err == nil && name != "" {
			return Caller{Proof: BySecret, Name: name} // another server has judged it
		}
		return Caller{Proof: BySecret, Name: SecretHolder}
	}
	c := Caller{Name: anonymous}
	if t, ok := ctx.Conn().(*tlsConn); ok && t.certificate != nil {
		name := t.certificate.Subject.CommonName
		c = Caller{Proof: ByCertificate, Name: "certificate " + name, Key: auth.UserKey(name)}
	}
	if g == nil || g.Users == nil {
		return c
	}
	accessKey, secret, given := auth.Credentials(string(ctx.Request.Header.Peek(fasthttp.HeaderAuthorization)))
	if !given {
		c.User = g.Users.User(c.Key)
		return c
	}
	accessKey = auth.WithToken(accessKey, string(ctx.Request.Header.Peek(auth.HeaderSessionToken)))
	known, err := g.Users.Knows(accessKey, secret)
	switch {
	case err != nil:
		return Caller{Name: anonymous, Err: err}
	case !known:
		return g.WrongLogin(ctx)
	}
	user := g.Users.User(accessKey)
	return Caller{Proof: ByKey, Name: user.Who(), Key: accessKey, User: user}
}

// WrongLogin counts a request with wrong credentials, holds it up, and returns its caller. That has no access key: people type
// secrets into the wrong field.
func (g *Guard) WrongLogin(ctx *fasthttp.RequestCtx) Caller {
	if g != nil && g.Brake != nil {
		time.Sleep(g.Brake.Failed(addressOf(ctx), time.Now()))
	}
	return Caller{Name: wrongLogin, Err: auth.ErrLogin}
}

// Register adds the count of wrong logins to a server's metrics. Servers of one process may share a registry.
func (g *Guard) Register(r prometheus.Registerer) {
	register := func(c prometheus.Collector) {
		if err := r.Register(c); err != nil && !errors.As(err, &prometheus.AlreadyRegisteredError{}) {
			panic(err) // only for a malformed name
		}
	}
	if g != nil && g.Brake != nil {
		register(g.Brake)
	}
	if g != nil && g.Certificates != nil {
		register(g.Certificates)
	}
}
