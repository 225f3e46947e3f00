package boltkv

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path"
	"slices"

	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
)

const (
	logs       = 2
	logBytes   = 8 << 20  // of one log, unless a single transaction is longer
	aheadBytes = 64 << 10 // a log grows in steps of this size, because a sync is faster if the file need not grow
	// A record is its payload's length (4 bytes), checksum (4), number (8), and the payload.
	headBytes = 16
	// maxBufferBytes is the largest buffer that is reused for the next record.
	maxBufferBytes = 1 << 20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// journal is the two logs, which alternate. While one log is written to, the changes of the other log are written into the file. Only the committer
// uses the journal.
type journal struct {
	files [logs]vfs.File
	ends  [logs]*vfs.Appender // append after the valid records of each log
	sizes [logs]int64         // of the files
	salt  uint64              // of the checksums
	now   int                 // the log that is written to
	uncut bool                // a failed record may remain after the end of the current log
	buf   []byte
	// counted are the bytes that a Replica would have written to the current log.
	counted int64
}

func logName(i int) string { return fmt.Sprintf("filer.log.%d", i) }

// openJournal opens the logs, and creates them if they are missing.
func openJournal(disk vfs.FS, dir string, salt uint64) (*journal, error) {
	j := &journal{salt: salt}
	for i := range j.files {
		name := path.Join(dir, logName(i))
		f, err := disk.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o640)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("open the log: %w", err), j.close())
		}
		j.files[i], j.ends[i] = f, vfs.NewAppender(f)
		if j.sizes[i], err = f.Size(); err != nil {
			return nil, errors.Join(fmt.Errorf("open the log: %w", err), j.close())
		}
	}
	if err := disk.SyncDir(dir); err != nil {
		return nil, errors.Join(fmt.Errorf("open the log: %w", err), j.close())
	}
	return j, nil
}

// fits reports whether a record of n bytes fits into the current log. An empty log accepts a record of any size.
func (j *journal) fits(n int, limit int64) bool {
	end := j.ends[j.now].End() + j.counted
	return end == 0 || end+int64(n) <= limit
}

// rotate switches to the other log. All changes of that log must be in the file.
func (j *journal) rotate() {
	j.now = 1 - j.now
	j.rewind()
}

// rewind starts the current log again at its first byte. All its changes must be in the file.
func (j *journal) rewind() {
	j.ends[j.now].Rewind()
	j.counted = 0
}

// append makes a record durable. After an error the record may or may not be in the log, until cut has succeeded.
func (j *journal) append(record []byte) error {
	log := j.ends[j.now]
	end := log.End() + int64(len(record))
	if end > j.sizes[j.now] {
		end = (end + aheadBytes - 1) / aheadBytes * aheadBytes
	}
	j.uncut = true
	if err := log.Append(record, end); err != nil {
		return fmt.Errorf("write the log: %w", err)
	}
	j.uncut = false
	j.sizes[j.now] = max(j.sizes[j.now], end)
	if cap(j.buf) > maxBufferBytes {
		j.buf = nil
	}
	return nil
}

// cut erases a failed record, so that it is not replayed after a crash.
func (j *journal) cut() error {
	if !j.uncut {
		return nil
	}
	if err := j.writeEnd(); err != nil {
		return fmt.Errorf("truncate the log: %w", err)
	}
	j.uncut = false
	return nil
}

// writeEnd writes zeros where the next record would begin.
func (j *journal) writeEnd() error {
	log := j.ends[j.now]
	return log.Append(nil, log.End()+headBytes)
}

func (j *journal) close() error {
	var errs []error
	for i, f := range j.files {
		if f != nil {
			errs = append(errs, j.ends[i].Close(), f.Close())
			j.files[i] = nil
		}
	}
	return errors.Join(errs...)
}

// encode returns the record of a commit, in memory that is valid until the next call.
func (j *journal) encode(c kv.Commit) []byte {
	j.buf = encodeRecord(j.buf, j.salt, c)
	return j.buf
}

// encodeRecord returns the record of a commit, in the memory of buf if that is large enough.
func encodeRecord(buf []byte, salt uint64, c kv.Commit) []byte {
	size := headBytes + 2*binary.MaxVarintLen64
	for _, w := range c.Writes {
		size += 1 + 2*binary.MaxVarintLen32 + len(w.Key) + len(w.Value)
	}
	b := slices.Grow(buf[:0], size)[:headBytes] // the header is filled in at the end
	// The id is written twice, because older releases have a separate counter for drops.
	b = binary.AppendUvarint(binary.AppendUvarint(b, c.LastID), c.LastID)
	for _, w := range c.Writes {
		kind := byte(w.Table)
		if w.Value == nil {
			kind |= goneBit
		}
		b = append(binary.AppendUvarint(append(b, kind), uint64(len(w.Key))), w.Key...)
		if w.Value != nil {
			b = append(binary.AppendUvarint(b, uint64(len(w.Value))), w.Value...)
		}
	}
	binary.BigEndian.PutUint32(b, uint32(len(b)-headBytes))
	binary.BigEndian.PutUint64(b[8:], c.Position)
	binary.BigEndian.PutUint32(b[4:], checksum(salt, b[8:]))
	return b
}

// goneBit is set in the first byte of a change that deletes its key. The other bits are the table's number.
const goneBit = 0x80

// checksum returns the CRC32-C of the salt and of a record from its number on. Clients do not know the salt, so a stored value can't be mistaken for
// a record.
func checksum(salt uint64, b []byte) uint32 {
	var s [8]byte
	binary.BigEndian.PutUint64(s[:], salt)
	return crc32.Update(crc32.Checksum(s[:], castagnoli), castagnoli, b)
}

// parseRecord returns the number and payload of the record that b begins with; ok is false if there is none.
func parseRecord(salt uint64, b []byte) (number uint64, payload []byte, ok bool) {
	if len(b) < headBytes {
		return 0, nil, false
	}
	n := int64(binary.BigEndian.Uint32(b))
	if n < 2 || n > int64(len(b)-headBytes) {
		return 0, nil, false
	}
	if checksum(salt, b[8:headBytes+n]) != binary.BigEndian.Uint32(b[4:]) {
		return 0, nil, false
	}
	return binary.BigEndian.Uint64(b[8:]), b[headBytes : headBytes+n], true
}

var errPayload = errors.New("a record of the log can't be read, though its checksum is right")

// decode adds the changes of a record to a generation. Values are parts of the payload.
func (g *generation) decode(number uint64, payload []byte) (err error) {
	g.Position = number
	g.LastID, err = decodePayload(payload, func(w kv.Write) { g.tables[w.Table].set(w.Key, w.Value, number) })
	if err != nil {
		return fmt.Errorf("%w: number %d", err, number)
	}
	return nil
}

// decodePayload passes the changes of a record to visit. Values are parts of the payload.
func decodePayload(payload []byte, visit func(kv.Write)) (lastID uint64, _ error) {
	uvarint := func() uint64 {
		v, n := binary.Uvarint(payload)
		if n <= 0 {
			payload = nil
			return 1 << 63 // more than is left
		}
		payload = payload[n:]
		return v
	}
	take := func() ([]byte, bool) {
		n := uvarint()
		if n > uint64(len(payload)) {
			return nil, false
		}
		b := payload[:n:n]
		payload = payload[n:]
		return b, true
	}
	lastID = max(uvarint(), uvarint())
	for len(payload) > 0 {
		kind := payload[0]
		payload = payload[1:]
		key, ok := take()
		var value []byte
		if ok && kind&goneBit == 0 {
			value, ok = take()
		}
		if !ok || kind&^goneBit >= kv.Tables {
			return 0, errPayload
		}
		visit(kv.Write{Table: kv.Table(kind &^ goneBit), Key: string(key), Value: value})
	}
	return lastID, nil
}
