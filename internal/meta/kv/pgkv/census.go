package pgkv

import (
	"context"
	"fmt"
	"math/rand/v2"

	"weed/internal/meta/format"
)

// The id of a process in weed_processes says which formats it knows. Release 0.3.0 draws a positive id. Later releases draw a negative id, whose
// magnitude has their format.Known above randomIDBits random bits. So the table needs no new column, and a later format has a lower id.
const randomIDBits = 48

func newProcessID() int64 { return highestID(format.Known) - rand.Int64N(1<<randomIDBits) }

// highestID returns the highest id of a process that knows a format after the first.
func highestID(f format.Number) int64 { return -int64(f) << randomIDBits }

// Outdated implements format.Census. It counts the processes that have reported in the last 10 seconds.
func (e *Engine) Outdated(ctx context.Context, to format.Number) ([]string, error) {
	older := 0
	err := e.with(ctx, func(s *session) error {
		s.query(into(&older), "SELECT count(*) FROM weed_processes WHERE id > $1 AND seen > now() - "+aliveFor, highestID(to))
		return s.send()
	})
	if err != nil || older == 0 {
		return nil, err
	}
	return []string{fmt.Sprintf("filers or gateways of an older release have used this database in the last 10 seconds (%d in all)", older)}, nil
}
