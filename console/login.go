package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/internal/ops/gateway"
	"weed/internal/security/auth"
	"weed/internal/security/webid"
	"weed/internal/text/plaintext"
	"weed/internal/wire"
)

const (
	sessionLife = 12 * time.Hour
	maxSessions = 4096
	// maxSessionsOfUser keeps one user from pushing out the sessions of all others. Keys do not count, because anybody with a key
	// can get any number of temporary keys.
	maxSessionsOfUser = 32
	// maxLoginBytes bounds what a session keeps of the form. It has space for a temporary key with its token.
	maxLoginBytes = 8 << 10
	// passwordHolder has a blank, which the name of no user has.
	passwordHolder = "the console's password"
)

// A session keeps what was typed, and checks it with every request: a key that is deleted ends its sessions.
type session struct {
	cookie            []byte // its auth.Hash
	token             string // of forms
	accessKey, secret string
	begun             time.Time
	ofGateway         bool   // the masters did not know the key at the login, but an S3 gateway did
	who               string // has logged in
	stamp             string // of the key at the login
	browser           string // that has logged in; see browserScript

	notice   atomic.Pointer[notice]
	endpoint atomic.Pointer[url.URL] // of S3, as the visitor has typed it
}

// stampedUsers are Users that tell whether a key was disabled or deleted at any time between two requests.
type stampedUsers interface {
	Stamp(accessKey string) string
	Refresh(ctx context.Context)
}

type sessions struct {
	mu  sync.Mutex
	all []*session // the oldest first
}

func (s *sessions) add(one *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sameUser := func(other *session) bool { return other.who == one.who }
	if own := slices.DeleteFunc(slices.Clone(s.all), func(other *session) bool { return !sameUser(other) }); len(own) >= maxSessionsOfUser {
		i := slices.IndexFunc(s.all, sameUser)
		s.all = slices.Delete(s.all, i, i+1)
	}
	s.all = append(s.all[max(0, len(s.all)+1-maxSessions):], one)
}

func (s *sessions) find(cookie string) *session {
	hash := auth.Hash(cookie)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.all {
		if subtle.ConstantTimeCompare(one.cookie, hash) == 1 && time.Since(one.begun) < sessionLife {
			return one
		}
	}
	return nil
}

func (s *sessions) drop(one *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = slices.DeleteFunc(s.all, func(other *session) bool { return other == one })
}

// password returns the password of this master, and creates it if there is none. Whoever can read the file could read the master's state too.
func (c *Console) password() (string, error) {
	c.sessions.mu.Lock()
	defer c.sessions.mu.Unlock()
	text, err := os.ReadFile(c.cfg.PasswordFile)
	password := strings.TrimSpace(string(plaintext.Decode(text)))
	if errors.Is(err, fs.ErrNotExist) || err == nil && password == "" {
		password = rand.Text()
		err = os.WriteFile(c.cfg.PasswordFile, []byte(password+"\n"), 0o600)
	}
	return password, err
}

// judge returns who has logged in and what that user may do. who is "" for a wrong login.
func (v *visit) judge(s *session) (who string, may level, err error) {
	if s.accessKey == "" {
		password, err := v.password()
		if err != nil || !auth.Matches(auth.Hash(password), s.secret) {
			return "", stranger, err
		}
		return passwordHolder, admin, nil
	}
	known := false
	if v.cfg.Users != nil {
		known, err = v.cfg.Users.Knows(s.accessKey, s.secret)
	}
	if !known && s.ofGateway {
		return v.askGateway(s)
	} else if !known {
		return "", stranger, err
	}
	user := v.cfg.Users.User(s.accessKey)
	if may = member; user.May(auth.Administer, "") {
		may = admin
	} else if user.May(auth.Monitor, "") {
		may = viewer
	}
	return user.Who(), may, nil
}

func (v *visit) stamp(s *session) string {
	if users, ok := v.cfg.Users.(stampedUsers); ok {
		return users.Stamp(s.accessKey)
	}
	return ""
}

// askGateway checks a key that the masters do not keep, such as one from a gateway's configuration. Such a key never gets more than
// buckets: in an open cluster anybody can claim to be a gateway.
func (v *visit) askGateway(s *session) (who string, may level, err error) {
	s3, err := v.signedAs(s.accessKey, s.secret)
	if err != nil {
		return "", stranger, err
	}
	page, err := s3.Buckets(v.asking, "-", "") // no bucket begins so
	var refused *gateway.Error
	switch {
	case errors.As(err, &refused) && refused.Status < fasthttp.StatusInternalServerError:
		return "", stranger, nil
	case err != nil:
		return "", stranger, err
	}
	return cmp.Or(page.Owner, s.accessKey), member, nil
}

// cookieName differs by port: browsers share cookies among all ports of a host.
func (v *visit) cookieName() string {
	return fmt.Sprintf("weed-%x", auth.Hash(string(v.http.Host()))[:4])
}

// sessionOfCookie returns the session of the first cookie that has one. A page at another port of this host can add cookies of the same name.
func (v *visit) sessionOfCookie() *session {
	own := v.cookieName()
	for name, value := range v.http.Request.Header.Cookies() {
		if string(name) != own {
			continue
		}
		if s := v.sessions.find(string(value)); s != nil {
			return s
		}
	}
	return nil
}

// identify finds the session of a visit, and what the visitor may do.
func (v *visit) identify() {
	if s := v.sessionOfCookie(); s != nil {
		switch who, may, err := v.judge(s); {
		case who != "" && s.stamp == v.stamp(s):
			v.session, v.may, v.Who, v.Token, v.Admin = s, may, who, s.token, may == admin
			v.Browser = s.browser
			httpx.SetCaller(v.http, httpx.Caller{Proof: httpx.ByKey, Name: who, Key: s.accessKey})
			return
		case err == nil: // a stolen cookie stays worthless when the key is enabled again
			v.sessions.drop(s)
		}
	}
	if v.cfg.Guard.Has(v.http, auth.Monitor) {
		v.may = viewer
	}
}

func (v *visit) hasToken() bool {
	token := string(v.http.Request.Header.Peek("X-Form-Token"))
	if v.http.IsPost() {
		token = string(v.form().Peek("token"))
	}
	return v.session != nil && auth.Matches(auth.Hash(v.session.token), token)
}

// A loginVisit is a visit to the pages that begin and end a session.
type loginVisit struct {
	*visit
	providers []webid.Provider // at which the visitor can log in
}

func inLogin(serve func(*loginVisit) error) func(*visit) error {
	return func(v *visit) error { return serve(&loginVisit{visit: v, providers: v.signOnProviders()}) }
}

func (v *loginVisit) showLogin() error {
	v.Title, v.Login, v.Here = "Log in", v.cfg.PasswordFile, v.back()
	for _, p := range v.providers {
		v.SignOn = append(v.SignOn, cell{Text: "Log in with " + p.Name, Link: link("signon", "provider", p.Name, "back", v.Here)})
	}
	_, err := v.password()
	return err
}

func (v *loginVisit) logIn() error {
	_ = v.showLogin() // for a login that fails. A key works also if there can be no password
	// The clones free the white space around the texts.
	s := &session{accessKey: strings.Clone(strings.TrimSpace(v.param("key"))), secret: strings.Clone(strings.TrimSpace(string(v.form().Peek("secret"))))}
	if s.browser = v.param("browser"); len(s.accessKey)+len(s.secret)+len(s.browser) > maxLoginBytes {
		return badInput("The key or the password is too long.")
	}
	v.LoginKey = s.accessKey
	who, _, err := v.judge(s)
	if who == "" && err == nil && isAccessKey(s.accessKey) && len(v.running(v.asking, wire.RoleGateway)) > 0 {
		s.ofGateway = true
		who, _, err = v.judge(s)
	}
	if users, ok := v.cfg.Users.(stampedUsers); ok && who != "" && s.accessKey != "" {
		users.Refresh(v.asking) // with a stale stamp, the session of a key that was just created or enabled would end at once
		s.stamp = users.Stamp(s.accessKey)
		who, _, err = v.judge(s)
	}
	switch {
	case err != nil:
		return err
	case who == "":
		httpx.SetCaller(v.http, v.cfg.Guard.WrongLogin(v.http))
		return &refusal{fasthttp.StatusForbidden, "The key or the password is wrong, or the key is disabled or has expired."}
	}
	return v.begin(s, who, v.back())
}

// begin starts the session of a visitor whose login is right.
func (v *loginVisit) begin(s *session, who, back string) error {
	cookie := rand.Text()
	s.cookie, s.token, s.begun, s.who = auth.Hash(cookie), rand.Text(), time.Now(), who
	v.sessions.add(s)
	httpx.SetCaller(v.http, httpx.Caller{Proof: httpx.ByKey, Name: who, Key: s.accessKey})
	httpx.Concerns(v.http, "login")
	v.setCookie(v.cookieName(), cookie)
	return v.redirect(back)
}

func (v *loginVisit) setCookie(name, value string) {
	field := name + "=" + value + "; Path=/ui/; HttpOnly; SameSite=Lax"
	if httpx.ClientOf(v.http).HTTPS {
		field += "; Secure"
	}
	v.http.Response.Header.Add(fasthttp.HeaderSetCookie, field)
}

// isAccessKey reports whether a text can stand in a signature.
func isAccessKey(text string) bool {
	return text != "" && !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' || r == ',' })
}

func (v *loginVisit) logOut() error {
	v.sessions.drop(v.session)
	return v.redirect("/ui/")
}
