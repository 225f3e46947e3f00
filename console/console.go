// Package console is the pages at /ui/ of every master.
//
// It is a client of its own master, of S3 gateways and of filers. Buckets and objects are reached through S3, signed with the visitor's
// own key, so the gateway decides what a visitor may do. The other pages use the cluster's secret, and are closed to ordinary users.
// Actions on the cluster are commands of package shell, so both warn alike.
//
// The package owns logins, running actions and a day of history, all in bounded memory. It changes nothing without a login and a form
// token, and never serves what users have stored as a page.
package console

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"errors"
	"html/template"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"
	"golang.org/x/sync/semaphore"

	"weed/client"
	"weed/console/internal/traffic"
	"weed/internal/http/httpx"
	"weed/internal/http/imaging"
	"weed/internal/ops/gateway"
	"weed/internal/security/auth"
	"weed/internal/security/trust"
	"weed/internal/security/webid"
	"weed/internal/wire"
)

// Config says what a Console works with.
type Config struct {
	Client       *client.Client // of the master that serves it
	Guard        *httpx.Guard   // of that master
	Trust        *trust.Trust   // nil if there is no secret
	Users        auth.Users     // nil if there are none
	PasswordFile string         // is created when somebody first wants to log in
	Version      string
	Logger       *slog.Logger // nil: discard
	// NoBackupTarget says that the master has no -backup.to, so the console offers no backup.
	NoBackupTarget bool
}

// Console serves the pages.
type Console struct {
	cfg      Config
	ctx      context.Context // ends with Close
	end      context.CancelFunc
	work     sync.WaitGroup
	forms    *httpx.Budget
	sessions sessions
	tokens   webid.Verifier
	jobs     jobs
	history  history
	progress progress
	tails    tails
	sizes    bucketSizes
	key      atomic.Pointer[serverKey] // nil until an administrator gives one
	overview cached[wire.Overview]
	volumes  cached[[]client.Volume]

	gateways       *http.Transport
	traffic        traffic.Meter
	pictures       *imaging.Workers
	thumbnailSlots *semaphore.Weighted
	selections     atomic.Int32 // that are being downloaded or deleted
}

// Start returns a Console that records history until ctx ends. The caller closes it.
func Start(ctx context.Context, cfg Config) *Console {
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	c := &Console{cfg: cfg, forms: httpx.NewBudget(16<<20, 0), gateways: gateway.NewTransport(cfg.Trust), pictures: imaging.NewWorkers(),
		thumbnailSlots: semaphore.NewWeighted(thumbnailsAtOnce)}
	c.ctx, c.end = context.WithCancel(ctx)
	c.overview.fetch, c.volumes.fetch = cfg.Client.Overview, c.fetchVolumes
	c.sizes.wanted, c.sizes.count = make(chan struct{}, 1), c.countBuckets
	c.work.Go(c.record)
	c.work.Go(c.watch)
	c.work.Go(c.recordBuckets)
	return c
}

// Close ends running actions, and waits for them.
func (c *Console) Close() {
	c.end()
	c.work.Wait()
	c.gateways.CloseIdleConnections()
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

// A visit is one request, with what every page needs. Each area of pages has a type that adds its own: clusterVisit, fileVisit,
// jobVisit, loginVisit, and place and object for buckets.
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
	patience       = 10 * time.Second
	loginFormBytes = 16 << 10
	formBytes      = 1 << 20 // a page of selected objects with long keys
)

var policy = "default-src 'none'; style-src 'self'; script-src 'self' " + scriptSource(pdfScript) + " " + scriptSource(browserScript) + "; img-src 'self' data:; connect-src 'self'; " +
	"form-action 'self'; media-src 'self'; frame-src data: blob:; frame-ancestors 'none'; base-uri 'none'"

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
	v.identify()
	r, ok := routes[method+" "+string(v.http.Path())]
	if !ok {
		return &refusal{fasthttp.StatusNotFound, "There is no such page."}
	}
	if method == fasthttp.MethodPost {
		limit := int64(formBytes)
		if v.session == nil {
			limit = loginFormBytes
		}
		if err := httpx.ReadForm(v.http, v.forms, limit); err != nil {
			return &refusal{fasthttp.StatusBadRequest, err.Error()}
		}
		defer v.form().Reset() // the audit log must get no password and no token
	}
	switch {
	case r.needs == stranger:
	case method != fasthttp.MethodGet && !v.hasToken():
		return &refusal{fasthttp.StatusForbidden, "Nothing was changed. Log in, and load the page again."}
	case v.session == nil && (r.needs != viewer || v.may < viewer): // an open cluster shows its status without a login, and no more
		return v.redirect(link("login", "back", v.Here))
	case v.may < r.needs && string(v.http.Path()) == "/ui/":
		return v.redirect(link("buckets"))
	case v.may < r.needs:
		return &refusal{fasthttp.StatusForbidden, "This page is for administrators. Your key has no right to it."}
	}
	if v.session != nil {
		v.takeNotice()
	}
	err := r.serve(v)
	if err != nil && r.showsAgain {
		_ = routes["GET "+string(v.http.Path())].serve(v) // the first error is the one to show
		v.Live = false                                    // a refresh would remove it
	}
	return err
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

// serverRefusal keeps the status and the text of an error from a master or a filer.
func serverRefusal(err error) *refusal {
	var theirs *client.StatusError
	if errors.As(err, &theirs) {
		return &refusal{theirs.Status, theirs.Message}
	}
	if errors.Is(err, client.ErrInvalid) {
		return &refusal{fasthttp.StatusBadRequest, err.Error()}
	}
	return &refusal{fasthttp.StatusServiceUnavailable, err.Error()}
}

func (v *visit) fail(err error) {
	r := refusalOf(err)
	if v.answered = v.http.IsPut(); v.answered { // the script asks
		httpx.Error(v.http, r.status, r.text)
		return
	}
	status := r.status
	if v.Admin && v.http.IsGet() {
		if status == fasthttp.StatusUnauthorized && v.filer != "" {
			v.KeyFor, v.Live, v.Forms, status = v.filer, false, nil, fasthttp.StatusForbidden
		} else if v.session.accessKey == "" && (r == errNeedsKey || gateway.IsWrongKey(err)) {
			v.KeyFor = v.firstFiler(v.asking)
		}
	}
	v.http.SetStatusCode(status)
	v.Findings = append(v.Findings, finding{Level: bad, What: r.text})
}

func (v *visit) redirect(to string) error {
	v.answered = true
	httpx.Redirect(v.http, fasthttp.StatusSeeOther, []byte(to))
	return nil
}

// form returns the fields of a POST, and no fields for another method.
func (v *visit) form() *fasthttp.Args { return httpx.Form(v.http) }

// param returns a field of the form, or else of the query.
func (v *visit) param(name string) string {
	if v.form().Has(name) {
		return string(v.form().Peek(name))
	}
	return string(v.http.QueryArgs().Peek(name))
}

// params returns all values of a field of the form, or else of the query.
func (v *visit) params(name string) (values []string) {
	args := v.http.QueryArgs()
	if v.form().Has(name) {
		args = v.form()
	}
	for _, value := range args.PeekMulti(name) {
		values = append(values, string(value))
	}
	return values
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
