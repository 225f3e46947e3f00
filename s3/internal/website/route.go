package website

import (
	"cmp"
	"net/http"
	"strings"

	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// This file decides where a request goes. It reads no object.

// A target is the URL of a request, taken apart.
type target struct {
	https  bool
	host   string // in lower case, without a port; it ends with a domain of the gateway, or is the name of a bucket
	prefix string // that a trusted proxy has removed from the path
	path   string // as sent
	key    string // the decoded path without its first slash
	query  string // as sent. It only goes along in redirects
}

// hostName returns the name in a Host header.
func hostName(host string) string {
	name, _, _ := strings.Cut(host, ":")
	return strings.ToLower(strings.TrimSuffix(name, "."))
}

// bucketOf returns the bucket that a host name stands for, or "". The longest domain that fits counts.
func bucketOf(host string, domains []string) string {
	bucket := host
	for _, d := range domains {
		if n := len(host) - len(d) - 1; n > 0 && n < len(bucket) && host[n] == '.' && host[n+1:] == d {
			bucket = host[:n]
		}
	}
	if request.CheckBucketName(bucket) != nil {
		return ""
	}
	return bucket
}

// keyOf decodes a path. As in S3, it does not clean it: a key may have dots and double slashes.
func keyOf(path string) (string, error) {
	rest, rooted := strings.CutPrefix(path, "/")
	key, valid := request.Unescape(rest, false)
	if !rooted || !valid {
		return "", s3err.InvalidURI
	}
	return key, request.CheckKey(key)
}

// isFolder reports whether a key stands for the index document below it.
func isFolder(key string) bool { return key == "" || key[len(key)-1] == '/' }

// ruleFor returns the first rule for a key, or nil. status is the error that the request has met, or 0 before the read.
func ruleFor(rules []xmlbody.RoutingRule, key string, status int) *xmlbody.RoutingRule {
	for i := range rules {
		if r := &rules[i]; r.OnError == status && (r.Prefix == nil || strings.HasPrefix(key, *r.Prefix)) {
			return r
		}
	}
	return nil
}

// follow returns the redirect of a rule that fits the target.
func (t *target) follow(rule *xmlbody.RoutingRule) (status int, location string) {
	to := &rule.Redirect
	// The owner's text may have a query or a fragment, as "#!/" has. The client's text stays a part of what it follows.
	path := escape(t.path[1:], inSentPath)
	switch {
	case to.Key != nil:
		path = escape(*to.Key, inURL)
	case to.Prefix != nil && rule.Prefix != nil:
		path = escape(*to.Prefix, inURL) + t.rest(len(*rule.Prefix), *to.Prefix)
	case to.Prefix != nil:
		path = escape(*to.Prefix, inURL) + t.rest(0, *to.Prefix)
	}
	if !strings.ContainsAny(path, "?#") {
		path += t.keptQuery()
	}
	scheme := "http"
	if t.https {
		scheme = "https"
	}
	switch status = cmp.Or(to.Status, http.StatusMovedPermanently); {
	case to.Host != "":
		return status, cmp.Or(to.Protocol, scheme) + "://" + strings.TrimSuffix(to.Host, "/") + "/" + path
	case to.Protocol != "" && to.Protocol != scheme: // the request's port does not speak that protocol
		return status, to.Protocol + "://" + t.host + t.local(path)
	}
	return status, t.local(path)
}

// rest returns the path after the first n bytes of the key, to be appended to the owner's text. It keeps the client's spelling,
// because "+" and "%2B" may name different objects.
func (t *target) rest(n int, after string) string {
	if strings.ContainsAny(after, "?#") { // "&" and "=" would add parameters there
		return escape(t.key[n:], inKey)
	}
	sent := t.path[1:]
	for range n {
		if sent[0] == '%' { // keyOf has checked the escapes
			sent = sent[2:]
		}
		sent = sent[1:]
	}
	return escape(sent, inSentPath)
}

// asFolder returns the location of the target with a slash at its end.
func (t *target) asFolder() string { return t.local(escape(t.key, inKey) + "/" + t.keptQuery()) }

// stored returns the location that an object names, or "" if the value is not a location. An import may have stored any text.
func (t *target) stored(value string) string {
	if path, isLocal := strings.CutPrefix(value, "/"); isLocal {
		return t.local(escape(path, inURL))
	}
	if strings.HasPrefix(value, "http://") || strings.HasPrefix(value, "https://") {
		return escape(value, inURL)
	}
	return ""
}

// local returns the location of an escaped path on this host. Browsers take what follows two slashes for another host. So a
// second slash is escaped, and still names the same key.
func (t *target) local(path string) string {
	if rest, found := strings.CutPrefix(path, "/"); found {
		path = "%2F" + rest
	}
	return t.prefix + "/" + path
}

func (t *target) keptQuery() string {
	if t.query == "" {
		return ""
	}
	return "?" + escape(t.query, inSentPath+"?[]")
}

// The characters that stand for themselves in a part of a URL, besides letters and digits. A backslash never does, because
// browsers take it for a slash. Nor do tabs and line ends, which browsers remove.
const (
	inKey      = "-._~/"
	inSentPath = inKey + "%!$&'()*+,;=:@"
	inURL      = inSentPath + "?#[]"
)

func escape(text, kept string) string {
	const hex = "0123456789ABCDEF"
	out := make([]byte, 0, len(text))
	for i := range len(text) {
		if c := text[i]; 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || strings.IndexByte(kept, c) >= 0 {
			out = append(out, c)
		} else {
			out = append(out, '%', hex[c>>4], hex[c&15])
		}
	}
	return string(out)
}
