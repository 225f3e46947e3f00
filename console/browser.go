package console

import (
	"crypto/sha256"
	"encoding/base64"
	"html/template"
	"net/http"
	"slices"

	"weed/internal/security/auth"
)

// browserScript binds a login to the browser that has made it.
//
// Browsers share cookies among all ports of a host. So a website at another port could set the cookie of its author's login, and the
// visitor would then upload into the author's buckets. localStorage is not shared among ports. The script keeps a random id there,
// and sends it with each login. A page of a login with another id is not shown, and that login ends.
//
// The script is inline, because the website could block a file: large cookies for the file's path make its request fail.
const browserScript = `{
  const random = () => crypto.getRandomValues(new Uint32Array(4)).join('-');
  const own = () => localStorage.browser ||= random(), login = document.currentScript.dataset;
  if (login.token && login.browser !== own()) {
    stop();
    document.documentElement.textContent = 'This login was not made in this browser. If this text stays, delete the cookies of this host.';
    fetch('/ui/disown', {method: 'POST', body: new URLSearchParams({token: login.token})}).then(ended => ended.ok && location.replace(location.pathname + location.search));
  }
  addEventListener('formdata', e => e.target.getAttribute('action') === '/ui/login' && e.formData.set('browser', own()), true);
  addEventListener('DOMContentLoaded', () => {
    for (const link of document.querySelectorAll('a[href^="/ui/signon?"]')) link.href += '&browser=' + own();
  });
}`

// maxBrowserBytes bounds the id of browserScript in a cookie.
const maxBrowserBytes = 64

// BrowserScript is for the template.
func (*page) BrowserScript() template.JS { return browserScript }

// scriptSource allows an inline script in the console's Content-Security-Policy, which frames inherit.
func scriptSource(script string) string {
	sum := sha256.Sum256([]byte(script))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

// disown ends the login that has a form token. It needs no cookie, because a planted cookie may be limited to one path.
func disown(v *visit) error {
	token := auth.Hash(v.param("token"))
	v.sessions.mu.Lock()
	defer v.sessions.mu.Unlock()
	v.sessions.all = slices.DeleteFunc(v.sessions.all, func(s *session) bool { return auth.Matches(token, s.token) })
	v.answered = true
	v.http.SetStatusCode(http.StatusNoContent)
	return nil
}
