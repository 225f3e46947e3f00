package storage

import (
	"encoding/json"
	"fmt"
	"io"
	"os"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/storage/record"
)

// The layouts of `.meta`: the second is written while a compaction has been decided and may be unfinished, the third
// when there is an origin, the fourth while the log is hollow, the fifth while it has marks of lost records, the sixth for a column,
// so that no older program takes the files for what they are not.
const (
	metaVersion          = 1
	metaVersionCompacted = 2
	metaVersionOrigin    = 3
	metaVersionHollow    = 4
	metaVersionMarked    = 5
	metaVersionColumn    = 6
)

// maxMetaBytes bounds what is read of a `.meta` or `.vif` file.
const maxMetaBytes = 1 << 20

// meta is the content of a volume's `.meta` file: what can't be told from the log. It is replaced as a
// whole, atomically.
type meta struct {
	Version int `json:"version"`
	// ReadOnly is the operator's mark.
	ReadOnly bool `json:"readOnly,omitempty"`
	// Unused is set by Log.ExpireUnused. It counts only while the log is empty.
	Unused bool `json:"unused,omitempty"`
	// Synced says that each `.idx` entry was written after a sync that covers its needle: the volume has only
	// been open with SyncAlways. So entries that point at what is not there prove damage.
	Synced bool `json:"synced,omitempty"`
	// Foreign says that another program made the volume, so that the `.idx` entries below Clean.IdxBytes may
	// come in any order.
	Foreign bool `json:"foreign,omitempty"`
	// Clean is written after both files were synced: at a clean shutdown, and before we first append to a
	// foreign volume. It stays true for ever: whatever the files gain later, their first bytes were complete
	// and durable up to these lengths.
	Clean *cleanMark `json:"clean,omitempty"`
	// Replication is what Log.Save has kept.
	Replication json.RawMessage `json:"replication,omitempty"`
	// Elsewhere says that other servers hold all that was acknowledged, too: what a power cut has taken comes from
	// them.
	Elsewhere bool `json:"elsewhere,omitempty"`
	// Backup says that an offline.Mirror made the files, and may replace them.
	Backup bool `json:"backup,omitempty"`
	// Compacted is the revision of the log as it is from now on: that of the `.cpd` file, if there is one, which gets
	// the log's name before anything else is done. Clean is about that log.
	Compacted *uint16 `json:"compacted,omitempty"`
	// Origin tells which compaction has made the log; nil if none of ours has.
	Origin *Origin `json:"origin,omitempty"`
	// FirstCookie is Volume.FirstCookie, once a compaction may have left that record out.
	FirstCookie blob.Cookie `json:"firstCookie,omitempty"`
	// Revision is that of the superblock, where there is no Origin.
	Revision uint16 `json:"revision,omitempty"`
	// Extending says that what follows the clean mark is an unfinished Store.Extend.
	Extending bool `json:"extending,omitempty"`
	// Hollow is Volume.HollowBelow.
	Hollow int64 `json:"hollow,omitempty"`
	// Holders is Coding.Holders. It has no meaning for a plain copy.
	Holders []string `json:"holders,omitempty"`
	// Marked is the offset in the file below which records may be marked as lost.
	Marked int64 `json:"marked,omitempty"`
	// Superblock is a spare of the first bytes of a plain log. Without it, one bad sector there would cost all blobs.
	Superblock []byte `json:"superblock,omitempty"`
	// Column is nil for an ordinary volume.
	Column *erasure.ColumnState `json:"column,omitempty"`
}

type cleanMark struct {
	DatBytes int64 `json:"datBytes"`
	IdxBytes int64 `json:"idxBytes"`
}

// readMeta reads name. A missing file is (nil, nil).
func readMeta(fsys vfs.FS, name string) (*meta, error) {
	var m meta
	ok, err := readJSON(fsys, name, &m)
	if err != nil || !ok {
		return nil, err
	}
	if m.Version < metaVersion || m.Version > metaVersionColumn {
		return nil, fmt.Errorf("%s has version %d, this program reads %d: use a newer one", name, m.Version, metaVersionColumn)
	}
	return &m, nil
}

// write replaces the file and makes it durable.
func (m *meta) write(fsys vfs.FS, name string) error {
	switch {
	case m.Origin != nil:
		m.Version, m.Revision = metaVersionOrigin, 0
	case m.Compacted != nil:
		m.Version = metaVersionCompacted
	default:
		m.Version = metaVersion
	}
	if m.Hollow > 0 {
		m.Version = metaVersionHollow
	}
	if m.Marked > 0 {
		m.Version = metaVersionMarked
	}
	if m.Column != nil {
		m.Version = metaVersionColumn
	}
	text, err := json.Marshal(m)
	if err != nil {
		return fmt.Errorf("encode %s: %w", name, err)
	}
	return vfs.Replace(fsys, name, 0o640, append(text, '\n'))
}

// changeMeta replaces `.meta`, durably, if change reports that it has changed something.
func (v *Volume) changeMeta(change func(*meta) bool) error {
	v.metaMu.Lock()
	defer v.metaMu.Unlock()
	if v.metaClosed {
		return fmt.Errorf("volume %d: %w", v.id, ErrClosed)
	}
	m := v.meta
	if !change(&m) {
		return nil
	}
	if err := m.write(v.fs, v.base+".meta"); err != nil {
		return record.DiskError(err)
	}
	v.meta = m
	v.column.Store(m.Column)
	v.marked.Store(m.Marked > 0)
	return nil
}

func (v *Volume) currentMeta() meta {
	v.metaMu.Lock()
	defer v.metaMu.Unlock()
	return v.meta
}

// markClean writes down that so much of the log and of the index file is complete and durable, which the caller has seen to.
func (v *Volume) markClean(datBytes, idxBytes int64) error {
	return v.changeMeta(func(m *meta) bool {
		before := m.Clean
		m.Clean = &cleanMark{DatBytes: datBytes, IdxBytes: idxBytes}
		return before == nil || *before != *m.Clean
	})
}

// foreignInfo is what is read of a foreign volume's `.vif` file. The file itself is left as it is.
type foreignInfo struct {
	ReadOnly bool `json:"readOnly"`
}

// readSmallFile returns the first maxMetaBytes of a file.
func readSmallFile(fsys vfs.FS, name string) ([]byte, error) {
	f, err := fsys.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.NewSectionReader(f, 0, maxMetaBytes))
}

// readJSON decodes a small file; ok is false when it does not exist.
func readJSON(fsys vfs.FS, name string, into any) (ok bool, err error) {
	text, err := readSmallFile(fsys, name)
	if vfs.IsUnreadable(err) {
		return false, &CorruptError{Path: name, Offset: 0, Reason: err.Error()}
	}
	if err != nil {
		return false, ignoreMissing(err)
	}
	if err := json.Unmarshal(text, into); err != nil {
		return false, &CorruptError{Path: name, Offset: 0, Reason: err.Error()}
	}
	return true, nil
}
