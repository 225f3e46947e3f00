package sweep

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"time"

	"weed/s3/keyring"
)

// wordsWithoutData have the right form, and name nothing.
var wordsWithoutData = map[string]string{"fid": "1,01637037d6", "volumeId": "1", "upload": "1", "tus": "1", "etag": "1", "accessKey": "spare",
	"policy": "arn:aws:iam::000000000000:policy/spare", "target": "arn:minio:sqs::spare:webhook"}

// content is too large for a row of the metadata.
var content = strings.Repeat("0123456789", 7000)

// call sends a valid request. line is a method and a target, and headers are pairs.
func (s *store) call(d door, c caller, line, body string, headers ...string) response {
	r := &request{door: d, caller: c, body: s.expand(body)}
	r.method, r.target, _ = strings.Cut(s.expand(line), " ")
	for i := 0; i < len(headers); i += 2 {
		r.set(headers[i], headers[i+1])
	}
	got := s.send(r)
	if got.failure() != nil {
		got.body = fmt.Sprintf("%s at %s: %s", line, d, got.body)
	}
	return got
}

func (r response) failure() error {
	if r.status == 0 || r.status >= 400 {
		return fmt.Errorf("%d for %.400s", r.status, r.body)
	}
	return nil
}

// learn keeps the part of a response that stands between two texts as a word.
func (s *store) learn(word string, r response, before, after string) error {
	_, rest, _ := strings.Cut(r.body+fmt.Sprint(r.header), before)
	s.words[word], _, _ = strings.Cut(rest, after)
	return r.failure()
}

func (s *store) account(form string) response { return s.call(iam, admin, "POST /", "Action="+form) }

// An item is something that the requests of the sweep name, and that users replace and delete every day.
type item struct {
	find   func() response
	create func() error
}

func (s *store) items() []item {
	at := func(d door, c caller, path string) item {
		return item{func() response { return s.call(d, c, "HEAD "+path, "") }, func() error { return s.call(d, c, "PUT "+path, content[:10_000]).failure() }}
	}
	const tus, version = "Tus-Resumable", "1.0.0"
	return []item{
		at(volume, insider, "/{fid}"), at(filer, admin, "{dir}/files/a"), at(gateway, admin, "/photos/object"),
		{func() response { return s.call(gateway, admin, "GET /photos/object?uploadId={upload}", "") }, func() error {
			return cmp.Or(s.learn("upload", s.call(gateway, admin, "POST /photos/object?uploads", ""), "<UploadId>", "<"),
				s.learn("etag", s.call(gateway, admin, "PUT /photos/object?partNumber=1&uploadId={upload}", "content"), `Etag:["`, `"`))
		}},
		{func() response { return s.call(filer, admin, "HEAD /.tus/.uploads/{tus}", "", tus, version) }, func() error {
			return s.learn("tus", s.call(filer, admin, "POST /.tus{dir}/resumed", "", tus, version, "Upload-Length", "100"), "/.uploads/", "]")
		}},
	}
}

// restoreItems creates the items that are missing.
func (s *store) restoreItems() (err error) {
	for _, i := range s.items() {
		if s.hasData && err == nil && i.find().failure() != nil {
			err = i.create()
		}
	}
	return err
}

// fill gives a new store its keys and its data.
func (s *store) fill() {
	records := keyring.Records{Masters: s.masters, Secret: s.trust.Secret()}
	for c, action := range map[caller]string{monitor: "Monitor", admin: "Admin"} {
		must(s.t, records.Add(s.t.Context(), keyring.Key{AccessKey: string(c), Secret: secretKey, Identity: "the-" + string(c), Actions: []string{action}}))
	}
	if s.words["time"] = time.Now().UTC().Format(time.RFC3339); !s.hasData {
		return
	}
	s.await(func() error {
		return cmp.Or(s.account("ListUsers").failure(), s.call(filer, admin, "GET /", "").failure())
	})
	put := func(target, body string, headers ...string) error {
		return s.call(gateway, admin, "PUT "+target, body, headers...).failure()
	}
	must(s.t, errors.Join(
		s.call(master, insider, "POST /vol/grow?count=1", "").failure(),
		s.call(master, insider, "POST /vol/grow?count=1&collection=spare", "").failure(),
		s.learn("fid", s.call(master, insider, "GET /dir/assign", ""), `"fid":"`, `"`),
		s.learn("kept", s.call(master, insider, "GET /dir/assign?collection=spare", ""), `"fid":"`, `"`),
		s.call(volume, insider, "PUT /{kept}", content).failure(),
		s.call(filer, admin, "PUT {dir}/kept", content).failure(),
		put("/photos", ""), put("/photos/kept", content),
		put("/locked", "", "x-amz-bucket-object-lock-enabled", "true"), put("/locked/object", "old"), put("/locked/object", "new"),
		put(formPath, ""), put(formPath+"?policy", strings.NewReplacer("photos", formPath[1:], "Get", "Put").Replace(documents["policy"])),
		put("/site", ""), put("/site/index.html", "page"), put("/site?website", documents["website"]),
		put("/site?policy", strings.Replace(documents["policy"], "photos", "site", 1)),
		s.learn("target", s.call(filer, admin, "POST /.weed/targets", `{"do":"set","name":"spare","url":"http://{stub}"}`), `"arn":"`, `"`),
		s.account("CreateUser&UserName=spare").failure(), s.account("CreateGroup&GroupName=spare").failure(),
		s.learn("accessKey", s.account("CreateAccessKey&UserName=spare"), "<AccessKeyId>", "<"),
		s.learn("policy", s.account("CreatePolicy&PolicyName=spare&PolicyDocument="+url.QueryEscape(userPolicy)), "<Arn>", "<"),
		s.restoreItems()))
	s.words["volumeId"], _, _ = strings.Cut(s.words["fid"], ",")
}

// checkIntact reads what only a destructive request can take away.
func (s *store) checkIntact() error {
	return cmp.Or(s.call(master, monitor, "GET /dir/status", "").failure(), s.checkAccounts(),
		s.checkContent(volume, "/{kept}"), s.checkContent(filer, "{dir}/kept"), s.checkContent(gateway, "/photos/kept"))
}

func (s *store) checkContent(d door, path string) error {
	if !s.hasData {
		return nil
	}
	if got := s.call(d, admin, "GET "+path, ""); got.body != content {
		return cmp.Or(got.failure(), fmt.Errorf("the content of %s has changed", path))
	}
	return nil
}

func (s *store) checkAccounts() error {
	if !s.hasData {
		return s.account("ListUsers").failure()
	}
	return cmp.Or(s.account("GetUser&UserName=spare").failure(), s.account("GetGroup&GroupName=spare").failure(),
		s.account("GetPolicy&PolicyArn={policy}").failure())
}

// checkWell wants a store that has its data, takes writes and reports no problem.
func (s *store) checkWell() error {
	if err := cmp.Or(s.checkStatus(), s.checkIntact()); err != nil {
		return err
	}
	if s.hasData {
		return cmp.Or(s.call(filer, admin, "PUT {dir}/written", content).failure(), s.call(gateway, admin, "PUT /site/written", "small").failure())
	}
	return cmp.Or(s.call(filer, admin, "PUT /written", "").failure(), s.call(filer, admin, "DELETE /written", "").failure())
}

// A login is a session of the console.
type login struct{ cookie, token string }

var formToken = regexp.MustCompile(`name="token" value="(\w+)"`)

func (s *store) login(c caller) login {
	if _, ok := s.logins[c]; !ok && c != stranger {
		s.await(func() error {
			got := s.call(console, stranger, "POST /ui/login", "key="+string(c)+"&secret="+secretKey, "Content-Type", formType)
			cookie, _, _ := strings.Cut(got.header.Get("Set-Cookie"), ";")
			token := formToken.FindStringSubmatch(s.call(console, stranger, "GET /ui/collections", "", "Cookie", cookie).body)
			if token == nil {
				return fmt.Errorf("%s can't log in: %d", c, got.status)
			}
			s.logins[c] = login{cookie, token[1]}
			return nil
		})
	}
	return s.logins[c]
}
