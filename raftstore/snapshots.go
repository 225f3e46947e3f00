package raftstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/hashicorp/raft"

	"weed/internal/disk/vfs"
	"weed/internal/meta/badsector"
)

// The files of a snapshot. Raft's meta.json has the members and the checksum of the content, but no checksum of its own. That is in a file
// which earlier releases ignore. A snapshot without that file is not checked.
const (
	snapshotsName = "snapshots"
	metaName      = "meta.json"
	metaSumName   = "meta.sum"
)

// summedSnapshots is Raft's store of snapshots, with a checksum for each meta.json.
type summedSnapshots struct {
	*raft.FileSnapshotStore
	dir string // has a directory for each snapshot
	// damaged is called for a snapshot that Raft needs and can't use.
	damaged func(what string)
}

func (s summedSnapshots) sumOfMeta(id string) ([]byte, error) {
	meta, err := os.ReadFile(filepath.Join(s.dir, id, metaName))
	return binary.BigEndian.AppendUint32(nil, crc32.Checksum(meta, castagnoli)), err
}

// checkMeta returns an error if the meta.json of a snapshot is damaged, or its checksum is.
func (s summedSnapshots) checkMeta(id string) error {
	stored, storedErr := os.ReadFile(filepath.Join(s.dir, id, metaSumName))
	switch sum, err := s.sumOfMeta(id); {
	case badsector.Is(storedErr):
		return storedErr
	case badsector.Is(err):
		return err
	case storedErr == nil && err == nil && !bytes.Equal(stored, sum):
		return fmt.Errorf("the snapshot %s has a wrong checksum", id)
	}
	return nil
}

// newestIndex returns the index of the newest snapshot, or 0. It goes by the names, because List leaves out what it can't read.
func (s summedSnapshots) newestIndex() (newest uint64, err error) {
	entries, err := os.ReadDir(s.dir)
	for _, e := range entries {
		var term, index uint64
		if _, err := fmt.Sscanf(e.Name(), "%d-%d-", &term, &index); err == nil && filepath.Ext(e.Name()) == "" { // else it is being written
			newest = max(newest, index)
		}
	}
	return newest, err
}

// List leaves out the snapshots whose meta.json is damaged.
func (s summedSnapshots) List() ([]*raft.SnapshotMeta, error) {
	all, err := s.FileSnapshotStore.List()
	if err != nil {
		return nil, err
	}
	// Raft's list silently lacks a snapshot whose meta.json can't be read, so the directory says which snapshots there are.
	entries, err := os.ReadDir(s.dir)
	for _, e := range entries {
		if damage := s.checkMeta(e.Name()); damage != nil {
			s.damaged(damage.Error())
			all = slices.DeleteFunc(all, func(m *raft.SnapshotMeta) bool { return m.ID == e.Name() })
		}
	}
	return all, err
}

// Open verifies the content.
func (s summedSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, content, err := s.FileSnapshotStore.Open(id)
	if badsector.Is(err) || err != nil && !errors.As(err, new(syscall.Errno)) { // other errors of the system say nothing about the content
		s.damaged(fmt.Sprintf("the snapshot %s can't be read (%v)", id, err))
	}
	return meta, content, err
}

// newestIntact returns the index of the newest snapshot that can be restored, or 0.
func (s summedSnapshots) newestIntact() (uint64, error) {
	all, err := s.List()
	for _, meta := range all {
		if _, content, err := s.FileSnapshotStore.Open(meta.ID); err == nil && content.Close() == nil && isNamedAfter(meta) {
			return meta.Index, nil
		}
	}
	return 0, err
}

// isNamedAfter reports whether a snapshot has the term and the index of its name. That is the only check of an earlier release's meta.json.
func isNamedAfter(meta *raft.SnapshotMeta) bool {
	return strings.HasPrefix(meta.ID, fmt.Sprintf("%d-%d-", meta.Term, meta.Index))
}

// removeWrong deletes the snapshots whose meta.json is damaged. Raft might take them for the newest, and delete good snapshots instead.
func (s summedSnapshots) removeWrong() error {
	entries, err := os.ReadDir(s.dir)
	for _, e := range entries {
		if s.checkMeta(e.Name()) != nil {
			err = errors.Join(err, os.RemoveAll(filepath.Join(s.dir, e.Name())))
		}
	}
	return err
}

func (s summedSnapshots) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64,
	transport raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.FileSnapshotStore.Create(version, index, term, members, membersIndex, transport)
	if err != nil {
		return nil, err
	}
	vfs.DenyOthers(filepath.Join(s.dir, sink.ID()+".tmp")) // Raft has created the files, and has written no state yet
	return summedSink{sink, s}, nil
}

type summedSink struct {
	raft.SnapshotSink
	snapshots summedSnapshots
}

// Close adds the checksum. Raft may call Close twice.
func (s summedSink) Close() error {
	if err := s.SnapshotSink.Close(); err != nil {
		return err
	}
	dir := filepath.Join(s.snapshots.dir, s.ID())
	if _, err := os.Stat(filepath.Join(dir, metaSumName)); !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if sum, err := s.snapshots.sumOfMeta(s.ID()); err == nil {
		_ = vfs.Replace(vfs.OS, filepath.Join(dir, metaSumName), 0o640, sum) // the snapshot is complete without it, and a full disk needs the snapshot to cut the log
	}
	return nil
}
