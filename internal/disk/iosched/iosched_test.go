package iosched

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// model is a disk that serves one call at a time, in the order of arrival.
type model struct {
	*Scheduler
	seek time.Duration
	rate float64 // in bytes per second

	mu       sync.Mutex
	inFlight int
	freeAt   time.Time
	last     *int // the job of the latest call; nil for a client
	users    sync.WaitGroup
	end      time.Time
}

const playTime = 2 * time.Minute

func newModel(seek time.Duration, rate float64) *model {
	m := &model{seek: seek, rate: rate, end: time.Now().Add(playTime)}
	m.Scheduler = New(func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.inFlight > 0
	})
	return m
}

func spinning() *model { return newModel(8*time.Millisecond, 150e6) }

func (m *model) call(job *int, bytes int) {
	m.mu.Lock()
	m.inFlight++
	cost := time.Duration(float64(bytes) / m.rate * float64(time.Second))
	if job == nil || job != m.last {
		cost += m.seek
	}
	wait := max(time.Until(m.freeAt), 0) + cost
	m.freeAt, m.last = time.Now().Add(wait), job
	m.mu.Unlock()
	<-time.After(wait)
	m.mu.Lock()
	m.inFlight--
	m.mu.Unlock()
}

// job works until the end. The result counts its bytes.
func (m *model) job(c Class) *int {
	bytes := new(int)
	m.users.Go(func() {
		for time.Now().Before(m.end) && m.Wait(context.Background(), c, c.PieceBytes()) == nil {
			m.call(bytes, c.PieceBytes())
			*bytes += c.PieceBytes()
			<-time.After(50 * time.Microsecond) // for the checksums
			// The header of the next record, which the page cache has.
			_ = m.Wait(context.Background(), c, 40)
		}
	})
	return bytes
}

// saturate has some clients read without a pause. The result counts their reads.
func (m *model) saturate(clients int) *int {
	reads := new(int)
	for range clients {
		m.users.Go(func() {
			for time.Now().Before(m.end) {
				m.call(nil, 64<<10)
				m.mu.Lock()
				*reads++
				m.mu.Unlock()
			}
		})
	}
	return reads
}

// share waits for the end, and returns which part of the transfer rate a job has got.
func (m *model) share(bytes *int) float64 {
	m.users.Wait()
	return float64(*bytes) / playTime.Seconds() / m.rate
}

// p99 sends reads at random times, at half of the disk's capacity.
func (m *model) p99() time.Duration {
	var all []time.Duration
	random := rand.New(rand.NewPCG(1, 2))
	for time.Now().Before(m.end) {
		<-time.After(time.Duration(random.ExpFloat64() * float64(17*time.Millisecond)))
		m.users.Go(func() {
			began := time.Now()
			m.call(nil, 64<<10)
			m.mu.Lock()
			defer m.mu.Unlock()
			all = append(all, time.Since(began))
		})
	}
	m.users.Wait()
	slices.Sort(all)
	return all[len(all)*99/100]
}

func TestIdleDiskWorksAtItsRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := spinning()
		if share := m.share(m.job(Upkeep)); share < 0.95 {
			t.Errorf("one job gets %.2f of the transfer rate", share)
		}
		// Two jobs that took turns after each piece would spend half of the time on seeks.
		m = spinning()
		first, second := m.job(Upkeep), m.job(Upkeep)
		if a, b := m.share(first), m.share(second); a+b < 0.75 || min(a, b) < 0.1 {
			t.Errorf("two jobs get %.2f and %.2f of the transfer rate", a, b)
		}
	})
}

func TestClientsComeFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		alone, m := spinning().p99(), spinning()
		bytes := m.job(Upkeep)
		if beside := m.p99(); beside > 2*alone || m.share(bytes) < 0.1 {
			t.Errorf("the 99th percentile grows from %v to %v, and the job gets %.2f of the transfer rate", alone, beside, m.share(bytes))
		}
	})
}

func TestSaturatedDiskGivesEachClassItsShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for class, least := range map[Class]float64{Upkeep: 0.1, Repair: 0.22, Urgent: 0.5} {
			m := spinning()
			reads, bytes := m.saturate(4), m.job(class)
			if share := m.share(bytes); share < least || share > least+0.06 || *reads < 4000 {
				t.Errorf("%v gets %.2f of the transfer rate, want %.2f; clients have read %d times", class, share, least, *reads)
			}
		}
	})
}

// A vacuum reads and writes side by side, and a scrub may run meanwhile.
func TestJobsOfAClassDivideItsShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := spinning()
		m.saturate(4)
		first, second := m.job(Upkeep), m.job(Upkeep)
		if a, b := m.share(first), m.share(second); a+b < 0.1 || a+b > 0.16 || min(a, b) < 0.025 {
			t.Errorf("two jobs get %.3f and %.3f of the transfer rate", a, b)
		}
	})
}

// The share is a part of the disk's time, not a fixed rate.
func TestShareFollowsTheSpeedOfTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(0, 1500e6)
		m.inFlight = 1 // a client is always there
		if share := m.share(m.job(Upkeep)); share < 0.1 || share > 0.13 {
			t.Errorf("the job gets %.2f of the transfer rate", share)
		}
	})
}

func TestHigherClassComesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, pair := range [][2]Class{{Upkeep, Repair}, {Repair, Urgent}} {
			m := spinning()
			lower, higher := m.job(pair[0]), m.job(pair[1])
			if low, high := m.share(lower), m.share(higher); high < 0.5 || high < 2*low || low == 0 {
				t.Errorf("%v gets %.2f of the transfer rate, and %v gets %.2f", pair[1], high, pair[0], low)
			}
		}
	})
}

func TestWaitEndsOnADiskThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, began := New(func() bool { return true }), time.Now()
		if err := s.Wait(t.Context(), Upkeep, 1<<30); err != nil || time.Since(began) != maxWait {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := s.Wait(ctx, Upkeep, 1<<30); !errors.Is(err, context.Canceled) || time.Since(began) != maxWait {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

func TestParseClass(t *testing.T) {
	for c := range classes {
		if got, ok := ParseClass(c.String()); got != c || !ok {
			t.Errorf("%v became %v", c, got)
		}
	}
	if c, ok := ParseClass("later"); c != Upkeep || ok {
		t.Errorf("an unknown class became %v, %v", c, ok)
	}
}

// Jobs that took turns after each piece would spend much of the disk's time on seeks.
func TestRunsKeepTheDiskAtItsRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const jobs, runs, runBytes = 8, 20, 8 << 20
		m, began := spinning(), time.Now()
		for job := range jobs {
			m.users.Go(func() {
				for range runs {
					_ = m.Run(t.Context(), Upkeep, 0, runBytes, func(_, n int64) error { m.call(&job, int(n)); return nil })
				}
			})
		}
		m.users.Wait()
		if share := jobs * runs * runBytes / m.rate / time.Since(began).Seconds(); share < 0.85 {
			t.Errorf("the jobs get %.2f of the disk's rate", share)
		}
	})
}

func TestStuckRunHoldsUpOthersBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, began := spinning(), time.Now()
		go func() {
			_ = m.Run(t.Context(), Upkeep, 0, 1, func(_, _ int64) error { <-t.Context().Done(); return nil })
		}()
		synctest.Wait()
		err := m.Run(t.Context(), Upkeep, 0, 1, func(_, _ int64) error { return errors.ErrUnsupported })
		if !errors.Is(err, errors.ErrUnsupported) || time.Since(began) != maxQueue {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}
