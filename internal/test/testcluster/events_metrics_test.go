//go:build integration

package testcluster

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"

	"weed/internal/wire"
)

const testerLogin = "Authorization: Bearer TESTER:secret"

// eventSource is a `weed server` whose bucket photos sends its events to a queue of two.
type eventSource struct {
	*Server // the filer
	meter
	accepts atomic.Bool // the target
	gateway string
}

// startFullServer returns a server whose disk has no free space. Small objects are stored in their rows.
func (m meter) startFullServer() *eventSource {
	s := start{command: "server", flags: []string{"-filer", "-volume.minFreeSpacePercent=99.99"}, keyIn: "config"}.run(m.T)
	return &eventSource{Server: &Server{Addr: s.filer}, meter: m, gateway: s.gateway}
}

func (m meter) startEventSource() *eventSource {
	s := start{command: "server", flags: []string{"-filer"}, keyIn: "config"}.run(m.T)
	x := &eventSource{Server: &Server{Addr: s.filer}, meter: m, gateway: s.gateway}
	target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !x.accepts.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	m.Cleanup(target.Close)
	WaitFor(m, "the master assigns", func() error { return Do("GET", s.master.URL("/dir/assign"), "").Want(200) })
	order := `{"do":"set","name":"hook","limit":2,"url":"` + target.URL + `"}`
	m.must(401, Do("POST", x.URL(wire.PathTargets), order)) // although this server is open
	m.must(200, Do("POST", x.URL(wire.PathTargets), order, testerLogin))
	askSigned(m.T, "PUT", s.gateway, "/photos", "")
	askSigned(m.T, "PUT", s.gateway, "/photos?notification", "<NotificationConfiguration><QueueConfiguration><Queue>arn:aws:sqs:::hook</Queue>"+
		"<Event>s3:ObjectCreated:Put</Event><Event>s3:ObjectTagging:*</Event><Event>s3:ObjectRemoved:*</Event></QueueConfiguration></NotificationConfiguration>")
	return x
}

// overflow causes five events through the filer's port.
func (x *eventSource) overflow() {
	x.times(2, 201, "PUT", x.URL("/buckets/photos/dir/a"), "x", testerLogin)()
	x.must(202, Do("PUT", x.URL("/buckets/photos/dir/a?tagging"), "", testerLogin, "Seaweed-Pet: cat"))
	x.must(202, Do("DELETE", x.URL("/buckets/photos/dir/a?tagging"), "", testerLogin))
	x.must(202, Do("DELETE", x.URL("/buckets/photos/dir?recursive=true"), "", testerLogin))
}

func (x *eventSource) pause(reason string) {
	x.must(200, Do("POST", x.URL(wire.PathPause), `{"paused":"`+reason+`"}`))
}

func (m meter) events() {
	x := m.startEventSource()
	x.overflow()
	m.shows(x.Server, figures{`s3_events_waiting{target="hook"}`: exactly(2), "s3_events_limit": exactly(2), "s3_events_dropped_total": exactly(3),
		"s3_events_failing": exactly(1), "s3_events_oldest_seconds": {1e-6, 60}, "s3_events_delivered_total": exactly(0), "s3_paused": exactly(0)})
	x.pause("a test")
	m.shows(x.Server, figures{"s3_paused": exactly(1)})
	x.accepts.Store(true)
	x.pause("")
	m.shows(x.Server, figures{"s3_events_waiting": exactly(0), "s3_events_failing": exactly(0), "s3_events_delivered_total": exactly(2)})
}

// sites fills a mirror, and then lets its home write while the mirror takes nothing.
func (m meter) sites() {
	home := m.startEventSource()
	mirror := home.startMirror()
	home.fillAside(mirror)
	m.shows(mirror.Server, figures{"site_aside_bytes": exactly(8), "site_aside_limit_bytes": {1, 6}, "site_trouble": exactly(1)})
	mirror.orderSite(`{"do":"unlink","bucket":"mirrored"}`)
	for _, key := range []string{"a", "b"} {
		askSigned(m.T, "PUT", home.gateway, "/mirrored/"+key, "12345")
	}
	m.shows(home.Server, figures{"site_trouble": exactly(1), "site_lag_keys": exactly(2), "site_lag_bytes": exactly(10), "site_lag_seconds": {1, 300}})
}
