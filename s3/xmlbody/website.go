package xmlbody

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"weed/s3/s3err"
)

// The limits of a website configuration.
const (
	MaxWebsiteBytes = 128 << 10
	maxRoutingRules = 50
	maxWebsiteKey   = 1024
)

// WebsiteURLHeader names the URL of a site in the response to GetBucketWebsite. A gateway without a port for websites omits it.
const WebsiteURLHeader = "X-Weed-Website-Url"

// Website is the website configuration of a bucket. It has either RedirectAll or Index. Its JSON is the stored form.
type Website struct {
	Index       string           `json:"index,omitempty"` // is appended to a key that is empty or ends with a slash
	Error       string           `json:"error,omitempty"` // the key of the page for 403 and 404
	RedirectAll *WebsiteRedirect `json:"redirectAll,omitempty"`
	Rules       []RoutingRule    `json:"rules,omitempty"`
}

// A RoutingRule redirects the requests that meet its conditions.
type RoutingRule struct {
	Prefix   *string         `json:"prefix,omitempty"`  // of the key; nil is absent
	OnError  int             `json:"onError,omitempty"` // the status that the request would get; 0: the rule applies before the read
	Redirect WebsiteRedirect `json:"redirect"`
}

// A WebsiteRedirect says where a request goes. What is absent stays as in the request.
type WebsiteRedirect struct {
	Protocol string  `json:"protocol,omitempty"`
	Host     string  `json:"host,omitempty"`   // may have a port and a path
	Key      *string `json:"key,omitempty"`    // replaces the key
	Prefix   *string `json:"prefix,omitempty"` // replaces the rule's prefix; "" removes it
	Status   int     `json:"status,omitempty"` // 301 if 0. With 200, which AWS lacks, the response is the object Key
}

// singlePageRule serves the index for every missing key.
func singlePageRule(index string) RoutingRule {
	return RoutingRule{OnError: http.StatusNotFound, Redirect: WebsiteRedirect{Key: &index, Status: http.StatusOK}}
}

func (r RoutingRule) isSinglePage() bool {
	return r.Prefix == nil && r.OnError == http.StatusNotFound && r.Redirect.Status == http.StatusOK
}

// IsSinglePage reports whether every missing key gets a page with the status 200.
func (w *Website) IsSinglePage() bool { return slices.ContainsFunc(w.Rules, RoutingRule.isSinglePage) }

// SetSinglePage adds or removes the rule that serves the index for every missing key. The other rules stay, and come first.
func (w *Website) SetSinglePage(on bool) {
	if w.Rules = slices.DeleteFunc(w.Rules, RoutingRule.isSinglePage); on {
		w.Rules = append(w.Rules, singlePageRule(w.Index))
	}
}

// ReadWebsite reads WebsiteConfiguration.
func ReadWebsite(r io.Reader) (*Website, error) {
	root, err := decode(r, &document{root: "WebsiteConfiguration", maxBytes: MaxWebsiteBytes})
	if err != nil {
		return nil, err
	}
	w := &Website{}
	err = root.each(fields{"IndexDocument": w.readIndex, "ErrorDocument": w.readError, "RedirectAllRequestsTo": w.readRedirectAll, "RoutingRules": w.readRules})
	switch {
	case err != nil:
		return nil, err
	case w.RedirectAll != nil && len(root.children) > 1:
		return nil, invalid("RedirectAllRequestsTo can't stand beside other elements")
	case w.RedirectAll == nil && w.Index == "":
		return nil, s3err.InvalidArgument.Because("A value for IndexDocument Suffix must be provided if RedirectAllRequestsTo is empty").With("ArgumentName", "IndexDocument")
	}
	return w, nil
}

func (w *Website) readIndex(e *element) error {
	err := e.each(fields{"Suffix": websiteKey(&w.Index)})
	if err == nil && (w.Index == "" || strings.Contains(w.Index, "/")) {
		return s3err.InvalidArgument.Because("The IndexDocument Suffix is not well formed").For("give a name without a slash, such as index.html").
			With("ArgumentName", "IndexDocument").With("ArgumentValue", w.Index)
	}
	return err
}

func (w *Website) readError(e *element) error {
	err := e.each(fields{"Key": websiteKey(&w.Error)})
	if err == nil && w.Error == "" {
		return s3err.InvalidArgument.Because("The ErrorDocument Key is not well formed").With("ArgumentName", "ErrorDocument").With("ArgumentValue", "")
	}
	return err
}

func (w *Website) readRedirectAll(e *element) error {
	to := &WebsiteRedirect{}
	err := e.each(fields{"HostName": to.readHost, "Protocol": to.readProtocol})
	if w.RedirectAll = to; err == nil && to.Host == "" {
		err = invalid("HostName is missing")
	}
	return at(e.name, err)
}

func (w *Website) readRules(e *element) error {
	switch n := len(e.children); {
	case n == 0:
		return invalid("RoutingRules has no RoutingRule")
	case n > maxRoutingRules:
		return s3err.InvalidRequest.Because("%d routing rules provided, the number of routing rules in a website configuration is limited to %d.", n, maxRoutingRules)
	}
	return e.each(fields{"RoutingRule": func(e *element) error {
		var rule RoutingRule
		err := e.each(fields{"Condition": rule.readCondition, "Redirect": rule.Redirect.read})
		if err == nil && rule.Redirect == (WebsiteRedirect{}) {
			err = invalid("Redirect is missing or empty")
		}
		w.Rules = append(w.Rules, rule)
		return at("RoutingRule "+strconv.Itoa(len(w.Rules)), err)
	}}, "RoutingRule")
}

func (r *RoutingRule) readCondition(e *element) error {
	if len(e.children) == 0 {
		return invalid("Condition needs KeyPrefixEquals or HttpErrorCodeReturnedEquals")
	}
	return e.each(fields{"KeyPrefixEquals": optionalWebsiteKey(&r.Prefix), "HttpErrorCodeReturnedEquals": func(e *element) (err error) {
		if r.OnError, err = readStatus(e); err == nil && (r.OnError < 400 || r.OnError > 417) && (r.OnError < 500 || r.OnError > 505) {
			err = s3err.InvalidRequest.Because("The provided HTTP error code (%d) is not valid. Valid codes are 4XX or 5XX.", r.OnError)
		}
		return err
	}})
}

// redirectStatuses are what AWS takes, and 200.
var redirectStatuses = []int{200, 301, 302, 303, 304, 305, 307, 308}

func (to *WebsiteRedirect) read(e *element) error {
	err := e.each(fields{"HostName": to.readHost, "Protocol": to.readProtocol,
		"ReplaceKeyWith": optionalWebsiteKey(&to.Key), "ReplaceKeyPrefixWith": optionalWebsiteKey(&to.Prefix),
		"HttpRedirectCode": func(e *element) (err error) {
			if to.Status, err = readStatus(e); err == nil && !slices.Contains(redirectStatuses, to.Status) {
				err = s3err.InvalidRequest.Because("The provided HTTP redirect code (%d) is not valid. Valid codes are 3XX except 300.", to.Status)
			}
			return err
		}})
	switch {
	case err != nil:
		return err
	case to.Key != nil && to.Prefix != nil:
		return s3err.InvalidRequest.Because("You can only define ReplaceKeyPrefix or ReplaceKey but not both.")
	case to.Status == http.StatusOK && (to.Key == nil || to.Host != "" || to.Protocol != ""):
		return s3err.InvalidRequest.Because("The HttpRedirectCode 200 serves an object of this bucket. It needs ReplaceKeyWith, and no HostName or Protocol.")
	}
	return nil
}

// readHost accepts a path after the host, as AWS does.
func (to *WebsiteRedirect) readHost(e *element) error {
	if err := text(&to.Host)(e); err != nil {
		return err
	}
	u, err := url.Parse("http://" + to.Host)
	if err != nil || u.Hostname() == "" || strings.HasSuffix(u.Host, ":") || len(to.Host) > maxWebsiteKey ||
		strings.ContainsFunc(to.Host, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`@\?#"<>`, r) }) {
		return s3err.InvalidRequest.Because("The HostName %.100q is not valid. Give a name such as www.example.com, without a protocol.", to.Host)
	}
	return nil
}

func (to *WebsiteRedirect) readProtocol(e *element) error {
	err := text(&to.Protocol)(e)
	if err == nil && to.Protocol != "http" && to.Protocol != "https" {
		return s3err.InvalidRequest.Because("Invalid protocol, protocol can be http or https. If not defined the protocol will be selected automatically.")
	}
	return err
}

func readStatus(e *element) (int, error) {
	status, err := strconv.Atoi(e.trimmed())
	if err != nil {
		return 0, invalid(e.name + " is an HTTP status, which has three digits")
	}
	return status, nil
}

func websiteKey(to *string) func(*element) error {
	return func(e *element) error {
		if len(e.text) > maxWebsiteKey {
			return s3err.KeyTooLong.For("%s has at most %d bytes", e.name, maxWebsiteKey)
		}
		return exact(to)(e)
	}
}

// optionalWebsiteKey keeps an empty element apart from an absent element.
func optionalWebsiteKey(to **string) func(*element) error {
	return func(e *element) error {
		*to = new(string)
		return websiteKey(*to)(e)
	}
}

// at adds the place of a fault to the message, because SDKs show no other field.
func at(place string, err error) error {
	var e *s3err.Error
	if !errors.As(err, &e) {
		return err
	}
	return &s3err.Error{Code: e.Code, Message: fmt.Sprintf("%s (in %s).", strings.TrimSuffix(e.Text(), "."), place)}
}

// AppendXML appends WebsiteConfiguration.
func (w *Website) AppendXML(dst []byte) []byte {
	out := root(dst, "WebsiteConfiguration")
	if w.RedirectAll != nil {
		out.redirect("RedirectAllRequestsTo", w.RedirectAll)
	} else {
		out.open("IndexDocument")
		out.str("Suffix", w.Index)
		out.close("IndexDocument")
	}
	if w.Error != "" {
		out.open("ErrorDocument")
		out.str("Key", w.Error)
		out.close("ErrorDocument")
	}
	if len(w.Rules) > 0 {
		out.open("RoutingRules")
		for i := range w.Rules {
			out.routingRule(&w.Rules[i])
		}
		out.close("RoutingRules")
	}
	out.close("WebsiteConfiguration")
	return out.text
}

func (w *writer) routingRule(r *RoutingRule) {
	w.open("RoutingRule")
	if r.Prefix != nil || r.OnError != 0 {
		w.open("Condition")
		w.optionalNum("HttpErrorCodeReturnedEquals", int64(r.OnError))
		w.given("KeyPrefixEquals", r.Prefix)
		w.close("Condition")
	}
	w.redirect("Redirect", &r.Redirect)
	w.close("RoutingRule")
}

func (w *writer) redirect(name string, to *WebsiteRedirect) {
	w.open(name)
	w.optional("HostName", to.Host)
	w.optionalNum("HttpRedirectCode", int64(to.Status))
	w.optional("Protocol", to.Protocol)
	w.given("ReplaceKeyPrefixWith", to.Prefix)
	w.given("ReplaceKeyWith", to.Key)
	w.close(name)
}

// given writes an element that is left out only when it was absent.
func (w *writer) given(name string, value *string) {
	if value != nil {
		w.str(name, *value)
	}
}
