package notify

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"weed/internal/bucket/events"
	"weed/internal/http/field"
	"weed/internal/security/secret"
	"weed/internal/wire"
)

const (
	// sealPurpose is a part of the format of targets.
	sealPurpose = "event target"
	keyPrefix   = "whsec_"

	requestTimeout     = 10 * time.Second
	maxCredentialBytes = 4096
	// maxResponseBytes are read, so that the connection can be used again.
	maxResponseBytes = 16 << 10
)

var errNoSecret = errors.New("targets are sealed with the secret of the cluster, and this server has none: start it with -secretFile (weed secret creates the file)")

// A webhook is the sealed part of a target.
type webhook struct {
	URL   string `json:"url"`
	Token string `json:"token,omitempty"`
	Key   []byte `json:"key"` // signs the requests
}

func (h *webhook) seal(s *secret.Secret, name string) []byte {
	text, _ := json.Marshal(h) // strings and bytes always encode
	return s.Seal(sealPurpose, text, []byte(name))
}

// openWebhook returns the webhook in the value of a queue.
func openWebhook(s *secret.Secret, name string, value []byte) (target events.Target, h webhook, err error) {
	if target, err = events.DecodeTarget(value); err != nil {
		return target, h, err
	}
	if s == nil {
		return target, h, errNoSecret
	}
	text, err := s.Open(sealPurpose, target.Sealed, []byte(name))
	if err != nil {
		return target, h, fmt.Errorf("its credentials can't be opened, so restore the secret or give s3.target.set the -url again: %w", err)
	}
	return target, h, json.Unmarshal(text, &h)
}

// parseURL has one error for all mistakes, because the errors of package url repeat the password.
func parseURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err == nil && u.Port() != "" {
		_, err = strconv.ParseUint(u.Port(), 10, 16)
	}
	if err != nil || len(text) > maxCredentialBytes || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || strings.Contains(text, " ") {
		return nil, errors.New("give a URL like https://app.example.com/hook")
	}
	return u, nil
}

// shown returns the URL without the parts that usually hold credentials.
func (h *webhook) shown() string {
	u, err := parseURL(h.URL)
	if err != nil {
		return ""
	}
	return u.Scheme + "://" + u.Host + u.EscapedPath()
}

// apply changes the webhook. It returns the signing key if it has created one.
func (h *webhook) apply(o *wire.TargetOrder) (newKey string, err error) {
	if o.URL != "" {
		u, err := parseURL(o.URL)
		if err != nil {
			return "", err
		}
		// Otherwise an administrator could read the token, by sending it to a server of their own.
		if old, err := parseURL(h.URL); err != nil || old.Host != u.Host || old.Scheme != u.Scheme {
			if h.Token != "" && o.Token == nil {
				return "", errors.New("the token is not sent to another server: give -token again, or -token= for none")
			}
		}
		h.URL = o.URL
	}
	if o.Token != nil {
		h.Token = *o.Token
	}
	switch u, _ := parseURL(h.URL); {
	case u == nil:
		return "", errors.New("a new target needs -url")
	case len(h.Token) > maxCredentialBytes || !field.ValidValue(h.Token):
		return "", fmt.Errorf("a token is one line of at most %d bytes", maxCredentialBytes)
	case h.Token != "" && u.User != nil:
		return "", errors.New("give a token or a user in the URL, not both: each is sent as Authorization")
	}
	switch {
	case o.SigningKey == wire.NewSigningKey, o.SigningKey == "" && h.Key == nil:
		h.Key = make([]byte, 32)
		_, _ = rand.Read(h.Key) // never fails
		return keyPrefix + base64.StdEncoding.EncodeToString(h.Key), nil
	case o.SigningKey != "":
		if h.Key, err = base64.StdEncoding.DecodeString(strings.TrimPrefix(o.SigningKey, keyPrefix)); err != nil || len(h.Key) < 24 || len(h.Key) > 64 {
			return "", errors.New("a signing key is " + keyPrefix + " and 24 to 64 bytes in base64, or the word " + wire.NewSigningKey)
		}
	}
	return "", nil
}

// signature is that of the specification Standard Webhooks, for which most languages have a library.
func (h *webhook) signature(id, timestamp string, body []byte) string {
	mac := hmac.New(sha256.New, h.Key)
	_, _ = mac.Write([]byte(id + "." + timestamp + "."))
	_, _ = mac.Write(body)
	return "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// post sends one message. It uses no http.Client, which would follow redirects, and repeat the URL's query in its errors.
func (h *webhook) post(ctx context.Context, via http.RoundTripper, id string, now time.Time, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, h.URL, bytes.NewReader(body))
	if err != nil {
		return errors.New("the URL can't be read")
	}
	timestamp := strconv.FormatInt(now.Unix(), 10)
	req.Header = http.Header{"Content-Type": {"application/json"}, "User-Agent": {wire.UserAgent},
		"Webhook-Id": {id}, "Webhook-Timestamp": {timestamp}, "Webhook-Signature": {h.signature(id, timestamp, body)},
		"Idempotency-Key": nil} // is not sent, and lets the transport retry if the target has just closed an idle connection
	switch user := req.URL.User; {
	case user != nil:
		password, _ := user.Password()
		req.SetBasicAuth(user.Username(), password)
	case strings.Contains(h.Token, " "): // it names its scheme
		req.Header.Set("Authorization", h.Token)
	case h.Token != "":
		req.Header.Set("Authorization", "Bearer "+h.Token)
	}
	response, err := via.RoundTrip(req)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("no response within %s", requestTimeout)
	} else if err != nil {
		return fmt.Errorf("%.300s", err.Error()) // it may quote the response
	}
	defer response.Body.Close()
	_, _ = io.CopyN(io.Discard, response.Body, maxResponseBytes)
	switch code := response.StatusCode; code / 100 {
	case 2:
		return nil
	case 3:
		return fmt.Errorf("the target responds with %d, and redirects are not followed: give it the final URL", code)
	default:
		return fmt.Errorf("the target responds with %d %s", code, http.StatusText(code))
	}
}

// NewTransport returns the connections to targets.
func NewTransport() *http.Transport {
	return &http.Transport{Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: sentAtOnce, IdleConnTimeout: time.Minute,
		TLSHandshakeTimeout: requestTimeout, MaxResponseHeaderBytes: 64 << 10, DisableCompression: true}
}
