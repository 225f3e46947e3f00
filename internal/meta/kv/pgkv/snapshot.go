package pgkv

import (
	"cmp"
	"iter"
	"math"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"

	"weed/internal/meta/kv"
)

const (
	// maxKeyBytes fits an entry of a B-tree with pages of 8 KiB. The longest key of package kvstore has 2,123 bytes.
	maxKeyBytes = 2600
	// Most scans want one row, or one page of a listing. So their pages start small and grow quickly.
	firstPage, pageGrowth, maxPage = 8, 16, 1024
)

// afterAll is greater than every key.
var afterAll = strings.Repeat("\xff", maxKeyBytes+1)

// rowID names a row.
type rowID struct {
	table kv.Table
	key   string
}

func (a rowID) compare(b rowID) int {
	return cmp.Or(cmp.Compare(a.table, b.table), cmp.Compare(a.key, b.key))
}

// stored is a row as the database has it.
type stored struct {
	value []byte // nil if there is no row
	added []byte // the sums of the row's counters in weed_counts
}

func (r stored) sum() []byte {
	if len(r.added) == 0 {
		return r.value
	}
	deltas := make([]int64, len(r.added)/8)
	for i := range deltas {
		deltas[i] = kv.Counter(r.added, i)
	}
	return kv.Sum(r.value, deltas)
}

// snapshot reads rows in the transaction of a session. It implements kv.Reader and kv.Prefetcher.
type snapshot struct {
	session *session
	known   map[rowID]stored
	planned []rowID // they are fetched in the next round trip
	err     error   // the first failure
}

// ask queues the statements that read rows into known. Values above maxBytes stay unknown.
func (r *snapshot) ask(rows []rowID, maxBytes int) {
	if r.known == nil {
		r.known = make(map[rowID]stored, len(rows))
	}
	var keys [kv.Tables][][]byte
	for _, id := range rows {
		if _, ok := r.known[id]; !ok {
			r.known[id], keys[id.table] = stored{}, append(keys[id.table], []byte(id.key))
		}
	}
	for t := range kv.Table(kv.Tables) {
		if keys[t] == nil {
			continue
		}
		r.session.query(func(rows pgx.Rows) error {
			key, row, err := scanRow(rows)
			if id := (rowID{t, key}); row.value == nil {
				delete(r.known, id)
			} else {
				r.known[id] = row
				r.session.engine.hints.learn(id, row.value)
			}
			return err
		}, statementsOf[t].get, keys[t], maxBytes)
	}
}

func scanRow(rows pgx.Rows) (string, stored, error) {
	var key, value, added []byte
	err := rows.Scan(&key, &value, &added)
	return string(key), stored{value, added}, err
}

// send runs the queued statements, and fetches the planned rows, in one round trip.
func (r *snapshot) send() {
	r.ask(r.planned, largeValue)
	if r.planned = nil; r.err == nil && len(r.session.queued) > 0 {
		r.err = r.session.send()
	}
}

func (r *snapshot) row(id rowID) stored {
	if _, ok := r.known[id]; !ok {
		r.ask([]rowID{id}, math.MaxInt32)
		r.send()
	}
	if r.err != nil {
		return stored{}
	}
	return r.known[id]
}

// rows yields a range, page by page.
func (r *snapshot) rows(t kv.Table, from, to string) iter.Seq2[string, stored] {
	return func(yield func(string, stored) bool) {
		for next, limit := from, firstPage; next < to; limit = min(limit*pageGrowth, maxPage) {
			keys, page := make([]string, 0, limit), make([]stored, 0, limit)
			r.session.query(func(rows pgx.Rows) error {
				key, row, err := scanRow(rows)
				keys, page = append(keys, key), append(page, row)
				return err
			}, statementsOf[t].scan, []byte(next), []byte(to), limit)
			r.send()
			for i, key := range keys {
				row := page[i]
				if row.value == nil { // a large value
					row = r.row(rowID{t, key})
					delete(r.known, rowID{t, key})
				}
				if r.err != nil || !yield(key, row) {
					return
				}
			}
			if len(keys) < limit {
				return
			}
			next = keys[limit-1] + "\x00"
		}
	}
}

func (r *snapshot) Get(t kv.Table, key string) []byte { return r.row(rowID{t, key}).sum() }

func (r *snapshot) Scan(t kv.Table, from, to string) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for key, row := range r.rows(t, from, upTo(to)) {
			if !yield(key, row.sum()) {
				return
			}
		}
	}
}

func upTo(to string) string {
	if to == "" {
		return afterAll
	}
	return to
}

func (r *snapshot) Prefetch(plan kv.Plan) {
	p := planner{hints: &r.session.engine.hints}
	plan(&p)
	r.planned = append(r.planned, p.wanted...)
}

// planner is the kv.Reader of a kv.Plan. It collects the rows that the plan asks for.
type planner struct {
	hints  *hints
	wanted []rowID
}

func (p *planner) Get(t kv.Table, key string) []byte {
	p.wanted = append(p.wanted, rowID{t, key})
	return p.hints.get(rowID{t, key})
}

func (p *planner) Scan(kv.Table, string, string) iter.Seq2[string, []byte] {
	return func(func(string, []byte) bool) {}
}

const maxHints = 16 << 10

// hints remembers how the rows of buckets and of the tree began when they were last read. Only plans see hints, so a stale hint
// costs a round trip and no more.
type hints struct {
	mu   sync.Mutex
	rows map[rowID]string
}

func (h *hints) learn(id rowID, value []byte) {
	if id.table != kv.Buckets && id.table != kv.Tree {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.rows == nil || len(h.rows) >= maxHints {
		h.rows = map[rowID]string{}
	}
	h.rows[id] = string(value[:min(len(value), kv.HintBytes)])
}

func (h *hints) get(id rowID) []byte {
	h.mu.Lock()
	defer h.mu.Unlock()
	if value, ok := h.rows[id]; ok {
		return []byte(value)
	}
	return nil
}
