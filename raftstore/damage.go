package raftstore

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"weed/internal/disk/vfs"
	"weed/internal/meta/badsector"
	"weed/raftstore/internal/boltwalk"
)

// survey is what was found in raft.db before bbolt has opened it for writing.
type survey struct {
	values   map[string][]byte   // without trailers
	indexes  []uint64            // of the log, in order
	entries  map[uint64]raft.Log // by index
	unsummed []uint64            // entries without a checksum
	bare     []string            // keys that lack their trailer
	strange  []string            // keys that no release has written
	sums     sums
	complete bool // see summedBolt
}

var strictDecoding = func() *codec.MsgpackHandle {
	h := &codec.MsgpackHandle{}
	h.ErrorIfNoField = true
	return h
}()

// surveyBolt reads all of raft.db. known is the latest format that the program knows. Errors: ErrDamaged, ErrInUse, or an error of the disk.
func surveyBolt(path string, known uint64) (*survey, error) {
	s := &survey{values: map[string][]byte{}, entries: map[uint64]raft.Log{}}
	if info, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0 {
		return s, nil
	}
	file, err := vfs.OS.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if err := badsector.CheckMetaPages(file); err != nil {
		if badsector.HasWriter(path) {
			return nil, ErrInUse
		}
		return nil, fmt.Errorf("%w: %s: %w", ErrDamaged, logName, err)
	}
	// bbolt only lends its lock. For reading it looks at nothing but the meta pages, and Walk says what is wrong with those.
	lock, err := bbolt.Open(path, 0, &bbolt.Options{ReadOnly: true, Timeout: lockWait})
	if errors.Is(err, bolterrors.ErrTimeout) {
		return nil, ErrInUse
	} else if err == nil {
		defer lock.Close() //nolint:errcheck // it is only read
	}
	buckets, err := boltwalk.Walk(file, s.note)
	if err == nil && len(buckets) > 0 && !slices.Equal(buckets, []string{"conf", "logs"}) {
		err = fmt.Errorf("%w: it has the buckets %.20q", boltwalk.ErrDamaged, buckets)
	}
	if format := s.values[string(keyFormat)]; len(format) == 8 && binary.BigEndian.Uint64(format) > known {
		return s, nil // a later release may store other things, and loadFormat refuses the file
	}
	if err == nil {
		err = s.judge()
	}
	if errors.Is(err, boltwalk.ErrDamaged) || badsector.Is(err) {
		err = fmt.Errorf("%w: %s: %w", ErrDamaged, logName, err)
	}
	return s, err
}

func (s *survey) note(bucket string, key, value []byte) error {
	switch {
	case bucket == "logs":
		var e raft.Log
		if codec.NewDecoderBytes(value, strictDecoding).Decode(&e) != nil || !bytes.Equal(key, binary.BigEndian.AppendUint64(nil, e.Index)) || !isSound(&e, false) {
			return fmt.Errorf("%w: entry 0x%x has a wrong checksum", boltwalk.ErrDamaged, key)
		}
		s.entries[e.Index] = summedPart(&e)
		if s.indexes = append(s.indexes, e.Index); len(e.Extensions) == 0 {
			s.unsummed = append(s.unsummed, e.Index)
		}
		return nil
	case isAmong(trailedKeys, key):
		var trailed, ok bool
		if value, trailed, ok = cutTrailer(key, value); !ok {
			return fmt.Errorf("%w: %s has a wrong checksum", boltwalk.ErrDamaged, key)
		} else if !trailed {
			s.bare = append(s.bare, string(key))
		}
	case !isAmong(plainKeys, key):
		s.strange = append(s.strange, string(key))
	}
	s.values[string(key)] = bytes.Clone(value)
	return nil
}

// judge checks what the rows say about each other.
func (s *survey) judge() error {
	_, hasTerm := s.values[string(keyTerm)]
	// The recovery of an earlier release changes the file, and leaves the term as it is.
	s.complete = hasTerm && !slices.Contains(s.bare, string(keyTerm)) && string(s.values[string(keyRecovered)]) != "yes"
	_, malformed := binary.Decode(s.values[string(keySums)], binary.BigEndian, &s.sums)
	problem := ""
	switch sum := sumOfPlain(s.values); {
	case len(s.strange) > 0:
		problem = fmt.Sprintf("it has the unknown keys %.20q", s.strange)
	case !s.complete:
	case malformed != nil || len(s.bare) > 0 || len(s.unsummed) > 0:
		problem = "a checksum is missing"
	case sum != s.sums.Before && sum != s.sums.After:
		problem = "the identity of the server has a wrong checksum"
	case s.sums.Reached != 0 && !slices.Contains(s.indexes, s.sums.Reached):
		problem = fmt.Sprintf("entry %d is missing", s.sums.Reached)
	}
	if problem == "" {
		return nil
	}
	return fmt.Errorf("%w: %s", boltwalk.ErrDamaged, problem)
}

// checkSnapshots checks that the log continues the snapshot which Raft is going to choose. Errors: ErrDamaged, or an error of the disk.
func (s *survey) checkSnapshots(snapshots summedSnapshots) error {
	newest, err := snapshots.newestIndex()
	if err != nil {
		return err
	}
	all, err := snapshots.List()
	if err != nil {
		return err
	}
	var after uint64
	for _, meta := range all {
		_, content, err := snapshots.Open(meta.ID) // it verifies the content
		if err != nil {
			continue
		}
		if _ = content.Close(); !isNamedAfter(meta) {
			return fmt.Errorf("%w: the snapshot %s has another term or index than its name", ErrDamaged, meta.ID)
		}
		after = meta.Index
		break
	}
	reached := after
	for _, index := range s.indexes {
		if index > reached+1 {
			return fmt.Errorf("%w: the entries from %d to %d are in neither %s nor a snapshot", ErrDamaged, reached+1, index-1, logName)
		}
		reached = max(reached, index)
	}
	switch {
	case len(all) > 0 && after == 0, reached < newest:
		return fmt.Errorf("%w: the snapshot at entry %d can't be read", ErrDamaged, newest)
	case len(all) > 0 && s.values[string(keyOrigin)] == nil:
		return fmt.Errorf("%w: there are snapshots, but %s is empty", ErrDamaged, logName)
	}
	return nil
}

// asidePattern matches the directories with damaged files. While one exists, the server has had a cluster, and must not found another one.
const asidePattern = "damaged-*"

// salvage deals with the damaged files of a master.
type salvage struct {
	part
	aside []string // directories with damaged files that Open has found
}

// openOrStartOver opens the directory of a master. A damaged master with peers sets its files aside, and joins again as an empty master.
func (sv *salvage) openOrStartOver(machine StateMachine, bridge *logBridge) (err error) {
	dir := sv.cfg.Dir
	if sv.store.disk, err = openDisk(dir, machine, bridge); errors.Is(err, ErrDamaged) && len(sv.peers) > 1 {
		aside := filepath.Join(dir, strings.Replace(asidePattern, "*", time.Now().UTC().Format("20060102-150405.000"), 1))
		if moveErr := moveAside(dir, aside); moveErr != nil {
			return fmt.Errorf("set damaged files aside: %w; the damage: %w", moveErr, err)
		}
		sv.logger.Error("raft: this master's state is damaged: it is fetched again when the other masters have a leader; check the disk", "setAside", aside, "error", err)
		sv.store.disk, err = openDisk(dir, machine, bridge)
	}
	if errors.Is(err, ErrDamaged) {
		return fmt.Errorf("%w. Nothing was changed. Check the disk. If there are other masters, name them in -peers, and this master fetches its state from "+
			"them. Otherwise restore %s from a backup, or move it away: the volume servers then report their volumes, but S3 keys and users are lost", err, dir)
	}
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if matches, _ := filepath.Match(asidePattern, entry.Name()); matches {
			sv.aside = append(sv.aside, filepath.Join(dir, entry.Name()))
		}
	}
	return err
}

// moveAside moves raft.db last. After a crash before that, the directory is still found damaged.
func moveAside(dir, aside string) error {
	if err := errors.Join(os.Mkdir(aside, 0o700), vfs.OS.SyncDir(dir)); err != nil {
		return err
	}
	for _, name := range []string{snapshotsName, logName} {
		if err := os.Rename(filepath.Join(dir, name), filepath.Join(aside, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return errors.Join(vfs.OS.SyncDir(aside), vfs.OS.SyncDir(dir))
}

// awaitsLeader says why a master that has set its files aside founds no cluster.
func (sv *salvage) awaitsLeader() error {
	return fmt.Errorf("this master has set damaged files aside, and needs the leader of the other masters: if they are lost, too, see weed help %s, "+
		"or move %s away to begin an empty cluster", sv.words.recover, strings.Join(sv.aside, " and "))
}

// removeAside deletes the damaged files when this server has caught up. Until then they may be all that is left.
func (sv *salvage) removeAside(ctx context.Context) {
	tick := time.NewTicker(sv.cfg.Timeouts.Heartbeat)
	defer tick.Stop()
	for !sv.store.joiner.settled() || !sv.store.attendance.caughtUp.Load() {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
	for _, dir := range sv.aside {
		if err := os.RemoveAll(dir); err != nil {
			sv.logger.Warn("raft: the state was fetched again, but the damaged files could not be deleted", "dir", dir, "error", err)
		} else {
			sv.logger.Info("raft: the state was fetched again, and the damaged files are deleted", "dir", dir)
		}
	}
}
