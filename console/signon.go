package console

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"

	"weed/internal/http/httpx"
	"weed/internal/security/auth"
	"weed/internal/security/webid"
	"weed/s3/keyring"
)

// webUsers are Users that also come from identity providers.
type webUsers interface {
	Providers() []webid.Provider
	// LogIn returns a temporary key with the groups of an identity. The console must keep its secret to itself.
	LogIn(who *webid.Identity, life time.Duration) (keyring.Session, error)
}

// A signOn is a login that is away at its provider. The browser keeps it, sealed, so that strangers can't fill the master's memory.
type signOn struct {
	webid.Login
	Provider, Back string
	Ends           time.Time
	Browser        string // see browserScript
}

const (
	signOnPurpose = "console login"
	signOnLife    = 10 * time.Minute
	// maxBackBytes keeps the cookie below the 4 KiB that browsers store.
	maxBackBytes = 1500
)

// signOnProviders returns the providers at which visitors can log in.
func (c *Console) signOnProviders() (all []webid.Provider) {
	if users, ok := c.cfg.Users.(webUsers); ok && c.cfg.Trust != nil {
		for _, p := range users.Providers() {
			if p.ClientID != "" {
				all = append(all, p)
			}
		}
	}
	return all
}

func (v *loginVisit) provider(name string) (*webid.Provider, error) {
	for _, p := range v.providers {
		if p.Name == name {
			return &p, nil
		}
	}
	return nil, &refusal{http.StatusNotFound, "There is no such provider."}
}

// callbackURL comes from the request. A forged host gains nothing: a provider sends browsers only to the URLs that are registered there.
func (v *visit) callbackURL() string {
	if httpx.ClientOf(v.http).HTTPS {
		return "https://" + httpx.Host(v.http) + "/ui/callback"
	}
	return "http://" + httpx.Host(v.http) + "/ui/callback"
}

func (v *loginVisit) signOnCookie() string { return v.cookieName() + "-login" }

func (v *loginVisit) beginSignOn() error {
	_ = v.showLogin() // for a login that fails
	p, err := v.provider(v.param("provider"))
	if err != nil {
		return err
	}
	s := signOn{Login: webid.NewLogin(v.callbackURL()), Provider: p.Name, Back: v.back(), Browser: v.param("browser"), Ends: time.Now().Add(signOnLife)}
	if len(s.Browser) > maxBrowserBytes {
		return badInput("The link is damaged. Open the login page again.")
	}
	if len(s.Back) > maxBackBytes {
		s.Back = "/ui/"
	}
	to, err := v.tokens.Begin(v.asking, p, &s.Login)
	if err != nil {
		return v.failedSignOn(err)
	}
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	v.setCookie(v.signOnCookie(), base64.RawURLEncoding.EncodeToString(v.cfg.Trust.Secret().Seal(signOnPurpose, text, nil)))
	return v.redirect(to)
}

// takeSignOn returns the login that this browser has begun, and removes its cookie.
func (v *loginVisit) takeSignOn() (s signOn, found bool) {
	sealed, err := base64.RawURLEncoding.DecodeString(string(v.http.Request.Header.Cookie(v.signOnCookie())))
	if err != nil || v.cfg.Trust == nil {
		return s, false
	}
	v.setCookie(v.signOnCookie(), "; Max-Age=0")
	text, err := v.cfg.Trust.Secret().Open(signOnPurpose, sealed, nil)
	found = err == nil && json.Unmarshal(text, &s) == nil && time.Now().Before(s.Ends)
	return s, found
}

func (v *loginVisit) finishSignOn() error {
	state, code, complaint := v.param("state"), v.param("code"), v.param("error")
	v.http.QueryArgs().Reset() // the audit log must get no code
	_ = v.showLogin()          // for a login that fails
	s, found := v.takeSignOn()
	if !found {
		return &refusal{http.StatusForbidden, "This browser has begun no login in the last ten minutes. Log in again."}
	}
	if complaint != "" && state == s.State {
		return &refusal{http.StatusForbidden, "The provider has refused the login: " + complaint + "."}
	}
	p, err := v.provider(s.Provider)
	if err != nil {
		return err
	}
	who, err := v.tokens.Finish(v.asking, p, &s.Login, state, code)
	if err != nil {
		return v.failedSignOn(err)
	}
	key, err := v.cfg.Users.(webUsers).LogIn(&who, sessionLife)
	if err != nil {
		return v.failedSignOn(err)
	}
	return v.begin(&session{accessKey: auth.WithToken(key.AccessKey, key.Token), secret: key.Secret, browser: s.Browser}, key.Identity, s.Back)
}

func (v *loginVisit) failedSignOn(err error) error {
	if errors.Is(err, webid.ErrUnreachable) {
		v.cfg.Logger.Warn("a login to the console failed: check the issuer and the authority in oidc.list", "error", err)
		return &refusal{http.StatusBadGateway, "The identity provider does not respond properly. The master's log says more."}
	}
	httpx.SetCaller(v.http, v.cfg.Guard.WrongLogin(v.http))
	return &refusal{http.StatusForbidden, "The login failed: " + strings.TrimSuffix(strings.TrimPrefix(err.Error(), "AccessDenied: "), ".") + "."}
}
