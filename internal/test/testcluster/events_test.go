//go:build integration

package testcluster_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"weed/internal/test/testcluster"
)

// eventLog is a target. The size of an object says which write of its key it is.
type eventLog struct {
	t *testing.T

	mu           sync.Mutex
	acknowledged map[string][]int
	received     map[string][]int
	sequencer    map[string]string
}

func (l *eventLog) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var message struct {
		Records [1]struct {
			S3 struct {
				Object struct {
					Key, Sequencer string
					Size           int
				}
			}
		}
	}
	if json.NewDecoder(r.Body).Decode(&message) != nil { // its sender was killed
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	o := message.Records[0].S3.Object
	l.mu.Lock()
	defer l.mu.Unlock()
	// Only the latest event of a key may come again.
	if before := l.received[o.Key]; len(before) > 0 && (o.Size < before[len(before)-1] || o.Sequencer < l.sequencer[o.Key]) {
		l.t.Errorf("%s: write %d (%s) has come after write %d (%s)", o.Key, o.Size, o.Sequencer, before[len(before)-1], l.sequencer[o.Key])
	}
	l.received[o.Key], l.sequencer[o.Key] = append(l.received[o.Key], o.Size), o.Sequencer
}

// awaitMore waits until so many more writes are acknowledged, and events received.
func (l *eventLog) awaitMore(n int) {
	count := func() (writes, events int) {
		l.mu.Lock()
		defer l.mu.Unlock()
		for key := range l.acknowledged {
			writes, events = writes+len(l.acknowledged[key]), events+len(l.received[key])
		}
		return writes, events
	}
	writes, events := count()
	testcluster.WaitFor(l.t, "writes and events go on", func() error {
		if w, e := count(); w < writes+n || e < events+n {
			return fmt.Errorf("%d more writes, and %d more events", w-writes, e-events)
		}
		return nil
	})
}

func (l *eventLog) complete() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, sizes := range l.acknowledged {
		for _, size := range sizes {
			if _, found := slices.BinarySearch(l.received[key], size); !found {
				return fmt.Errorf("write %d of %s has no event", size, key)
			}
		}
	}
	return nil
}

// write stores ever larger objects under one key.
func (l *eventLog) write(gateway, key string, stop *atomic.Bool) {
	for size := 1; !stop.Load(); size++ {
		if a := s3Do(gateway, http.MethodPut, "/photos/"+key, strings.Repeat("x", size)); a.Status == http.StatusOK {
			l.mu.Lock()
			l.acknowledged[key] = append(l.acknowledged[key], size)
			l.mu.Unlock()
		} else if a.Status == 0 { // its gateway was killed
			return
		}
	}
}

func TestEventsSurviveTheLeader(t *testing.T) {
	t.Parallel()
	l := &eventLog{t: t, acknowledged: map[string][]int{}, received: map[string][]int{}, sequencer: map[string]string{}}
	target := httptest.NewServer(l)
	t.Cleanup(target.Close)
	c := newMachines(t, 3, func() testcluster.Place { return testcluster.FreePlace(t) })
	for _, m := range c.all {
		c.join(m)
	}
	c.putObjects(c.all[0].s3, "/photos")
	c.awaitWell()
	if out, code := c.shell(c.all[1], "s3.target.set -url="+target.URL+" hook"); code != 0 {
		t.Fatal(out)
	}
	if err := s3Do(c.all[2].s3, http.MethodPut, "/photos?notification", "<NotificationConfiguration><QueueConfiguration><Queue>arn:aws:sqs:::hook</Queue>"+
		"<Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>").Want(http.StatusOK); err != nil {
		t.Fatal(err)
	}
	var leader *machine
	testcluster.WaitFor(t, "a machine leads", func() error {
		for _, leader = range c.all {
			if strings.Contains(leader.get("/metrics"), "weed_metadata_leader 1") {
				return nil
			}
		}
		return fmt.Errorf("none of %d does", len(c.all))
	})

	var stop atomic.Bool
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop.Store(true)
	// The leader's gateway writes first, so that it most likely has the lease of the queue, too.
	writers.Go(func() { l.write(leader.s3, "first", &stop) })
	l.awaitMore(10)
	for i, m := range c.all {
		writers.Go(func() { l.write(m.s3, fmt.Sprint("key", i), &stop) })
	}
	l.awaitMore(100)
	leader.Kill()
	l.awaitMore(100)
	stop.Store(true)
	writers.Wait()
	testcluster.WaitFor(t, "every acknowledged write has its event", l.complete)

	// Waiting events survive the loss of all machines.
	alive := slices.DeleteFunc(slices.Clone(c.all), func(m *machine) bool { return m == leader })
	if out, code := c.shell(alive[0], "s3.pause"); code != 0 {
		t.Fatal(out)
	}
	testcluster.WaitFor(t, "a write is acknowledged", func() error { return s3Do(alive[1].s3, http.MethodPut, "/photos/last", "x").Want(http.StatusOK) })
	l.mu.Lock()
	l.acknowledged["last"] = []int{1}
	l.mu.Unlock()
	for _, m := range alive {
		m.Kill()
	}
	for _, m := range c.all {
		m.Restart()
	}
	if l.complete() == nil {
		t.Error("an event was sent during the pause")
	}
	testcluster.WaitFor(t, "delivery is resumed", func() error {
		if out, code := c.shell(leader, "s3.resume"); code != 0 {
			return fmt.Errorf("%s", out)
		}
		return nil
	})
	testcluster.WaitFor(t, "the last event arrives", l.complete)
}
