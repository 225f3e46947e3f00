// Package website serves buckets as static websites: index and error documents, routing rules and redirects.
//
// Every client is anonymous, whatever it sends, and each object is judged like an anonymous S3 GET of its key. The query is
// never parsed, so no request reaches a version, a tag or a listing. Only the bucket's owner and the writers of its objects can
// name another host in a redirect.
package website

import (
	"cmp"
	"errors"
	"net/http"
	"strings"

	"weed/filer/objects"
	"weed/s3/access"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/internal/read"
	"weed/s3/internal/reply"
	"weed/s3/internal/rights"
	"weed/s3/internal/settings"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// Handler serves the websites of a gateway.
type Handler struct {
	Buckets   *objects.Buckets
	Settings  *settings.Cache
	Anonymous func() *access.Identity
	Domains   []string // under which a bucket is a host; in lower case
}

// Serve responds to a GET or a HEAD, of which only c.Head is filled in. For a preflight it only finds the site, and the
// caller responds. c.In is set if the host is a site. After an error the caller responds with ErrorPage.
func (h *Handler) Serve(c *call.Request) error {
	v := visit{Handler: h, c: c}
	if err := v.parse(); err != nil {
		return err
	}
	// As at the S3 port, cached settings only ever allow a read. Every other outcome comes from the current settings.
	if in, _ := h.Settings.Recent(c.Bucket); in != nil && in.Website != nil && c.Op != request.Preflight {
		c.In = in
		out := v.route()
		if !v.refused && (out.content.Object != nil || errors.Is(out.err, s3err.NotModified)) {
			return v.send(&out)
		}
		out.content.Close()
		c.In, c.Reply.Found = nil, nil
	}
	in, err := h.Settings.Read(c.Ctx, c.Bucket)
	switch {
	case errors.Is(err, objects.ErrNoBucket), err == nil && in.Website == nil:
		return noSite
	case err != nil:
		return err
	}
	if c.In = in; c.Op == request.Preflight {
		return nil
	}
	out := v.route()
	return v.send(&out)
}

// noSite does not say whether the bucket exists.
var noSite = s3err.NoSuchWebsiteConfiguration.Because("No website has this host name. The host name must name a bucket with a website configuration.")

// A visit is one request.
type visit struct {
	*Handler
	target
	c       *call.Request
	refused bool // a read was denied
}

func (v *visit) parse() (err error) {
	c := v.c
	switch c.Method {
	case http.MethodGet:
		c.Op = request.GetObject
	case http.MethodHead:
		c.Op = request.HeadObject
	case http.MethodOptions:
		c.Op = request.Preflight
	default:
		return s3err.MethodNotAllowed.Because("A website takes only GET, HEAD and OPTIONS. S3 clients need the S3 port.")
	}
	v.target = target{https: c.Client.HTTPS, host: hostName(cmp.Or(c.Client.Host, c.Host)), prefix: c.Client.Prefix, path: c.Path, query: c.Query}
	// The caches keep the name, and the request's buffer is reused.
	if c.Bucket = strings.Clone(bucketOf(v.host, v.Domains)); c.Bucket == "" {
		return noSite
	}
	if v.key, err = keyOf(c.Path); err != nil {
		return err
	}
	c.Key = v.key         // for the trace, if no object is read
	return c.JoinFields() // a policy must see the same headers as at the S3 port
}

// An outcome is a response that has not been written yet: an error, a redirect or a content.
type outcome struct {
	err      error
	status   int // of a redirect or an error document; 0 for an ordinary content
	location string
	content  read.Content
}

// route finds the response in the bucket c.In. It writes nothing.
func (v *visit) route() outcome {
	w := v.c.In.Website
	if w.RedirectAll != nil {
		return v.apply(&xmlbody.RoutingRule{Redirect: *w.RedirectAll})
	}
	if rule := ruleFor(w.Rules, v.key, 0); rule != nil {
		return v.orErrorDocument(v.apply(rule))
	}
	out := v.find(v.key)
	// AWS reads a plus sign as a space, and links rely on that. A key with the sign itself comes first.
	if spaced, _ := request.Unescape(v.path[1:], true); spaced != v.key && out.isAbsent() {
		if other := v.find(spaced); !other.isAbsent() {
			out = other
		}
	}
	if out.err == nil {
		return out
	}
	status := statusOf(out.err)
	if rule := ruleFor(w.Rules, v.key, status); rule != nil {
		out = v.apply(rule)
	}
	return v.orErrorDocument(out)
}

// find returns the page for a key, or the redirect to the folder of that name.
func (v *visit) find(key string) outcome {
	out := v.page(key)
	if out.isAbsent() && !isFolder(key) {
		switch _, err := v.open(key+"/"+v.c.In.Website.Index, &read.Query{HeadOnly: true}, false); {
		case err == nil:
			folder := v.target
			folder.key = key
			return outcome{status: http.StatusFound, location: folder.asFolder()}
		case !isAbsent(statusOf(err)):
			return outcome{err: err}
		}
	}
	return out
}

func (o *outcome) isAbsent() bool { return o.err != nil && isAbsent(statusOf(o.err)) }

func statusOf(err error) int { return s3err.From(reply.S3Error(err)).Code.Status() }

// isAbsent reports whether a status means that the client gets no object under a key.
func isAbsent(status int) bool {
	return status == http.StatusNotFound || status == http.StatusForbidden
}

func (v *visit) apply(rule *xmlbody.RoutingRule) (out outcome) {
	if rule.Redirect.Status == http.StatusOK {
		return v.page(*rule.Redirect.Key)
	}
	out.status, out.location = v.follow(rule)
	return out
}

// page reads the object for a key with the request's conditions and range, or follows the object's redirect.
func (v *visit) page(key string) outcome {
	if isFolder(key) {
		key += v.c.In.Website.Index
	}
	content, err := v.open(key, &read.Query{Selection: read.SelectionOf(&v.c.Head), HeadOnly: v.c.Op == request.HeadObject}, true)
	if errors.Is(err, errMoved) {
		return outcome{status: http.StatusMovedPermanently, location: v.stored(v.c.Reply.Found.Headers[arg.Redirect])}
	}
	return outcome{content: content, err: err}
}

// orErrorDocument replaces a 4xx by the error document, if the client may read that document.
func (v *visit) orErrorDocument(out outcome) outcome {
	key := v.c.In.Website.Error
	if out.err == nil || key == "" || statusOf(out.err)/100 != 4 {
		return out
	}
	switch content, err := v.open(key, &read.Query{HeadOnly: v.c.Op == request.HeadObject}, false); {
	case err == nil:
		return outcome{status: statusOf(out.err), content: content}
	case !isAbsent(statusOf(err)): // a store that fails must not look like a missing page
		return outcome{err: err}
	}
	return out
}

// errMoved ends the read of an object that names a redirect.
var errMoved = errors.New("the object names a redirect")

// open judges and opens one object. isPage says that the object is the response that the client has asked for.
func (v *visit) open(key string, q *read.Query, isPage bool) (read.Content, error) {
	c := v.c
	if len(key) > request.MaxKeyBytes { // with the index document's name
		return read.Content{}, s3err.NoSuchKey
	}
	if !isPage { // the trace and the audit log name the page's key, and the reason of its refusal
		c = &call.Request{Attempt: c.Attempt}
	}
	// Each key gets a new judge, because a judge remembers the tags and the ACL of its object.
	c.Key, c.Rights = strings.Clone(key), rights.New(v.c.Ctx, &c.Attempt, v.Buckets)
	c.Rights.Identify(v.Anonymous())
	c.Rights.Begin(rights.OfObject)
	content, err := v.read(c, q, isPage)
	if err != nil {
		v.refused = v.refused || errors.Is(err, s3err.AccessDenied)
		return read.Content{}, err
	}
	return content, nil
}

func (v *visit) read(c *call.Request, q *read.Query, isPage bool) (read.Content, error) {
	if !c.Rights.Admit() {
		return read.Content{}, s3err.AccessDenied
	}
	q.Bucket, q.Key = c.Bucket, c.Key
	q.Check = func(o *objects.Object) error {
		if err := c.Rights.Confirm(o); err != nil {
			return err
		}
		if o.Unlock(nil) != nil { // only its writer has the key
			return s3err.AccessDenied
		}
		if !isPage {
			return nil
		}
		if c.Reply.Found = o; v.stored(o.Headers[arg.Redirect]) != "" {
			return errMoved
		}
		return nil
	}
	content, err := read.Open(objects.Judged(v.c.Ctx, &c.In.Bucket, nil), v.Buckets, q)
	switch {
	case !errors.Is(err, objects.ErrNoKey) && !errors.Is(err, objects.ErrDeleteMarker):
		return content, err
	// A client that could read any object under this key learns nothing from a 404. If tags or an ACL decide, a 404 would show
	// which private objects exist.
	case c.Rights.IsProvisional() && !c.Rights.MayList(c.Key):
		return content, s3err.AccessDenied
	}
	return content, s3err.NoSuchKey
}

// send writes an outcome, or returns its error.
func (v *visit) send(out *outcome) error {
	w := &v.c.Reply
	switch {
	case out.err != nil:
		return out.err
	case out.location != "":
		w.Set("Location", out.location)
		return w.Status(out.status)
	case out.status != 0: // the validators and ranges of the error document do not apply to this URL
		read.SetStored(w, out.content.Object, "Content-Type", "Content-Encoding", "Content-Language")
		if w.SetStatus(out.status); out.status == http.StatusRequestedRangeNotSatisfiable && w.Found != nil {
			read.DescribeRefusal(w, out.status, w.Found)
		}
	default:
		out.content.Describe(w)
	}
	out.content.Send(w)
	return nil
}
