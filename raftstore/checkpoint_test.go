package raftstore

import (
	"encoding/binary"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
)

// stateAt is a machine that only has a position.
type stateAt struct {
	DiskMachine
	position uint64
	syncErr  error
}

func (s *stateAt) Position() uint64 { return s.position }
func (s *stateAt) Sync() error      { return s.syncErr }

// Raft truncates its log up to a checkpoint. So the state has to have all of that, durably.
func TestCheckpointNeedsADurableState(t *testing.T) {
	state := &stateAt{position: 20}
	o, _, err := openOnDisk(DiskConfig{Config: Config{Dir: t.TempDir()}}, state)
	must(t, err)
	defer o.log.Close()
	for _, c := range []struct {
		index   uint64
		syncErr error
	}{{10, nil}, {5, nil}, {21, nil}, {20, syscall.EIO}} {
		state.syncErr = c.syncErr
		sink, err := checkpoints{o}.Create(1, c.index, 1, raft.Configuration{}, 1, nil)
		must(t, err)
		must(t, binary.Write(sink, binary.BigEndian, c.index))
		if err := sink.Close(); o.checkpoint().Meta.Index != 10 || (err != nil) != (c.index > 10) {
			t.Fatalf("%+v: the checkpoint is at %d: %v", c, o.checkpoint().Meta.Index, err)
		}
	}
}
