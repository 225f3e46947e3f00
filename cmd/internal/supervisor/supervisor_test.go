package supervisor

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weed/client"
	"weed/cmd/internal/diskset"
	"weed/internal/security/secret"
	"weed/internal/wire"
)

// refusedMachine has three disks with a seat each, and no processes. Its masters refuse every request.
func refusedMachine(t *testing.T) *children {
	masters := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusConflict) }))
	t.Cleanup(masters.Close)
	log, port := slog.New(slog.DiscardHandler), Port{Address: masters.Listener.Addr().String()}
	disks, err := diskset.Survey(diskset.Config{Paths: []string{t.TempDir(), t.TempDir()}, Fast: []string{t.TempDir()}, SameDevice: true, Log: log})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(disks.Close)
	c, err := client.New(client.Config{Masters: []string{port.Address}})
	if err = errors.Join(err, disks.Begin(t.Context(), diskset.Former{}, 3, secret.New(), func() error { return nil })); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return &children{machine: &machine{Config{Disks: disks, Seats: []Port{port, port, port}, Log: log}, c}, seats: make([]job, 3)}
}

func TestSeatStaysWhileTheMastersCountOnIt(t *testing.T) {
	c := refusedMachine(t)
	(&seating{machine: c.machine, children: c}).dropLast(t.Context())
	if len(c.Disks.Seats) != 3 || len(c.Disks.Left) > 0 {
		t.Errorf("the seats are %+v, and %+v are about to be deleted", c.Disks.Seats, c.Disks.Left)
	}
}

// After a success, the masters would give up the copies on the disk.
func TestDiskThatIsStillThereIsNotReplaced(t *testing.T) {
	c := refusedMachine(t)
	err := (&reporter{machine: c.machine, children: c}).command(t.Context(), 2, wire.DiskCommand{Op: wire.DiskReplace})
	if err == nil || !strings.Contains(err.Error(), "the old disk is still at") {
		t.Error(err)
	}
}
