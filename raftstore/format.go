package raftstore

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// A program that skipped commands which it does not know would lose them with its next snapshot. So a directory has a format, which
// is raised before such a command is stored, and never lowered. A program refuses a directory of a later format than it knows.

// firstFormat is that of a directory without keyFormat.
const firstFormat = 1

// seal follows the own id and the origin in a directory of a later format. The first release does not look for keyFormat, but
// refuses these two values. It takes both: with a new address that release would rewrite the log before it reads the origin.
const seal = " (sealed by a later release)"

// loadFormat reads the format of the directory. Errors: ErrFormat, or those of the disk.
func (d *disk) loadFormat() error {
	stored, err := d.stable.GetUint64(keyFormat)
	if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return err
	}
	d.format = max(stored, firstFormat)
	if _, known := d.machine.Format(); d.format > known {
		return fmt.Errorf("%w: its format is %d, and this program knows 1 to %d", ErrFormat, d.format, known)
	}
	return nil
}

// raiseFormat makes it durable that the directory has at least this format.
func (d *disk) raiseFormat(to uint64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if to <= d.format {
		return nil
	}
	for _, key := range [][]byte{keyOwnID, keyOrigin} {
		value, err := d.unsealed(key)
		if err == nil {
			err = d.stable.Set(key, []byte(value+seal))
		}
		if err != nil {
			return err
		}
	}
	// Last, so that all is done again after a crash half-way.
	if err := d.stable.SetUint64(keyFormat, to); err != nil {
		return err
	}
	d.format = to
	return nil
}

func (d *disk) unsealed(key []byte) (string, error) {
	value, err := d.text(key)
	return strings.TrimSuffix(value, seal), err
}

// setSealed stores a value, with the seal if the format asks for it.
func (d *disk) setSealed(key []byte, value string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.format > firstFormat {
		value += seal
	}
	return d.stable.Set(key, []byte(value))
}

// raisingLogs raises the format before it stores a command. When that is applied it would be too late: the process may end
// first, and an older program find the command in the log.
type raisingLogs struct {
	raft.LogStore
	disk *disk
}

func (l raisingLogs) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l raisingLogs) StoreLogs(entries []*raft.Log) error {
	for _, entry := range entries {
		if entry.Type != raft.LogCommand {
			continue
		}
		if err := l.disk.raiseFormat(l.disk.machine.FormatOf(entry.Data)); err != nil {
			return err
		}
	}
	return l.LogStore.StoreLogs(entries)
}

// raisingMachine raises the format for a follower that gets a snapshot instead of the commands.
type raisingMachine struct {
	machineAdapter
	disk *disk
}

func (m raisingMachine) Restore(from io.ReadCloser) error {
	if err := m.machineAdapter.Restore(from); err != nil {
		return err
	}
	needed, _ := m.machine.Format()
	return m.disk.raiseFormat(needed)
}
