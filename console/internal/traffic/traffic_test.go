package traffic

import (
	"math"
	"testing"
	"time"
)

func TestRates(t *testing.T) {
	after := func(requests float64) *counters {
		return &counters{requests: requests, errors: requests / 10, bytesIn: 2 * requests, bytesOut: 3 * requests, hasBytes: true,
			within: map[float64]float64{0.001: requests / 2, 0.002: 0.9 * requests, 0.004: requests, math.Inf(1): requests}}
	}
	var m Meter
	now := time.Now()
	m.add(now, map[string]*counters{"a": after(1000), "b": after(0), "restarted": after(9000)})
	now = now.Add(2 * time.Second)
	m.add(now, map[string]*counters{"a": after(1100), "b": after(100), "restarted": after(10), "new": after(5000)})
	want := Rate{From: now.Add(-2 * time.Second), To: now, Requests: 100, Errors: 10, BytesIn: 200, BytesOut: 300, HasBytes: true, P99: 4 * time.Millisecond}
	if load := m.Since(time.Time{}); len(load.Past) != 1 || load.Past[0] != want || *load.Now != want {
		t.Errorf("%+v", load)
	}
	m.add(now.Add(time.Hour), map[string]*counters{"a": after(2000)})
	if load := m.Since(time.Time{}); load.Now != nil || len(load.Past) != 1 || load.Past[0] != want {
		t.Errorf("an hour without a reading counts as measured: %+v", load)
	}
}

// A page is open for two days.
func TestOneDayIsKept(t *testing.T) {
	var m Meter
	for second := int64(0); second <= 2*86400; second += 10 {
		m.add(time.Unix(second, 0), map[string]*counters{"a": {requests: float64(3 * second)}})
	}
	past := m.Since(time.Unix(86400, 0)).Past
	if len(past) != 1440 || len(m.past) > 1441 {
		t.Fatalf("%d rates are shown, and %d are kept", len(past), len(m.past))
	}
	for i, r := range past {
		if r.Requests != 3 || r.From.Unix() != int64(86400+60*i) {
			t.Fatalf("rate %d is %+v", i, r)
		}
	}
}
