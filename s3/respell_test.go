package s3

import (
	"encoding/base64"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/filer/objects"
	"weed/internal/http/field"
	"weed/internal/test/thin"
	"weed/s3/request"
)

var respellings = flag.Int("respellings", thin.Of(1500), "how many requests TestRespelledRequests sends")

// A spelling is a request as a list of names and values. The parameters are raw: as they stand in the request line.
type spelling struct {
	method, path    string
	params, headers []request.Param
	form            []request.Param // the fields before the file; nil unless the request is a form
}

func pairs(list ...string) (all []request.Param) {
	for _, p := range list {
		name, value, _ := strings.Cut(p, "=")
		all = append(all, request.Param{Name: name, Value: value})
	}
	return all
}

func (s *spelling) head(g *gateway) *request.Head {
	h := &request.Head{Method: s.method, Host: g.host, Path: s.path}
	for _, p := range s.params {
		h.Query += "&" + p.Name + "=" + p.Value
	}
	h.Query = strings.TrimPrefix(h.Query, "&")
	for _, f := range s.headers {
		h.Fields = append(h.Fields, request.Field{Name: f.Name, Value: f.Value})
	}
	return h
}

func (s *spelling) send(g *gateway) *answer {
	h, body := s.head(g), ""
	if s.method == "PUT" && strings.Count(s.path, "/") > 1 {
		body = "new"
	}
	if s.form != nil {
		var fields []string
		for _, f := range s.form {
			fields = append(fields, f.Name+": "+f.Value)
		}
		var kind string
		body, kind = formOf("k", "new", fields...)
		h = with(h, kind)
	}
	conn, next := g.dial(with(h, fmt.Sprint("Content-Length: ", len(body)))) // Go's client would change the case and the order
	defer conn.Close()
	fmt.Fprint(conn, body)
	return next()
}

// stringToSignV2 is what a client signs for a request that is spelled plainly.
func (s *spelling) stringToSignV2(date string) string {
	var amz, resources []string
	kind := ""
	for _, f := range s.headers {
		if f.Name == "content-type" {
			kind = f.Value
		} else if strings.HasPrefix(f.Name, "x-amz-") {
			amz = append(amz, f.Name+":"+f.Value+"\n")
		}
	}
	for _, p := range s.params {
		resources = append(resources, strings.TrimSuffix(p.Name+"="+p.Value, "="))
	}
	slices.Sort(amz)
	slices.Sort(resources)
	return s.method + "\n\n" + kind + "\n" + date + "\n" + strings.Join(amz, "") + strings.TrimSuffix(s.path+"?"+strings.Join(resources, "&"), "?")
}

// headersToLink moves the headers into the query, as SDKs do.
func (s *spelling) headersToLink(prefixes ...string) {
	s.headers = slices.DeleteFunc(s.headers, func(f request.Param) bool {
		moves := slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(strings.ToLower(f.Name), prefix) })
		if moves {
			s.params = append(s.params, request.Param{Name: f.Name, Value: url.QueryEscape(f.Value)})
		}
		return moves
	})
}

// signers sign a request in each of the ways that the gateway accepts.
var signers = map[string]func(*gateway, *spelling){
	"link of version 2": func(g *gateway, s *spelling) {
		expires := fmt.Sprint(g.time().Add(time.Hour).Unix())
		signed := signV2(rootKey.Secret, s.stringToSignV2(expires))
		s.headersToLink("x-amz-", "content-type")
		s.params = append(s.params, pairs("AWSAccessKeyId=ROOT", "Expires="+expires, "Signature="+url.QueryEscape(signed))...)
	},
	"header of version 2": func(g *gateway, s *spelling) {
		date := g.time().UTC().Format(time.RFC1123Z)
		s.headers = append(s.headers, pairs("date="+date, "authorization=AWS ROOT:"+signV2(rootKey.Secret, s.stringToSignV2(date)))...)
	},
	"link of version 4": func(g *gateway, s *spelling) {
		s.headersToLink("x-amz-")
		h := s.head(g)
		if err := rootKey.Presign(h, time.Hour, g.time()); err != nil {
			g.t.Fatal(err)
		}
		s.params = pairs(strings.Split(h.Query, "&")...)
	},
	"header of version 4": func(g *gateway, s *spelling) {
		h := s.head(g)
		if _, err := rootKey.Sign(h, "UNSIGNED-PAYLOAD", g.time()); err != nil {
			g.t.Fatal(err)
		}
		for _, f := range h.Fields[len(s.headers):] {
			s.headers = append(s.headers, request.Param{Name: f.Name, Value: f.Value})
		}
	},
	"form": func(_ *gateway, s *spelling) {
		conditions := `{"bucket": "bkt"}, {"key": "k"}`
		for _, f := range s.headers {
			if f.Name == "x-amz-acl" {
				f.Name = "acl"
			}
			s.form, conditions = append(s.form, f), conditions+fmt.Sprintf(", {%q: %q}", f.Name, f.Value)
		}
		policy := base64.StdEncoding.EncodeToString([]byte(`{"expiration": "2999-01-01T00:00:00Z", "conditions": [` + conditions + `]}`))
		s.form = append(s.form, pairs("policy="+policy, "AWSAccessKeyId=ROOT", "signature="+signV2(rootKey.Secret, policy))...)
		s.method, s.path, s.headers = "POST", "/bkt", nil
	},
}

// A respeller changes requests at random.
type respeller struct {
	*rand.Rand
	extras []request.Param // that a client would like to add
}

func (r *respeller) recase(name string) string {
	text := []byte(name)
	for i, c := range text {
		if c|0x20 >= 'a' && c|0x20 <= 'z' && r.IntN(4) == 0 {
			text[i] ^= 0x20
		}
	}
	return string(text)
}

// encode percent-encodes one more letter.
func (r *respeller) encode(raw string) string {
	if i := r.IntN(len(raw) + 1); i < len(raw) && !strings.ContainsAny(raw, "%+") {
		return fmt.Sprintf("%s%%%02x%s", raw[:i], raw[i], raw[i+1:])
	}
	return raw
}

// insert adds a name to one of the lists of a request, in a spelling that the list allows.
func (r *respeller) insert(s *spelling, p request.Param) {
	list := []*[]request.Param{&s.params, &s.headers}[r.IntN(2)]
	if s.form != nil && r.IntN(4) > 0 {
		list = &s.form
	}
	switch r.IntN(6) {
	case 0:
		p.Name = r.recase(p.Name)
	case 1: // letters that the rules of Unicode take for s and k
		p.Name = strings.NewReplacer("s", "\u017f", "k", "\u212a").Replace(p.Name)
	}
	if list == &s.params {
		p = request.Param{Name: r.encode(url.QueryEscape(p.Name)), Value: url.QueryEscape(p.Value)}
	} else if !field.ValidName(p.Name) && list == &s.headers {
		return
	}
	*list = slices.Insert(*list, r.IntN(len(*list)+1), p)
}

// respell makes one change.
func (r *respeller) respell(s *spelling) {
	list := []*[]request.Param{&s.params, &s.headers, &s.form}[r.IntN(3)]
	if len(*list) == 0 || r.IntN(2) == 0 {
		r.insert(s, r.extras[r.IntN(len(r.extras))])
		return
	}
	i := r.IntN(len(*list))
	p := &(*list)[i]
	plain := *p
	if list == &s.params {
		plain.Name, _ = url.QueryUnescape(p.Name)
		plain.Value, _ = url.QueryUnescape(p.Value)
	}
	switch change := r.IntN(7); {
	case change == 0 && list == &s.params:
		p.Name, p.Value = r.encode(p.Name), r.encode(p.Value)
	case change == 1:
		p.Name = r.recase(p.Name)
	case change == 2:
		r.Shuffle(len(*list), func(a, b int) { (*list)[a], (*list)[b] = (*list)[b], (*list)[a] })
	case change == 3 && list == &s.params && i > 0: // one value swallows the next parameter
		(*list)[i-1].Value += url.QueryEscape([]string{"&" + plain.Name + "=", "\n" + plain.Name + ":"}[r.IntN(2)] + plain.Value)
		*list = slices.Delete(*list, i, i+1)
	case !field.ValidValue(plain.Value), strings.EqualFold(plain.Name, "Expires"): // that is another header, which no link has to sign
	case change == 4: // a list is split
		if first, rest, isList := strings.Cut(plain.Value, ","); isList && list == &s.headers {
			p.Value = first
			*list = append(*list, request.Param{Name: p.Name, Value: rest})
		}
	case change == 5 && plain.Name != "authorization": // it moves to another place
		*list = slices.Delete(*list, i, i+1)
		fallthrough
	default:
		r.insert(s, plain)
	}
}

// respelled is a gateway whose bucket has versions and ACLs, and the key "k" with an old and a current version.
type respelled struct {
	*gateway
	old, current string // version ids
	before       string // the state
}

func startRespelled(t *testing.T) *respelled {
	g := &respelled{gateway: start(t, Config{ACLs: true})}
	g.as(rootKey, "PUT", "/bkt?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>").want(200, "")
	g.as(rootKey, "PUT", "/bkt?publicAccessBlock", "<PublicAccessBlockConfiguration><BlockPublicPolicy>true</BlockPublicPolicy></PublicAccessBlockConfiguration>").want(200, "")
	g.old = g.as(rootKey, "PUT", "/bkt/k", "old").header.Get("x-amz-version-id")
	g.current = g.as(rootKey, "PUT", "/bkt/k", "current", "x-amz-tagging: a=b").header.Get("x-amz-version-id")
	g.setPolicy(`Deny s3:PutObject bkt/* , "Condition": {"StringEquals": {"s3:RequestObjectTag/public": "yes"}}`,
		`Deny s3:PutObject bkt/* , "Condition": {"StringEquals": {"s3:x-amz-storage-class": "GLACIER_IR"}}`,
		`Deny s3:PutObject bkt/* , "Condition": {"StringEquals": {"s3:x-amz-website-redirect-location": "/away"}}`)
	g.before = g.state()
	return g
}

// state describes the bucket and all its versions, and then deletes the new versions.
func (g *respelled) state() string {
	in, err := g.buckets.Bucket(g.t.Context(), "bkt")
	page, listErr := g.buckets.Versions().List(g.t.Context(), "bkt", objects.VersionOptions{Limit: 10})
	if err != nil || listErr != nil {
		g.t.Fatal(err, listErr)
	}
	text := fmt.Sprintln(in.Settings, in.Ownership, in.Encryption)
	for _, v := range page.Versions {
		o, _ := g.buckets.Versions().Head(g.t.Context(), "bkt", v.Key, v.VersionID) // a marker comes with an error
		text += fmt.Sprintln(o.Key, o.ETag, o.DeleteMarker, o.ACL, o.Tags, o.StorageClass, o.Headers, o.Metadata)
		if v.VersionID != g.old && v.VersionID != g.current {
			if _, err := g.buckets.Versions().Delete(g.t.Context(), "bkt", v.Key, objects.DeleteOptions{VersionID: v.VersionID}); err != nil {
				g.t.Fatal(err)
			}
		}
	}
	return text
}

// effectOf returns what a request has read and changed, or "" if it was refused.
func (g *respelled) effectOf(s *spelling) string {
	a := s.send(g.gateway)
	state := g.state()
	if a.status >= 400 && a.status != 500 && state == g.before {
		return ""
	}
	return fmt.Sprintln(a.status, a.header.Get("Content-Disposition"), a.body) + state
}

// plain returns requests as their signers mean them. The first one is the upload.
func (g *respelled) plain() []spelling {
	return []spelling{
		{method: "PUT", path: "/bkt/k", headers: pairs("content-type=text/plain", "x-amz-acl=private", "x-amz-meta-a=1,2",
			"x-amz-storage-class=STANDARD_IA", "x-amz-tagging=public=no", "x-amz-user-agent=any", "x-amz-website-redirect-location=/a,/b")},
		{method: "GET", path: "/bkt/k"},
		{method: "GET", path: "/bkt/k", params: pairs("response-content-disposition=inline", "versionId="+g.old)},
		{method: "DELETE", path: "/bkt/k"},
		{method: "DELETE", path: "/bkt"},
	}
}

// TestRespelledRequests changes the encoding, the case, the number, the order and the place of the names in a request.
func TestRespelledRequests(t *testing.T) {
	t.Parallel()
	g := startRespelled(t)
	denied := pairs("x-amz-tagging=public=yes", "x-amz-storage-class=GLACIER_IR", "x-amz-website-redirect-location=/away")
	unsigned := append(pairs("versionId="+g.old, "versionId="+g.current, "acl", "tagging", "policy", "publicAccessBlock", "ownershipControls",
		"x-amz-acl=public-read", "x-amz-meta-a=3", "response-content-disposition=attachment"), denied...)
	kinds := []string{"link of version 2", "header of version 2", "link of version 4", "header of version 4", "form"}
	accepted := 0
	for seed := range uint64(*respellings) {
		r := respeller{Rand: rand.New(rand.NewPCG(seed, 40)), extras: unsigned}
		s, kind := g.plain()[r.IntN(5)*r.IntN(2)], kinds[r.IntN(len(kinds))]
		if s.method != "PUT" && kind == "form" {
			continue
		}
		// A client with a key can sign any spelling. It must not get what a policy denies.
		if s.method == "PUT" && strings.HasSuffix(kind, "4") && r.IntN(2) == 0 {
			r.extras = denied
			r.respell(&s)
			signers[kind](g.gateway, &s)
			if got := g.effectOf(&s); strings.Contains(got, "public:yes") || strings.Contains(got, " GLACIER_IR ") || strings.Contains(got, ":/away") {
				t.Fatalf("seed %d, %s: %+v has stored what the policy denies:\n%s", seed, kind, s, got)
			}
			continue
		}
		if s.method == "PUT" && r.IntN(2) == 0 {
			r.extras = append(pairs("x-amz-acl=public-read", "acl=public-read"), denied...)
		}
		// The holder of a signed request must get what was signed, or nothing.
		signers[kind](g.gateway, &s)
		want := g.effectOf(&s)
		if (want == "") != (s.method == "DELETE" && s.path == "/bkt") { // which is not empty
			t.Fatalf("seed %d, %s: %+v has the effect %q", seed, kind, s, want)
		}
		for range 1 + r.IntN(2) {
			r.respell(&s)
		}
		if got := g.effectOf(&s); got != "" && got != want {
			t.Fatalf("seed %d, %s: %+v has the effect\n%s\nbut was signed for\n%s", seed, kind, s, got, want)
		} else if got != "" {
			accepted++
		}
	}
	if accepted < *respellings/10 {
		t.Errorf("only %d respelled requests were accepted: harmless spellings must work", accepted)
	}
}

// TestOneReading has the status for an example of each kind.
func TestOneReading(t *testing.T) {
	g := startRespelled(t)
	put, get, version, remove, removeBucket := 0, 1, 2, 3, 4
	try := func(status, plain int, kind string, change func(*spelling)) {
		t.Helper()
		s := g.plain()[plain]
		signers[kind](g.gateway, &s)
		change(&s)
		if s.send(g.gateway).want(status, ""); g.state() != g.before && status >= 400 {
			t.Errorf("%+v has changed something", s)
		}
	}
	param := func(list ...string) func(*spelling) {
		return func(s *spelling) { s.params = append(s.params, pairs(list...)...) }
	}
	const v2 = "link of version 2"
	try(403, get, v2, param("%76ersionId="+g.old))
	try(403, remove, v2, param("%76ersionId="+g.old))
	try(403, put, v2, param("%61cl"))
	try(403, put, v2, param("%74agging"))
	try(403, removeBucket, v2, param("%70olicy"))
	try(403, removeBucket, v2, param("publicAccessBlock"))
	try(400, version, v2, param("versionId="+g.current))
	try(200, get, v2, param("x-id=1", "x-id=2", "id=1", "id=2", "t=1", "t=2"))
	try(403, version, v2, func(s *spelling) {
		s.params = append(pairs("response-content-disposition=inline%26versionId%3D"+g.old), s.params[2:]...)
	})
	try(403, put, "link of version 4", func(s *spelling) { s.headers = append(s.headers, pairs("x-amz-acl=public-read")...) })
	try(403, put, "form", func(s *spelling) { s.form = append(pairs("x-amz-acl=public-read"), s.form...) })
	try(403, put, "form", func(s *spelling) { s.form = append(s.form, pairs("X-Amz-Acl=public-read")...) })

	for _, name := range []string{"x-amz-tagging", "x-amz-storage-class", "x-amz-copy-source", "x-amz-grant-read", "Content-Type", "Referer"} {
		g.as(rootKey, "PUT", "/bkt/k", "", name+": ", strings.ToUpper(name)+": b").want(400, "more than once")
	}
	g.as(rootKey, "GET", "/bkt?prefix=a&prefix=b", "").want(400, "more than once")
	g.as(rootKey, "GET", "/bkt?explain&x-user=anonymous&x-action=s3:GetObject&x-fact=aws:Referer=a&x-fact=aws:UserAgent=b", "").want(200, "")
	g.as(rootKey, "PUT", "/bkt/lists", "", "Cache-Control: a", "Cache-Control: b", "x-amz-meta-a: 1", "x-amz-meta-a: 2", "x-amz-other: 1", "x-amz-other: 2").want(200, "")
	g.as(rootKey, "GET", "/bkt/lists", "").has("Cache-Control: a,b", "x-amz-meta-a: 1,2")
	g.as(rootKey, "GET", "/bkt/lists", "", `If-None-Match: "other"`, "If-None-Match: *").want(304, "")
}

// A header or parameter that an operation ignores is no fact.
func TestIgnoredNamesAreNoFacts(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/bkt/k", "secret").want(200, "")
	allow := func(key, value string) {
		g.as(rootKey, "PUT", "/bkt?policy", `{"Statement": {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": "arn:aws:s3:::bkt*",
			"Condition": {"StringEquals": {"`+key+`": "`+value+`"}}}}`).want(204, "")
	}
	allow("s3:prefix", "open/")
	g.as(nobody, "GET", "/bkt?prefix=open/", "").want(200, "")
	g.as(nobody, "GET", "/bkt/k?prefix=open/", "").want(403, "")
	g.as(nobody, "DELETE", "/bkt/k?prefix=open/", "").want(403, "")
	allow("s3:RequestObjectTag/from", "guest")
	g.as(nobody, "PUT", "/bkt/new", "", "x-amz-tagging: from=guest").want(200, "")
	g.as(nobody, "GET", "/bkt/k", "", "x-amz-tagging: from=guest").want(403, "")
	allow("s3:x-amz-storage-class", "STANDARD_IA")
	g.as(nobody, "GET", "/bkt/k", "", "x-amz-storage-class: STANDARD_IA").want(403, "")
	allow("s3:x-amz-copy-source", "other/a")
	body, kind := formOf("k", "mine", "x-amz-copy-source: other/a")
	g.as(nobody, "POST", "/bkt", body, kind).want(403, "")
	g.holds("/bkt/k", "secret")
}
