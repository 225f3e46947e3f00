package notify

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weed/filer/objects"
	"weed/filer/objects/objectstest"
	"weed/filer/store"
	"weed/filer/store/storetest/memory"
	"weed/internal/bucket/events"
	"weed/internal/meta/paused"
	"weed/internal/security/secret"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// world is a store with the bucket b, and receivers without a network. It runs in fake time.
type world struct {
	*testing.T
	store   store.Store
	buckets *objects.Buckets
	targets *Targets
	secret  atomic.Pointer[secret.Secret]

	mu       sync.Mutex
	status   func(target, key string) int // nil accepts all; 0 never responds
	accepted map[string][]string          // by target: key=size
	tries    int
}

func newWorld(t *testing.T) *world {
	x := &world{T: t, store: memory.New(objectstest.Options()), accepted: map[string][]string{}}
	x.secret.Store(secret.New())
	var err error
	x.buckets, err = objectstest.Open(objectstest.NewDisk(), x.store)
	x.must(err)
	_, err = x.buckets.Create(t.Context(), "b", objects.Bucket{})
	x.must(err)
	x.targets = &Targets{Store: x.store, Buckets: func() (*objects.Buckets, error) { return x.buckets, nil }, Secret: x.secret.Load, Transport: x, Now: time.Now}
	return x
}

func inWorld(t *testing.T, test func(*world)) {
	synctest.Test(t, func(t *testing.T) { test(newWorld(t)) })
}

func (x *world) must(err error) {
	x.Helper()
	if err != nil {
		x.Fatal(err)
	}
}

func (x *world) RoundTrip(r *http.Request) (*http.Response, error) {
	var message struct {
		Records []struct {
			S3 struct {
				Object struct {
					Key  string
					Size int
				}
			}
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
		return nil, err
	}
	pause.For(r.Context(), time.Millisecond)
	o, target, status := message.Records[0].S3.Object, r.URL.Path[1:], http.StatusOK
	x.mu.Lock()
	if x.tries++; x.status != nil {
		status = x.status(target, o.Key)
	}
	if status == http.StatusOK {
		x.accepted[target] = append(x.accepted[target], fmt.Sprint(o.Key, "=", o.Size))
	}
	x.mu.Unlock()
	if status == 0 {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	return &http.Response{StatusCode: status, Body: http.NoBody}, nil
}

func (x *world) respond(status func(target, key string) int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.status = status
}

func (x *world) do(o wire.TargetOrder) wire.TargetResult {
	x.Helper()
	o.Do = cmp.Or(o.Do, wire.TargetSet)
	result, err := x.targets.Do(x.Context(), &o)
	x.must(err)
	return result
}

// subscribe creates targets that get all new objects.
func (x *world) subscribe(limit int64, names ...string) {
	var rules events.Rules
	for _, name := range names {
		x.do(wire.TargetOrder{Name: name, URL: "http://127.0.0.1/" + name, Limit: limit})
		rules = append(rules, events.Rule{ID: name, ARN: events.ARN(name), Events: []string{"s3:ObjectCreated:*"}})
	}
	x.must(x.buckets.Events().SetRules(x.Context(), "b", rules))
}

func (x *world) put(key string, size int) {
	_, err := x.buckets.Put(x.Context(), "b", &objects.Object{Key: key}, bytes.NewReader(make([]byte, size)), int64(size), objects.PutOptions{})
	x.must(err)
}

func (x *world) start(name string, t *Targets) (stop func()) {
	w := &Worker{Targets: t, Name: name, Log: slog.New(slog.DiscardHandler), Metrics: NewMetrics(prometheus.NewRegistry(), time.Now)}
	ctx, cancel := context.WithCancel(x.Context())
	var running sync.WaitGroup
	running.Go(func() { w.Run(ctx) })
	stop = func() { cancel(); running.Wait() }
	x.Cleanup(stop)
	return stop
}

// after lets time pass, and returns what a target has accepted meanwhile: by key, and then in the order of arrival.
func (x *world) after(d time.Duration, target string) string {
	pause.For(x.Context(), d)
	x.mu.Lock()
	defer x.mu.Unlock()
	got := x.accepted[target]
	delete(x.accepted, target)
	slices.SortStableFunc(got, func(a, b string) int { return strings.Compare(strings.Split(a, "=")[0], strings.Split(b, "=")[0]) })
	return strings.Join(got, " ")
}

func (x *world) want(got, want string) {
	x.Helper()
	if got != want {
		x.Fatalf("got %q, want %q", got, want)
	}
}

func (x *world) state(target int) string {
	list, err := x.targets.List(x.Context())
	x.must(err)
	t := list.Targets[target]
	return fmt.Sprintf("%d wait, %d delivered, %d dropped: %s", t.Waiting, t.Delivered, t.Dropped, t.Problem)
}

func TestDeadTargetIsBoundedAndDelaysNoOther(t *testing.T) {
	inWorld(t, func(x *world) {
		x.subscribe(3, "dead", "live")
		x.respond(func(target, _ string) int { return map[string]int{"live": 200}[target] })
		x.start("one", x.targets)
		x.start("two", x.targets)
		for i := range 5 {
			x.put("k", i)
			x.want(x.after(time.Second, "live"), fmt.Sprint("k=", i))
		}
		x.after(time.Minute, "")
		x.want(x.state(0), "3 wait, 0 delivered, 2 dropped: no response within 10s")
		x.respond(nil)
		x.want(x.after(time.Minute, "dead"), "k=2 k=3 k=4")
		x.want(x.state(0), "0 wait, 3 delivered, 2 dropped: ")
	})
}

func TestRefusedEventsHoldUpOnlyTheirKeys(t *testing.T) {
	inWorld(t, func(x *world) {
		x.subscribe(0, "t")
		x.respond(func(_, key string) int { return map[bool]int{true: 400, false: 200}[strings.HasPrefix(key, "bad")] })
		for i := range 3 * sentAtOnce {
			x.put(fmt.Sprint("bad", i), 1)
		}
		x.put("bad0", 2)
		x.put("good", 1)
		x.start("one", x.targets)
		x.want(x.after(5*time.Minute, "t"), "good=1")
		x.put("good", 2)
		x.want(x.after(2*lastRetry, "t"), "good=2")
		x.want(x.state(0), "25 wait, 2 delivered, 0 dropped: the target responds with 400 Bad Request")
		x.respond(nil)
		if got := x.after(time.Minute, "t"); !strings.HasPrefix(got, "bad0=1 bad0=2 bad1=1") || x.tries > 1000 {
			x.Errorf("after %d tries: %s", x.tries, got)
		}
	})
}

// cutOff is a server's view of the store, which the test can cut.
type cutOff struct {
	rows
	queues
	cut *atomic.Bool
}

type (
	rows   = store.Buckets
	queues = store.Queues
)

func (c cutOff) SetLease(ctx context.Context, name string, was store.Version, lease []byte) (store.Version, error) {
	if c.cut.Load() {
		return 0, store.ErrUnavailable
	}
	return c.queues.SetLease(ctx, name, was, lease)
}

func (c cutOff) Delivered(ctx context.Context, name string, ids []uint64) error {
	if c.cut.Load() {
		return store.ErrUnavailable
	}
	return c.queues.Delivered(ctx, name, ids)
}

func TestAnotherServerGoesOn(t *testing.T) {
	inWorld(t, func(x *world) {
		x.subscribe(0, "t")
		all, _ := x.store.Buckets()
		view, first := cutOff{all, all.(store.Queues), new(atomic.Bool)}, *x.targets
		own := objects.New(view, nil, time.Now)
		first.Buckets = func() (*objects.Buckets, error) { return own, nil }
		x.start("one", &first)
		x.put("k", 1)
		x.want(x.after(time.Second, "t"), "k=1")

		// The holder crashes between a delivery and its record.
		view.cut.Store(true)
		stop := x.start("two", x.targets)
		x.put("k", 2)
		x.put("k", 3)
		x.want(x.after(leaseTime*4/5, "t"), "k=2")
		x.want(x.after(2*time.Second, "t"), "k=2 k=3")

		// A server that stops hands over at once, and nothing is repeated.
		view.cut.Store(false)
		stop()
		x.put("k", 4)
		x.want(x.after(time.Second, "t"), "k=4")
	})
}

func TestPause(t *testing.T) {
	inWorld(t, func(x *world) {
		x.subscribe(2, "t")
		x.start("one", x.targets)
		x.put("k", 0)
		x.want(x.after(time.Second, "t"), "k=0")
		version, err := x.store.SetSetting(x.Context(), paused.Setting, 0, []byte("restored"))
		x.must(err)
		for i := range 3 {
			x.put("k", i+1)
		}
		x.want(x.after(time.Minute, "t"), "")
		x.want(x.state(0), "2 wait, 1 delivered, 1 dropped: ")
		_, err = x.store.SetSetting(x.Context(), paused.Setting, version, nil)
		x.must(err)
		x.want(x.after(time.Second, "t"), "k=2 k=3")
	})
}

func TestNewSecret(t *testing.T) {
	inWorld(t, func(x *world) {
		x.subscribe(0, "t")
		old, next := x.secret.Load(), secret.New()
		x.secret.Store(next)
		x.start("one", x.targets)
		x.put("k", 1)
		if x.want(x.after(time.Minute, "t"), ""); !strings.Contains(x.state(0), "can't be opened") {
			x.Fatal(x.state(0))
		}
		both, err := secret.Parse(next.Text() + "\n" + old.Text())
		x.must(err)
		x.secret.Store(both)
		x.want(x.after(time.Second, "t"), "k=1")
		x.secret.Store(next)
		x.put("k", 2)
		x.want(x.after(time.Minute, "t"), "k=2")
	})
}

func TestOrders(t *testing.T) {
	x := newWorld(t)
	token := "hush-token"
	x.subscribe(0, "t")
	key := x.do(wire.TargetOrder{Name: "t", URL: "http://127.0.0.1/t?code=hush-query", Token: &token, SigningKey: wire.NewSigningKey}).SigningKey
	x.do(wire.TargetOrder{Name: "u", URL: "http://al:hush-password@127.0.0.1/u"})
	x.put("k", 1)
	before, _ := x.targets.List(t.Context())
	line := "a\r\nb"
	for want, o := range map[string]wire.TargetOrder{
		"needs -url": {Name: "new"}, "give a URL": {Name: "t", URL: "ftp://al:hush@127.0.0.1/"}, "like https": {Name: "t", URL: "http://al:hush@[/"},
		"name of a target": {Name: "a:b"}, "one line": {Name: "t", Token: &line}, "not both": {Name: "u", Token: &token},
		"another server": {Name: "t", URL: "http://127.0.0.2/t"}, "base64": {Name: "t", SigningKey: "hush"}, "the limit": {Name: "t", Limit: -1},
		"-whenFull": {Name: "t", WhenFull: "wait"}, "pattern": {Name: "t", Buckets: []string{"["}}, "no such": {Name: "new", Do: wire.TargetTest},
		"bucket b still": {Name: "t", Do: wire.TargetDelete},
	} {
		o.Do = cmp.Or(o.Do, wire.TargetSet)
		if _, err := x.targets.Do(t.Context(), &o); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%+v: %v, want %q", o, err, want)
		}
	}
	queues, _ := x.buckets.Events().Queues()
	stored, _ := queues.Queues(t.Context())
	list, err := x.targets.List(t.Context())
	list.Targets[0].OldestSeconds = before.Targets[0].OldestSeconds
	if seen := fmt.Sprintf("%v %s %s", list, stored[0].Value, stored[1].Value); err != nil || fmt.Sprint(list) != fmt.Sprint(before) ||
		strings.Contains(seen, "hush") || strings.Contains(seen, key[len(keyPrefix):]) {
		t.Errorf("%v: %s", err, seen)
	}
	x.must(x.buckets.Events().SetRules(t.Context(), "b", nil))
	if done := x.do(wire.TargetOrder{Name: "t", Do: wire.TargetDelete}); done.Dropped != 1 {
		t.Errorf("%+v", done)
	}
	x.secret.Store(nil)
	if _, err := x.targets.Do(t.Context(), &wire.TargetOrder{Do: wire.TargetSet, Name: "t", URL: "http://127.0.0.1/"}); !errors.Is(err, errNoSecret) {
		t.Error(err)
	}
}

func TestRequest(t *testing.T) {
	var last atomic.Pointer[http.Request]
	var body atomic.Pointer[[]byte]
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		body.Store(&text)
		if last.Store(r); r.URL.Path == "/moved" {
			http.Redirect(w, r, "/hook", http.StatusTemporaryRedirect)
		}
	}))
	defer server.Close()
	x, transport, token := newWorld(t), NewTransport(), "hush"
	defer transport.CloseIdleConnections()
	x.targets.Transport = transport
	key := x.do(wire.TargetOrder{Name: "t", URL: server.URL + "/hook?a=b", Token: &token}).SigningKey
	x.do(wire.TargetOrder{Name: "t", Do: wire.TargetTest})
	raw, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(key, keyPrefix))
	x.must(err)
	h := last.Load().Header
	x.want(h.Get("Webhook-Signature"), (&webhook{Key: raw}).signature(h.Get("Webhook-Id"), h.Get("Webhook-Timestamp"), *body.Load()))
	x.want(h.Get("Authorization")+" "+last.Load().RequestURI, "Bearer hush /hook?a=b")

	x.do(wire.TargetOrder{Name: "u", URL: strings.Replace(server.URL, "//", "//al:hush@", 1) + "/moved"})
	_, err = x.targets.Do(t.Context(), &wire.TargetOrder{Do: wire.TargetTest, Name: "u"})
	if user, password, _ := last.Load().BasicAuth(); !errors.Is(err, ErrTest) || last.Load().URL.Path != "/moved" || user+password != "alhush" {
		t.Errorf("%v, after %v", err, last.Load())
	}
}

// The values are the example that the libraries of Standard Webhooks test with.
func TestSignature(t *testing.T) {
	var h webhook
	if _, err := h.apply(&wire.TargetOrder{URL: "http://127.0.0.1/", SigningKey: "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"}); err != nil {
		t.Fatal(err)
	}
	if got := h.signature("msg_p5jXN8AQM9LWM0D4loKWxJek", "1614265330", []byte(`{"test": 2432232314}`)); got != "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=" {
		t.Error(got)
	}
}
