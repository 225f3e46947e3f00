// Package live is the server's side of "weed trace": it times requests, and hands their records to listeners.
//
// A request gets a Span only while somebody listens, and every method of a nil Span does nothing. A Hub never waits for a
// listener: it drops records and counts them. A record holds no header and no value of a query parameter, except in Canonical.
package live

import (
	"errors"
	"net/url"
	"regexp"
	"strings"
	"time"
)

const (
	// Path is the route of the trace on the ports of filers and gateways. The response is one Line of JSON after another.
	Path = "/.weed/trace"
	// Header must be set in the request. Without it, Path may be the key of an object, which the console fetches for any user
	// over a connection with the cluster's secret.
	Header = "Weed-Trace"
	// ContentType is the type of the response.
	ContentType = "application/x-ndjson"
	// Heartbeat is the longest time between two lines.
	Heartbeat = time.Second
	// Hidden stands for a value that may be a secret.
	Hidden = "[hidden]"
)

// A Line has a record, a count of dropped records, or neither: then it only shows that the server is alive.
type Line struct {
	Record  *Record `json:"record,omitempty"`
	Dropped uint64  `json:"dropped,omitempty"` // since the previous line
}

// A Record is a request whose response has been sent.
type Record struct {
	Time       time.Time `json:"time"`             // of the request's first byte
	Server     string    `json:"server,omitempty"` // host:port; the listener sets it
	API        string    `json:"api"`              // s3, website or filer
	Request    string    `json:"request,omitempty"`
	From       string    `json:"from"`
	User       string    `json:"user,omitempty"`
	AccessKey  string    `json:"accessKey,omitempty"`
	Unverified bool      `json:"unverified,omitempty"` // the request only claims to be from User
	Operation  string    `json:"operation"`
	Bucket     string    `json:"bucket,omitempty"`
	Path       string    `json:"path"`
	Params     string    `json:"params,omitempty"` // the names in the query
	Status     int       `json:"status"`
	BytesIn    int       `json:"bytesIn"`
	BytesOut   int       `json:"bytesOut"`
	Seconds    Seconds   `json:"seconds"`
	Reason     string    `json:"reason,omitempty"`           // of a failure
	Canonical  string    `json:"canonicalRequest,omitempty"` // of a signature that does not match
}

// Seconds says where the time went. The parts add up to Total.
type Seconds struct {
	Total    float64 `json:"total"`
	Checking float64 `json:"checking"`
	Metadata float64 `json:"metadata"`
	Blobs    float64 `json:"blobs"`
	Client   float64 `json:"client"`
}

// Failed also covers a request that failed after its status was sent.
func (r *Record) Failed() bool { return r.Status >= 400 || r.Reason != "" }

// Who returns the user as people read it.
func (r *Record) Who() string {
	switch {
	case r.User == "" && r.AccessKey == "":
		return "-"
	case r.User == "":
		return r.AccessKey + "?"
	case r.Unverified:
		return r.User + "?"
	}
	return r.User
}

// strayCredential finds the query of a link that a client has escaped into the path.
var strayCredential = regexp.MustCompile(`(?i)((?:signature|credential|security-token|customer-key|awsaccesskeyid|jwt)(?:=|%(?:25)*3d))[^\s"]+`)

// bound copies the texts that a client controls, and cuts them. A record then holds no buffer of its request, and has at most 8 KiB.
func (r *Record) bound() {
	for _, text := range []*string{&r.User, &r.AccessKey, &r.Operation, &r.Bucket, &r.Params} {
		*text = clip(*text, 256)
	}
	r.Path, r.Reason, r.Canonical = clip(r.Path, 1500), clip(r.Reason, 2000), clip(r.Canonical, 3000)
}

func clip(text string, most int) string {
	if len(text) > most {
		text = strings.ToValidUTF8(text[:most], "") + "…"
	}
	if strings.ContainsAny(text, "=%") {
		text = strayCredential.ReplaceAllString(text, "${1}"+Hidden)
	}
	return strings.Clone(text)
}

// A Filter selects the records that meet all its conditions. The zero Filter selects all.
type Filter struct {
	Errors bool
	Bucket string
	User   string // a name or an access key
	Slower time.Duration
}

func (f *Filter) selects(r *Record) bool {
	return (!f.Errors || r.Failed()) && (f.Bucket == "" || f.Bucket == r.Bucket) &&
		(f.User == "" || f.User == r.User || f.User == r.AccessKey) && r.Seconds.Total >= f.Slower.Seconds()
}

// Query returns the filter as the query of a request.
func (f *Filter) Query() string {
	q := url.Values{"bucket": {f.Bucket}, "user": {f.User}, "slower": {f.Slower.String()}}
	if f.Errors {
		q.Set("errors", "yes")
	}
	return q.Encode()
}

// ParseFilter reads the parameters of Query.
func ParseFilter(param func(name string) string) (f Filter, err error) {
	f = Filter{Errors: param("errors") == "yes", Bucket: param("bucket"), User: param("user")}
	if text := param("slower"); text != "" {
		if f.Slower, err = time.ParseDuration(text); err != nil || f.Slower < 0 {
			return f, errors.New("slower needs a duration such as 500ms")
		}
	}
	return f, nil
}
