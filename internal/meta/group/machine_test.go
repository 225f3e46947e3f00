package group

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"testing"

	"weed/internal/meta/kv/boltkv"
	"weed/internal/meta/kvstore"
)

// machineWith returns the machine of a member whose store has the first files of putFiles.
func machineWith(t *testing.T, count int) *machine {
	m := &machine{dir: t.TempDir(), log: slog.New(slog.DiscardHandler), life: t.Context(), group: noGroup}
	engine, err := boltkv.Open(m.dir, m.log)
	if err != nil {
		t.Fatal(err)
	}
	putFiles(t, kvstore.New(engine, m.opts), 0, count)
	if err := errors.Join(engine.Close(), m.open()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.close() })
	return m
}

func TestOnlyANewerIntactTransferReplacesTheStore(t *testing.T) {
	m := machineWith(t, 2)
	for _, c := range []struct {
		sent, want int
		flipped    bool
		refusal    error
	}{{sent: 1, want: 2}, {sent: 3, want: 2, refusal: io.ErrClosedPipe}, {sent: 3, want: 2, flipped: true}, {sent: 3, want: 3}} {
		var sent bytes.Buffer
		if err := machineWith(t, c.sent).Send(t.Context(), &sent); err != nil {
			t.Fatal(err)
		}
		if c.flipped {
			sent.Bytes()[sent.Len()/2] ^= 1
		}
		if err := m.Receive(&sent, func() error { return c.refusal }); (err != nil) != (c.flipped || c.refusal != nil) {
			t.Errorf("%+v: %v", c, err)
		}
		wantFiles(t, m.files.Load().backend.Store, c.want)
	}
}
