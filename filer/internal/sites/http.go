package sites

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"weed/internal/meta/confirm"
	"weed/internal/security/endpoint"
	"weed/internal/task/pace"
	"weed/internal/text/unpack"
	"weed/internal/wire"
)

const (
	// HeaderLink names the link of a call by the id of its key.
	HeaderLink = "Weed-Link"
	// A call fails after so long without progress. Reading contents has no such limit.
	lookTime, stallTime, deepTime = 10 * time.Second, 2 * time.Minute, 12 * time.Hour
	maxStalls                     = 5 // see call.stalls
)

// ErrUnknown says that a call does not prove the key of a link.
var ErrUnknown = errors.New("the call is not from a linked site: site.key at this site issues a new key")

// Answer serves the body of a call whose HeaderLink is keyID, and returns the body of the response and the caller's name. Errors: ErrUnknown.
func (s *Service) Answer(ctx context.Context, keyID string, body io.Reader) (response []byte, name string, err error) {
	r, _, err := s.registry(ctx)
	if err != nil {
		return nil, "", err
	}
	i := slices.IndexFunc(r.Sites, func(p site) bool { return p.KeyID == keyID })
	if i < 0 {
		return nil, "", ErrUnknown
	}
	from := &r.Sites[i]
	key, err := from.key(s.Secret())
	if err != nil {
		return nil, "", err
	}
	var c call
	in, salt := channel{key, !from.Issued}, make([]byte, saltBytes)
	if _, err := io.ReadFull(body, salt); err != nil {
		return nil, "", ErrUnknown
	}
	plain := &frameReader{frames: frames{aead: in.aead(salt, nil)}, r: body}
	var a *answer
	switch release, err := unpack.Gob(ctx, s.budgetOf(from.Name), plain, unpack.MaxGobBytes, &c); {
	case errors.Is(err, unpack.ErrTooLarge), errors.Is(err, unpack.ErrBusy): // the first frame has proved the key
		a = &answer{Failure: "it refuses the call: " + err.Error()}
	case err != nil:
		return nil, "", ErrUnknown
	default:
		defer release()
		// Even a call that only reads makes the caller stop sending what this site seems to have.
		tracked := confirm.Track(ctx)
		a = s.serve(tracked, r, from, &c, plain)
		if err := confirm.Wait(tracked); err != nil {
			a = &answer{Failure: err.Error()}
		}
	}
	if a.Failure == "" && !a.Stale { // the connection is reused only if the body is read to its end
		_, _ = io.CopyN(io.Discard, body, frameBytes)
	}
	var out bytes.Buffer
	own := newSalt()
	w := sealer(&out, own, in.aead(salt, own))
	err = errors.Join(gob.NewEncoder(w).Encode(a), w.Flush())
	return out.Bytes(), from.Name, err
}

// budgetOf returns the memory for the calls of a site. Each site has its own, so that no site can hold up another one.
func (s *Service) budgetOf(site string) *unpack.Budget {
	budget, _ := s.budgets.LoadOrStore(site, unpack.NewBudget())
	return budget.(*unpack.Budget)
}

// httpPeers keeps the connections and the rate of each site.
type httpPeers struct {
	mu     sync.Mutex
	byName map[string]*httpPeer
}

type httpPeer struct {
	way, url  string
	channel   channel
	transport *http.Transport
	meter     *pace.Meter
	answers   *unpack.Budget
}

// way is all that an httpPeer is made of.
func (p *site) way() string { return fmt.Sprint(p.Name, p.Endpoint, p.CA, p.KeyID, p.Rate) }

// brokenPeer is a site that can't be called.
type brokenPeer struct{ err error }

func (p brokenPeer) call(context.Context, *call, func(io.Writer) error) (*answer, error) {
	return nil, p.err
}

func (s *Service) peerOf(r *registry, name string) peer {
	dial := s.dial
	if dial == nil {
		dial = s.dialHTTP
	}
	to, err := r.find(name)
	if err != nil {
		return brokenPeer{err}
	}
	p, err := dial(to)
	if err != nil {
		return brokenPeer{err}
	}
	return p
}

func (s *Service) dialHTTP(to *site) (peer, error) {
	if to.Endpoint == "" {
		return nil, fmt.Errorf("this site does not know how to reach %s: run site.set -endpoint=URL %[1]s. "+
			"If %[1]s was promoted by force meanwhile, this site then becomes the mirror, and sets its unsent writes aside", to.Name)
	}
	s.peers.mu.Lock()
	defer s.peers.mu.Unlock()
	old := s.peers.byName[to.Name]
	if old != nil && old.way == to.way() {
		return old, nil
	}
	key, err := to.key(s.Secret())
	roots, caErr := endpoint.Roots(to.CA)
	if err = errors.Join(err, caErr); err != nil {
		return nil, err
	}
	p := &httpPeer{way: to.way(), url: strings.TrimSuffix(to.Endpoint, "/") + wire.PathSiteLink, channel: channel{key, to.Issued},
		meter: pace.Pace{BytesPerSecond: to.Rate}.Begin("", -1), answers: unpack.NewBudget(),
		transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: lookTime}).DialContext, DisableCompression: true,
			TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, MaxIdleConnsPerHost: 2 * messagesAtOnce, IdleConnTimeout: 5 * time.Second}}
	if s.peers.byName == nil {
		s.peers.byName = map[string]*httpPeer{}
	}
	s.peers.byName[to.Name] = p // the idle connections of the old peer time out
	return p, nil
}

func (h *httpPeers) close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range h.byName {
		p.transport.CloseIdleConnections()
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

var errStalled = errors.New("the other site does not respond in time")

func (p *httpPeer) call(ctx context.Context, c *call, contents func(io.Writer) error) (*answer, error) {
	limit := stallTime << min(c.stalls, maxStalls)
	if c.Deep {
		limit = deepTime
	} else if c.Op == opLook || c.Op == opHello || c.Op == opEnd {
		limit = lookTime
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(limit, func() { cancel(errStalled) })
	defer watchdog.Stop()

	salt := newSalt()
	write := func(to io.Writer) error {
		w := sealer(to, salt, p.channel.aead(salt, nil))
		err := gob.NewEncoder(w).Encode(c)
		if err == nil && contents != nil {
			err = contents(w)
		}
		return errors.Join(err, w.Flush())
	}
	if contents == nil {
		var body bytes.Buffer
		if err := write(&body); err != nil {
			return nil, err
		}
		return p.post(ctx, c.Op, salt, &body)
	}
	body, out := io.Pipe()
	var writing sync.WaitGroup
	writing.Go(func() {
		_ = out.CloseWithError(write(writerFunc(func(frame []byte) (int, error) {
			watchdog.Reset(limit)
			n, err := out.Write(frame)
			return n, errors.Join(err, p.meter.Add(ctx, int64(n)))
		})))
	})
	a, err := p.post(ctx, c.Op, salt, body)
	if _ = body.Close(); err != nil {
		cancel(nil)
	}
	writing.Wait()
	return a, err
}

func (p *httpPeer) post(ctx context.Context, asked op, salt []byte, body io.Reader) (*answer, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, p.url, body)
	if err != nil {
		return nil, err
	}
	request.Header.Set(HeaderLink, p.channel.key.ID())
	request.Header.Set("Content-Type", "application/octet-stream")
	response, err := p.transport.RoundTrip(request) // which follows no redirect
	if err != nil {
		var network *net.OpError
		if errors.Is(context.Cause(ctx), errStalled) { // whichever of the two directions has noticed it first
			err = errStalled
		} else if errors.As(err, &network) { // without the local port, so that the text stays the same
			err = network.Err
		}
		return nil, fmt.Errorf("%s can't be reached: %w", request.URL.Host, err)
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
	case http.StatusUnauthorized:
		return nil, fmt.Errorf("%s does not know the key of this link: issue a new key there with site.key, and give it to site.add", request.URL.Host)
	case http.StatusRequestEntityTooLarge:
		return nil, fmt.Errorf("%s refuses the request as too large", request.URL.Host)
	case http.StatusGatewayTimeout:
		return nil, fmt.Errorf("%s responds with Gateway Timeout: %w", request.URL.Host, errStalled)
	default:
		return nil, fmt.Errorf("%s responds with %s: it has to be the S3 port of an upgraded weed, or a proxy that passes POST %s on",
			request.URL.Host, http.StatusText(response.StatusCode), wire.PathSiteLink)
	}
	var a answer
	theirs := make([]byte, saltBytes)
	if _, err = io.ReadFull(response.Body, theirs); err == nil {
		plain := &frameReader{frames: frames{aead: p.channel.aead(salt, theirs)}, r: response.Body}
		a.release, err = unpack.Gob(ctx, p.answers, plain, asked.maxAnswerBytes(), &a)
	}
	if err != nil {
		return nil, fmt.Errorf("the response of %s: %w", request.URL.Host, err)
	}
	if !asked.hasLargeAnswer() {
		a.free()
	}
	return &a, nil
}
