package pgkv

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"weed/filer/store"
	"weed/internal/task/pause"
)

const (
	answerEvery = 250 * time.Millisecond
	// One question is often followed by more, so a process looks for them more often for a while.
	busyEvery, busyFor = 20 * time.Millisecond, 500 * time.Millisecond
	// A process counts as dead if it has not reported for aliveFor.
	aliveFor    = "interval '10 seconds'"
	reportEvery = 2 * time.Second
	// After an outage all processes seem dead. They get so long to report again.
	settleTime = 3 * time.Second
	askTime    = 15 * time.Second
)

// Readers implements store.SharedReads through the database. Reads write nothing: a process that wants to delete chunks stores a
// question, and waits until each living process has answered it.
type Readers struct {
	engine  *Engine
	id      int64
	reading atomic.Pointer[func(fids []string) []string]
	failed  atomic.Pointer[time.Time] // when the database was last out of reach, with the monotonic clock
}

var _ store.SharedReads = (*Readers)(nil)

// NewReaders returns the Readers of this process. They stop with the engine.
func NewReaders(e *Engine) *Readers { return &Readers{engine: e, id: newProcessID()} }

// ShareReads implements store.SharedReads. From the first call on, other processes wait for the answers of this one.
func (r *Readers) ShareReads(reading func(fids []string) []string) {
	if r.reading.Swap(&reading) != nil {
		return
	}
	// This report comes before the first read. If it fails, run repeats it.
	_ = r.engine.with(r.engine.life, func(s *session) error {
		r.engine.running.Go(r.run)
		r.report(s)
		return s.send()
	})
}

func (r *Readers) report(s *session) {
	s.exec("INSERT INTO weed_processes VALUES ($1, now()) ON CONFLICT (id) DO UPDATE SET seen = now()", r.id)
}

func (r *Readers) run() {
	var reported, asked time.Time
	for wait := time.Duration(0); pause.For(r.engine.life, wait); {
		start := time.Now()
		err := r.engine.with(r.engine.life, func(s *session) error {
			if time.Since(reported) >= reportEvery {
				reported = start
				r.report(s)
			}
			answered, err := r.answer(s)
			if answered {
				asked = start
			}
			return err
		})
		if err != nil || time.Since(start) > settleTime {
			reported = time.Time{}
			r.failed.Store(new(time.Now()))
		}
		if wait = answerEvery; time.Since(asked) < busyFor {
			wait = busyEvery
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	s := &session{engine: r.engine, ctx: ctx}
	defer s.close()
	s.exec("DELETE FROM weed_processes WHERE id = $1", r.id)
	_ = s.send() // otherwise the others wait until this process counts as dead
}

// answer answers the open questions, and reports whether there were any.
func (r *Readers) answer(s *session) (bool, error) {
	questions := map[int64][][]byte{}
	s.query(func(row pgx.Rows) error {
		var id int64
		var fids [][]byte
		err := row.Scan(&id, &fids)
		questions[id] = fids
		return err
	}, "SELECT id, fids FROM weed_questions q WHERE NOT EXISTS (SELECT FROM weed_answers WHERE question = q.id AND process = $1)", r.id)
	if err := s.send(); err != nil || len(questions) == 0 {
		return false, err
	}
	for id, fids := range questions {
		s.exec("INSERT INTO weed_answers VALUES ($1, $2, $3) ON CONFLICT DO NOTHING", id, r.id, toBytes((*r.reading.Load())(toStrings(fids))))
	}
	return true, s.send()
}

// BeingRead implements store.SharedReads. It leaves out the reads of this process.
func (r *Readers) BeingRead(ctx context.Context, fids []string) (held []string, _ error) {
	if len(fids) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	id := rand.Int64()
	run := func(queue func(*session)) error {
		return r.engine.with(ctx, func(s *session) error {
			queue(s)
			return s.send()
		})
	}
	err := run(func(s *session) {
		s.exec("INSERT INTO weed_questions VALUES ($1, now(), $2) ON CONFLICT DO NOTHING", id, toBytes(fids))
		s.exec("INSERT INTO weed_answers VALUES ($1, $2, NULL) ON CONFLICT DO NOTHING", id, r.id)
	})
	for silent := 0; err == nil; {
		err = run(func(s *session) {
			s.query(into(&silent), "SELECT count(*) FROM weed_processes p WHERE seen > now() - "+aliveFor+
				" AND NOT EXISTS (SELECT FROM weed_answers WHERE question = $1 AND process = p.id)", id)
		})
		if failed := r.failed.Load(); silent == 0 && (failed == nil || time.Since(*failed) > settleTime) {
			break
		}
		if !pause.For(ctx, busyEvery) {
			err = fmt.Errorf("%w: %d filers or gateways have not said which chunks they read: %w", store.ErrUnavailable, silent, ctx.Err())
		}
	}
	if err != nil {
		return nil, err
	}
	var answers [][]byte
	if err := run(func(s *session) {
		s.query(into(&answers), "SELECT ARRAY(SELECT DISTINCT unnest(fids) FROM weed_answers WHERE question = $1)", id)
	}); err != nil {
		return nil, err
	}
	return toStrings(answers), run(func(s *session) {
		s.exec("DELETE FROM weed_questions WHERE id = $1", id)
		s.exec("DELETE FROM weed_answers WHERE question = $1", id)
	})
}

func toBytes(texts []string) (list [][]byte) {
	for _, text := range texts {
		list = append(list, []byte(text))
	}
	return list
}

func toStrings(list [][]byte) (texts []string) {
	for _, b := range list {
		texts = append(texts, string(b))
	}
	return texts
}
