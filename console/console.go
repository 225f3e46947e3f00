// Package console is the pages at /ui/ of every master.
//
// It is a client of its own master and of filers, and its actions are commands of package shell, so both warn alike. It owns logins,
// running actions and a day of history, all in bounded memory. It changes nothing without a login and a form token, and never
// serves what users have stored as a page.
package console

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"html/template"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/auth"
	"weed/internal/httpx"
	"weed/internal/trust"
	"weed/internal/wire"
)

// Config says what a Console works with.
type Config struct {
	Client       *client.Client // of the master that serves it
	Guard        *httpx.Guard   // of that master
	Trust        *trust.Trust   // nil if there is no secret
	Users        auth.Users     // nil if there are none
	PasswordFile string         // is made when somebody first wants to log in
	Version      string
}

// Console serves the pages.
type Console struct {
	cfg      Config
	ctx      context.Context // ends with Close
	end      context.CancelFunc
	work     sync.WaitGroup
	forms    *httpx.Budget
	sessions sessions
	jobs     jobs
	history  history
	sizes    bucketSizes
	key      atomic.Pointer[serverKey] // nil until an administrator gives one
	overview cached[wire.Overview]
	volumes  cached[[]client.Volume]
}

// Start returns a Console that records history until ctx ends. The caller closes it.
func Start(ctx context.Context, cfg Config) *Console {
	c := &Console{cfg: cfg, forms: httpx.NewBudget(4<<20, 0)}
	c.ctx, c.end = context.WithCancel(ctx)
	c.overview.fetch, c.volumes.fetch = cfg.Client.Overview, c.fetchVolumes
	c.sizes.wanted, c.sizes.count = make(chan struct{}, 1), c.countBuckets
	c.work.Go(c.record)
	c.work.Go(c.recordBuckets)
	return c
}

// Close ends running actions, and waits for them.
func (c *Console) Close() {
	c.end()
	c.work.Wait()
}

// A level is what a visitor may do.
type level int

const (
	stranger level = iota
	viewer
	admin
)

// A route fills in the page of a visit, or answers by itself.
type route struct {
	needs level
	serve func(*visit) error
}

var routes = map[string]route{
	"GET /ui/":            {viewer, (*visit).showOverview},
	"GET /ui/servers":     {viewer, (*visit).showServers},
	"GET /ui/server":      {viewer, (*visit).showServer},
	"GET /ui/volumes":     {viewer, (*visit).showVolumes},
	"GET /ui/volume":      {viewer, (*visit).showVolume},
	"GET /ui/collections": {viewer, (*visit).showCollections},
	"GET /ui/collection":  {viewer, (*visit).showCollection},
	"GET /ui/buckets":     {admin, (*visit).showBuckets},
	"GET /ui/files":       {admin, (*visit).showFiles},
	"GET /ui/content":     {admin, (*visit).download},
	"PUT /ui/content":     {admin, (*visit).upload},
	"POST /ui/key":        {admin, (*visit).takeKey},
	"GET /ui/users":       {admin, (*visit).showUsers},
	"POST /ui/actions":    {admin, (*visit).startJob},
	"GET /ui/actions":     {admin, (*visit).showJobs},
	"GET /ui/action":      {admin, (*visit).showJob},
	"POST /ui/action":     {admin, (*visit).answerJob},
	"GET /ui/login":       {stranger, (*visit).showLogin},
	"POST /ui/login":      {stranger, (*visit).logIn},
	"POST /ui/logout":     {viewer, (*visit).logOut},
	"GET /ui/style.css":   {stranger, asset("style.css", "text/css")},
	"GET /ui/live.js":     {stranger, asset("live.js", "text/javascript")},
}

//go:embed assets
var assets embed.FS

var layout = sync.OnceValue(func() *template.Template { return template.Must(template.ParseFS(assets, "assets/page.html")) })

func asset(name, kind string) func(*visit) error {
	return func(v *visit) error {
		content, err := assets.ReadFile("assets/" + name)
		v.http.Success(kind+"; charset=utf-8", content)
		v.answered = true
		return err
	}
}

// visit is one request.
type visit struct {
	*Console
	page
	http     *fasthttp.RequestCtx
	asking   context.Context // bounds what a page waits for
	session  *session        // nil without a login
	filer    string          // the address that openFiler has chosen
	answered bool            // not with the page
}

// refusal is an error with the status of its page.
type refusal struct {
	status int
	text   string
}

func (r *refusal) Error() string { return r.text }

const (
	patience  = 10 * time.Second
	formBytes = 16 << 10
	policy    = "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self' data:; connect-src 'self'; form-action 'self'; " +
		"frame-ancestors 'none'; base-uri 'none'"
)

// Serve answers a request below /ui/.
func (c *Console) Serve(ctx *fasthttp.RequestCtx) {
	h := &ctx.Response.Header
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
	asking, cancel := context.WithTimeout(c.ctx, patience)
	defer cancel()
	v := &visit{Console: c, http: ctx, asking: asking, page: page{Title: "Console", Version: c.cfg.Version, Here: string(ctx.URI().RequestURI())}}
	if err := v.serve(); err != nil {
		v.fail(err)
	}
	if v.answered {
		return
	}
	var text bytes.Buffer
	if err := layout().Execute(&text, &v.page); err != nil {
		httpx.Error(ctx, fasthttp.StatusInternalServerError, err.Error())
		return
	}
	ctx.Success("text/html; charset=utf-8", text.Bytes())
}

func (v *visit) serve() error {
	method := strings.Replace(string(v.http.Method()), fasthttp.MethodHead, fasthttp.MethodGet, 1)
	if v.fromElsewhere() {
		return &refusal{fasthttp.StatusForbidden, "Pages of other sites can't use the console."}
	}
	may := v.identify()
	r, ok := routes[method+" "+string(v.http.Path())]
	if !ok {
		return &refusal{fasthttp.StatusNotFound, "There is no such page."}
	}
	if method == fasthttp.MethodPost {
		if err := httpx.ReadForm(v.http, v.forms, formBytes); err != nil {
			return &refusal{fasthttp.StatusBadRequest, err.Error()}
		}
		defer v.http.PostArgs().Reset() // the audit log must get no password and no token
	}
	switch {
	case r.needs == stranger:
	case method != fasthttp.MethodGet && !v.hasToken():
		return &refusal{fasthttp.StatusForbidden, "Nothing was done: log in, and load the page again."}
	case may < r.needs && v.session == nil:
		return v.redirect(link("login", "back", v.Here))
	case may < r.needs:
		return &refusal{fasthttp.StatusForbidden, "This needs a user with the action Admin."}
	}
	return r.serve(v)
}

// fromElsewhere reports whether a page of another origin has sent the request. It may link here, and no more. That includes
// the other ports of this host, where users' files are served.
func (v *visit) fromElsewhere() bool {
	h := &v.http.Request.Header
	switch string(h.Peek("Sec-Fetch-Site")) {
	case "same-origin", "none":
		return false
	case "": // browsers send that field only to loopback and over TLS
		origin := string(h.Peek(fasthttp.HeaderOrigin))
		return origin != "" && !strings.HasSuffix(origin, "://"+httpx.Host(v.http))
	}
	return !v.http.IsGet() || string(h.Peek("Sec-Fetch-Mode")) != "navigate"
}

func (v *visit) fail(err error) {
	r := &refusal{fasthttp.StatusServiceUnavailable, err.Error()}
	var theirs *client.StatusError
	if !errors.As(err, &r) && errors.As(err, &theirs) {
		r = &refusal{theirs.Status, theirs.Message}
	}
	if v.answered = v.http.IsPut(); v.answered { // the script asks
		httpx.Error(v.http, r.status, r.text)
		return
	}
	if r.status == fasthttp.StatusUnauthorized && v.filer != "" && v.http.IsGet() {
		v.KeyFor, v.Live, v.Forms, r.status = v.filer, false, nil, fasthttp.StatusForbidden
	}
	v.http.SetStatusCode(r.status)
	v.Findings = append(v.Findings, finding{Level: bad, What: r.text})
}

func (v *visit) redirect(to string) error {
	v.answered = true
	httpx.Redirect(v.http, fasthttp.StatusSeeOther, []byte(to))
	return nil
}

// param returns a field of the form, or else of the query.
func (v *visit) param(name string) string {
	if v.http.IsPost() && v.http.PostArgs().Has(name) {
		return string(v.http.PostArgs().Peek(name))
	}
	return string(v.http.QueryArgs().Peek(name))
}

// back returns the page to go to afterwards, which is always one of the console.
func (v *visit) back() string {
	if to := v.param("back"); strings.HasPrefix(to, "/ui/") && !strings.ContainsAny(to, "\r\n") {
		if page, _, _ := strings.Cut(to[len("/ui/"):], "?"); strings.Trim(page, "abcdefghijklmnopqrstuvwxyz") == "" {
			return to
		}
	}
	return "/ui/"
}
