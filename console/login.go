package console

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/auth"
	"weed/internal/httpx"
	"weed/internal/plaintext"
)

const (
	sessionLife = 12 * time.Hour
	maxSessions = 256
	// passwordHolder has a blank, which the name of no user has.
	passwordHolder = "the console's password"
)

// A session keeps what was typed, and checks it with every request: a key that is deleted ends its sessions.
type session struct {
	cookie            []byte // its auth.Hash
	token             string // of forms
	accessKey, secret string
	begun             time.Time
}

type sessions struct {
	mu  sync.Mutex
	all []*session // the oldest first
}

func (s *sessions) add(one *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(s.all[max(0, len(s.all)+1-maxSessions):], one)
}

func (s *sessions) find(cookie string) *session {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.all {
		if auth.Matches(one.cookie, cookie) && time.Since(one.begun) < sessionLife {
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

// password returns that of this master, and makes it if there is none. Whoever can read the file could read the master's state too.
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
func (c *Console) judge(s *session) (who string, may level, err error) {
	if s.accessKey == "" {
		password, err := c.password()
		if err != nil || !auth.Matches(auth.Hash(password), s.secret) {
			return "", stranger, err
		}
		return passwordHolder, admin, nil
	}
	if c.cfg.Users == nil {
		return "", stranger, nil
	}
	if known, err := c.cfg.Users.Knows(s.accessKey, s.secret); !known {
		return "", stranger, err
	}
	user := c.cfg.Users.User(s.accessKey)
	if user.May(auth.Administer, "") {
		may = admin
	} else if user.May(auth.Monitor, "") {
		may = viewer
	}
	return user.Who(), may, nil
}

// cookieName differs by port: browsers share cookies among all ports of a host.
func (v *visit) cookieName() string {
	return fmt.Sprintf("weed-%x", auth.Hash(string(v.http.Host()))[:4])
}

// identify finds the session of a visit, and returns what the visitor may do.
func (v *visit) identify() level {
	if s := v.sessions.find(string(v.http.Request.Header.Cookie(v.cookieName()))); s != nil {
		if who, may, _ := v.judge(s); may > stranger { // the next login says what is wrong
			v.session, v.Who, v.Token, v.Admin = s, who, s.token, may == admin
			httpx.SetCaller(v.http, httpx.Caller{Proof: httpx.ByKey, Name: who, Key: s.accessKey})
			return may
		}
	}
	if v.cfg.Guard.Has(v.http, auth.Monitor) {
		return viewer
	}
	return stranger
}

func (v *visit) hasToken() bool {
	token := string(v.http.Request.Header.Peek("X-Form-Token"))
	if v.http.IsPost() {
		token = string(v.http.PostArgs().Peek("token"))
	}
	return v.session != nil && auth.Matches(auth.Hash(v.session.token), token)
}

func (v *visit) showLogin() error {
	v.Title, v.Login, v.Here = "Log in", v.cfg.PasswordFile, v.back()
	_, err := v.password()
	return err
}

func (v *visit) logIn() error {
	_ = v.showLogin() // for a login that fails. A key works also if there can be no password
	cookie := rand.Text()
	s := &session{cookie: auth.Hash(cookie), token: rand.Text(), begun: time.Now(),
		accessKey: strings.TrimSpace(v.param("key")), secret: strings.TrimSpace(string(v.http.PostArgs().Peek("secret")))}
	who, may, err := v.judge(s)
	switch {
	case err != nil:
		return err
	case who == "":
		httpx.SetCaller(v.http, v.cfg.Guard.WrongLogin(v.http))
		return &refusal{fasthttp.StatusForbidden, "This password or key is wrong."}
	case may == stranger:
		return &refusal{fasthttp.StatusForbidden, fmt.Sprintf("%s needs the action %v or %v.", who, auth.Monitor, auth.Administer)}
	}
	v.sessions.add(s)
	httpx.SetCaller(v.http, httpx.Caller{Proof: httpx.ByKey, Name: who, Key: s.accessKey})
	httpx.Concerns(v.http, "login")
	field := v.cookieName() + "=" + cookie + "; Path=/ui/; HttpOnly; SameSite=Lax"
	if httpx.ClientOf(v.http).HTTPS {
		field += "; Secure"
	}
	v.http.Response.Header.Set(fasthttp.HeaderSetCookie, field)
	return v.redirect(v.back())
}

func (v *visit) logOut() error {
	v.sessions.drop(v.session)
	return v.redirect("/ui/")
}
