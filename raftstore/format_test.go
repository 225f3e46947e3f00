package raftstore

import (
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

// olderJournal is that of a program which knows the first format only.
type olderJournal struct{ journal }

func (*olderJournal) Format() (needed, known uint64) { return 1, 1 }

func TestFormat(t *testing.T) {
	t.Parallel()
	logged := func(command string) func(*disk) error {
		return func(d *disk) error { return d.logs.StoreLog(&raft.Log{Index: 1, Data: []byte(command)}) }
	}
	restored := func(command string) func(*disk) error {
		return func(d *disk) error {
			return raisingMachine{machineAdapter{d.machine}, d}.Restore(io.NopCloser(strings.NewReader(`["` + command + `"]`)))
		}
	}
	for name, c := range map[string]struct {
		write func(*disk) error
		want  error
	}{
		"an old command":                    {logged("old"), nil},
		"an old snapshot":                   {restored("old"), nil},
		"a new command that is only stored": {logged(novelty), ErrFormat},
		"a new snapshot":                    {restored(novelty), ErrFormat},
	} {
		dir := t.TempDir()
		with := func(machine StateMachine, use func(*disk) error) error {
			d, err := openDisk(dir, machine, &logBridge{to: slog.New(slog.DiscardHandler)})
			if err != nil {
				return err
			}
			return errors.Join(use(d), d.close())
		}
		check := func(d *disk) error {
			for _, key := range [][]byte{keyOwnID, keyOrigin} {
				if value, _ := d.text(key); strings.HasSuffix(value, seal) != (c.want != nil) {
					t.Errorf("%s: %s is %q", name, key, value)
				}
			}
			id, _ := d.ownID()
			o, err := d.origin()
			if id != "a:1" || o != (origin{7}) {
				t.Errorf("%s: id %q, origin %x", name, id, o)
			}
			return err
		}
		own := func(d *disk) error { return errors.Join(d.setOwnID("a:1"), d.setOrigin(origin{7})) }
		for _, step := range []func(*disk) error{own, c.write, check, own, check} {
			if err := with(new(journal), step); err != nil {
				t.Fatal(name, err)
			}
		}
		if err := with(new(olderJournal), check); !errors.Is(err, c.want) {
			t.Errorf("%s: the older program gets %v, want %v", name, err, c.want)
		}
	}
}
