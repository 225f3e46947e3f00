package console

import (
	"net/http"
	"net/url"
	"strings"

	"weed/internal/http/httpx"
	"weed/internal/ops/gateway"
	"weed/internal/wire"
	"weed/s3/keyring"
)

var (
	errNoGateway = &refusal{http.StatusServiceUnavailable, `No S3 gateway is running. Start "weed s3", or give "weed server" the flag -s3.`}
	errNeedsKey  = &refusal{http.StatusForbidden, "Buckets need an S3 key."}
)

// signedAs returns a client of the gateways that signs with a key.
func (v *visit) signedAs(accessKey, secret string) (*gateway.Client, error) {
	addresses := v.running(v.asking, wire.RoleGateway)
	if len(addresses) == 0 {
		return nil, errNoGateway
	}
	forVisitor := http.Header{} // for the conditions of policies, and for the audit log
	forVisitor.Set(httpx.HeaderVisitor, httpx.ClientOf(v.http).AsVisitor())
	forVisitor.Set("User-Agent", string(v.http.UserAgent()))
	return &gateway.Client{Transport: v.gateways, Addresses: addresses, AccessKey: accessKey, Secret: secret,
		Header: forVisitor}, nil
}

// openGateway returns the client for all that a visitor does with buckets and objects. This is the only place that chooses the key.
func (v *visit) openGateway() (*gateway.Client, error) {
	if v.session.accessKey != "" { // administrators, too: policies and the audit log see who it is
		return v.signedAs(v.session.accessKey, v.session.secret)
	}
	// Only the master's password logs in without an access key.
	if key := v.key.Load(); key != nil {
		return v.signedAs(key.accessKey, key.secret)
	}
	if v.cfg.Trust == nil {
		if len(v.running(v.asking, wire.RoleGateway)) == 0 {
			return nil, errNoGateway
		}
		return nil, errNeedsKey
	}
	key := keyring.ClusterKey(v.cfg.Trust.Secret())
	return v.signedAs(key.AccessKey, key.Secret)
}

// endpointField asks for the URL of S3 that links and settings of clients name. Only the visitor knows about proxies in front of the
// gateway, so the session remembers the last answer.
func (v *visit) endpointField() field {
	f := field{Name: "endpoint", Label: "S3 endpoint, as clients reach it", Required: true, Hint: "https://s3.example.com"}
	if last := v.session.endpoint.Load(); last != nil {
		f.Value = last.String()
	} else if all := v.running(v.asking, wire.RoleGateway); len(all) > 0 {
		f.Value = asVisitorKnows(v.http, gateway.Endpoint(v.asking, all[0])).String()
	}
	return f
}

const maxEndpointBytes = 1 << 10

// endpoint reads the endpointField. The URL is pasted into shells later, so it has only plain characters.
func (v *visit) endpoint() (*url.URL, error) {
	text := strings.TrimRight(strings.TrimSpace(v.param("endpoint")), "/")
	u, err := url.Parse(strings.Clone(text)) // the session keeps it
	odd := strings.Trim(strings.ToLower(text), "abcdefghijklmnopqrstuvwxyz0123456789-._:/[]")
	if err != nil || odd != "" || len(text) > maxEndpointBytes || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" {
		return nil, badInput("The S3 endpoint must be a URL such as https://s3.example.com.")
	}
	u.Host = strings.ToLower(u.Host) // a browser sends it so, and the signature covers it
	v.session.endpoint.Store(u)
	return u, nil
}
