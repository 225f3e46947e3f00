package raftstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"weed/internal/disk/reserve"
	"weed/internal/meta/badsector"
)

// The checksums of raft.db are in places that 0.3.0 ignores:
//
//   - An entry has its checksum in its Extensions.
//   - The term, the vote and the format have a trailer: a zero byte, and the checksum of key and value. 0.3.0 reads only the first 8 bytes
//     of a number. To 0.3.0 the vote is then for another server, so it gives no second vote in that term, which is safe.
//   - The other keys share a checksum in keySums, because 0.3.0 reads their whole values.
//
// 0.3.0 stores the term at each start, without a trailer. So a term with a trailer says that no earlier release has used the file since all
// checksums were written. Otherwise missing checksums are no damage, keySums is ignored, and Open writes all of them again.

// keySums holds a sums, with a trailer.
var keySums = []byte("Sums")

const trailerBytes = 5

var (
	trailedKeys = [][]byte{keyFormat, keyVote, keyVoteTerm, keySums, keyTerm} // the term is last, because it vouches for the rest
	plainKeys   = [][]byte{keyOwnID, keyNextID, keyOrigin, keyRecovered, keyIncarnation, keyFounders}
	castagnoli  = crc32.MakeTable(crc32.Castagnoli)
)

func isAmong(keys [][]byte, key []byte) bool {
	return slices.ContainsFunc(keys, func(k []byte) bool { return bytes.Equal(k, key) })
}

// sums is stored before a plain key changes, so it has the checksum of both states.
type sums struct {
	Before, After uint32
	// Reached is an entry that the log has, or 0. It finds a page that refers to an older version of the log's end.
	Reached uint64
}

func (s sums) bytes() []byte {
	b, _ := binary.Append(nil, binary.BigEndian, s) // never fails
	return b
}

func sumOfPlain(values map[string][]byte) (sum uint32) {
	for _, key := range plainKeys {
		sum = crc32.Update(sum, castagnoli, fmt.Appendf(nil, "%s=%x;", key, values[string(key)]))
	}
	return sum
}

func withTrailer(key, value []byte) []byte {
	return binary.BigEndian.AppendUint32(append(slices.Clip(value), 0), crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value))
}

// cutTrailer returns the value without its trailer. ok is false if there is a trailer, and it is wrong.
func cutTrailer(key, stored []byte) (value []byte, trailed, ok bool) {
	n := len(stored) - trailerBytes
	if isVote := bytes.Equal(key, keyVote); isVote && !bytes.Contains(stored, []byte{0}) || !isVote && len(stored) == 8 {
		return stored, false, true
	}
	if n < 0 {
		return nil, true, false
	}
	return stored[:n], true, bytes.Equal(withTrailer(key, stored[:n]), stored)
}

func sumOfEntry(e *raft.Log) []byte {
	head := append(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, e.Index), e.Term), byte(e.Type))
	return binary.BigEndian.AppendUint32(nil, crc32.Update(crc32.Checksum(head, castagnoli), castagnoli, e.Data))
}

// summedPart returns the fields of an entry that its checksum covers.
func summedPart(e *raft.Log) raft.Log {
	return raft.Log{Index: e.Index, Term: e.Term, Type: e.Type, Data: e.Data}
}

// isSound reports whether an entry has the right checksum, or has none and needs none.
func isSound(e *raft.Log, needsSum bool) bool {
	return len(e.Extensions) == 0 && !needsSum || bytes.Equal(e.Extensions, sumOfEntry(e))
}

// summedBolt is raft.db with checksums. Raft never sees them.
type summedBolt struct {
	path     string
	readOnly bool
	complete atomic.Bool // everything has its checksum
	damage   atomic.Pointer[error]
	// unreadable says that a page has failed. The file is then left alone until rewrite replaces it, because each try may take seconds.
	unreadable atomic.Bool

	entriesMu sync.Mutex
	entries   map[uint64]raft.Log // the whole log by index, for rewrite

	mu     sync.Mutex        // taken before replacing
	values map[string][]byte // as they are stored, without trailers
	sums   sums

	replacing sync.RWMutex
	bolt      reservedBolt
}

// completeSums adds the checksums that an earlier release has not written. On a full disk the file stays as it is for that release.
func (b *summedBolt) completeSums(found *survey) error {
	const batch = 256
	err := b.storeSums(sums{Before: sumOfPlain(b.values), After: sumOfPlain(b.values)})
	for indexes := range slices.Chunk(found.unsummed, batch) {
		entries := make([]*raft.Log, len(indexes))
		for i := 0; i < len(indexes) && err == nil; i++ {
			entries[i] = new(raft.Log)
			err = b.GetLog(indexes[i], entries[i])
		}
		if err == nil {
			err = b.StoreLogs(entries)
		}
	}
	for _, key := range trailedKeys {
		value, has := found.values[string(key)]
		if !has && bytes.Equal(key, keyTerm) {
			value, has = make([]byte, 8), true
		}
		if err == nil && has && !bytes.Equal(key, keySums) {
			err = b.bolt.Set(key, withTrailer(key, value))
		}
	}
	if b.complete.Store(err == nil); reserve.IsNoSpace(err) {
		return nil
	}
	return err
}

func (b *summedBolt) storeSums(next sums) error {
	err := b.guard(func() error { return b.bolt.Set(keySums, withTrailer(keySums, next.bytes())) })
	if err == nil {
		b.sums = next
	}
	return err
}

// Damage returns the first damage that was found in the present file, or nil.
func (b *summedBolt) Damage() error {
	if err := b.damage.Load(); err != nil {
		return *err
	}
	return nil
}

func (b *summedBolt) damaged(what string) error { return b.damagedAt(b.path, what) }

func (b *summedBolt) damagedAt(path, what string) error {
	err := fmt.Errorf("%w: %s: %s", ErrDamaged, path, what)
	b.damage.CompareAndSwap(nil, &err)
	return err
}

// guard is catch for a call that may meet a rewrite.
func (b *summedBolt) guard(do func() error) error {
	b.replacing.RLock()
	defer b.replacing.RUnlock()
	if b.unreadable.Load() {
		return b.Damage()
	}
	if err := badsector.CheckMetaPages(b.bolt.file); err != nil {
		return b.giveUp(err.Error())
	}
	return b.catch(do)
}

// catch runs a call of bbolt, which panics or faults on a page that is damaged or can't be read.
func (b *summedBolt) catch(do func() error) (err error) {
	if reason := badsector.Guard(func() { err = do() }); reason != nil {
		return b.giveUp(fmt.Sprintf("a page can't be read (%v)", reason))
	}
	return err
}

// giveUp is like damaged, for a page that can't be read.
func (b *summedBolt) giveUp(what string) error {
	err := b.damaged(what)
	b.unreadable.Store(true)
	return err
}

// Get implements raft.StableStore.
func (b *summedBolt) Get(key []byte) (value []byte, err error) {
	err = b.guard(func() (err error) {
		value, err = b.bolt.Get(key)
		return err
	})
	if err != nil || !isAmong(trailedKeys, key) {
		return value, err
	}
	value, _, ok := cutTrailer(key, value)
	if !ok {
		return nil, b.damaged(string(key) + " has a wrong checksum")
	}
	return value, nil
}

// GetUint64 implements raft.StableStore.
func (b *summedBolt) GetUint64(key []byte) (uint64, error) {
	value, err := b.Get(key)
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(value), nil
}

// Set implements raft.StableStore.
func (b *summedBolt) Set(key, value []byte) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	next := maps.Clone(b.values)
	next[string(key)] = bytes.Clone(value)
	if isAmong(trailedKeys, key) {
		if b.complete.Load() {
			value = withTrailer(key, value)
		}
		err := b.guard(func() error { return b.bolt.Set(key, value) })
		if err == nil {
			b.values = next
		}
		return err
	}
	if err := b.storeSums(sums{Before: sumOfPlain(b.values), After: sumOfPlain(next), Reached: b.sums.Reached}); err != nil {
		return err
	}
	err := b.guard(func() error { return b.bolt.Set(key, value) })
	// A commit that has failed may be in the file all the same.
	if stored, readErr := b.Get(key); readErr == nil && bytes.Equal(stored, value) {
		b.values = next
	}
	return err
}

// SetUint64 implements raft.StableStore.
func (b *summedBolt) SetUint64(key []byte, value uint64) error {
	return b.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// FirstIndex implements raft.LogStore.
func (b *summedBolt) FirstIndex() (uint64, error) { return b.index(reservedBolt.FirstIndex) }

// LastIndex implements raft.LogStore.
func (b *summedBolt) LastIndex() (uint64, error) { return b.index(reservedBolt.LastIndex) }

func (b *summedBolt) index(read func(reservedBolt) (uint64, error)) (index uint64, err error) {
	err = b.guard(func() (err error) {
		index, err = read(b.bolt)
		return err
	})
	return index, err
}

// GetLog implements raft.LogStore.
func (b *summedBolt) GetLog(index uint64, into *raft.Log) error {
	return b.guard(func() error { return b.readEntry(index, into) })
}

func (b *summedBolt) readEntry(index uint64, into *raft.Log) error {
	*into = raft.Log{}
	err := b.bolt.GetLog(index, into)
	var malformed interface{ Cause() error } // an error of the decoder
	if errors.As(err, &malformed) || err == nil && (into.Index != index || !isSound(into, b.complete.Load())) {
		return b.damaged(fmt.Sprintf("entry %d has a wrong checksum", index))
	}
	into.Extensions = nil
	return err
}

// StoreLog implements raft.LogStore.
func (b *summedBolt) StoreLog(entry *raft.Log) error { return b.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (b *summedBolt) StoreLogs(entries []*raft.Log) error {
	summed := make([]*raft.Log, len(entries))
	for i, e := range entries {
		if !isSound(e, false) { // a leader of 0.3.0 sends the checksums that it has stored, and does not verify them
			return fmt.Errorf("entry %d is damaged on the leader", e.Index)
		}
		own := *e
		own.Extensions, summed[i] = sumOfEntry(e), &own
	}
	return b.guard(func() error {
		if err := b.bolt.StoreLogs(summed); err != nil {
			return err
		}
		b.entriesMu.Lock()
		defer b.entriesMu.Unlock()
		for _, e := range entries {
			b.entries[e.Index] = summedPart(e)
		}
		return nil
	})
}

// DeleteRange implements raft.LogStore.
func (b *summedBolt) DeleteRange(from, to uint64) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if reached := b.sums.Reached; reached != 0 && from <= reached && reached <= to {
		if err := b.storeSums(sums{Before: b.sums.Before, After: b.sums.After}); err != nil {
			return err
		}
	}
	return b.guard(func() error {
		if err := b.bolt.DeleteRange(from, to); err != nil {
			return err
		}
		b.entriesMu.Lock()
		defer b.entriesMu.Unlock()
		maps.DeleteFunc(b.entries, func(index uint64, _ raft.Log) bool { return from <= index && index <= to })
		return nil
	})
}

// Close records the end of the log.
func (b *summedBolt) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if last, err := b.LastIndex(); err == nil && b.complete.Load() && !b.readOnly && b.Damage() == nil && last != b.sums.Reached {
		_ = b.storeSums(sums{Before: sumOfPlain(b.values), After: sumOfPlain(b.values), Reached: last}) // it only sharpens a check
	}
	return b.bolt.Close()
}
