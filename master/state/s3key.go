package state

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
)

// Limits of S3 keys: a list of all of them fits one answer.
const (
	MaxS3Keys        = 8192 // in the state
	MaxS3KeyBytes    = 4096 // of one record
	MaxS3SecretBytes = 3200 // of a sealed secret, or policy
)

// ErrS3KeysChanged says that S3 keys are at another revision than the one for which a change was meant.
var ErrS3KeysChanged = errors.New("the S3 keys have changed meanwhile")

// S3Key is the record of an access key for S3 clients. It is never changed; a change makes a new one.
type S3Key struct {
	AccessKey     string
	Identity      string   // whose it is
	Actions       []string // what it may do, in the words of package s3/access
	Secret        []byte   // sealed: the masters can't read it
	CreatedSecond int64    // unix time
	Disabled      bool
}

// S3Keys are all access keys for S3 clients. They never change; a change makes new ones.
type S3Keys struct {
	// Revision counts the changes. It is the same on all masters, and stays when the last key goes: 0 means that there
	// never was a key.
	Revision uint64
	Keys     []*S3Key // ordered by AccessKey
}

var noS3Keys = &S3Keys{}

// S3Keys returns the access keys for S3 clients. It takes no lock.
func (m *Machine) S3Keys() *S3Keys { return m.s3keys.Load() }

func (s *S3Keys) find(accessKey string) (int, bool) {
	return slices.BinarySearchFunc(s.Keys, accessKey, func(k *S3Key, key string) int { return strings.Compare(k.AccessKey, key) })
}

// Key returns nil if there is no such record.
func (s *S3Keys) Key(accessKey string) *S3Key {
	if i, found := s.find(accessKey); found {
		return s.Keys[i]
	}
	return nil
}

// PutS3Key writes the record of an access key, in the place of the one that it may have, if the keys are at a revision.
// Result: the revision afterwards; ErrS3KeysChanged, ErrExhausted. A record that is there just so is left so, at any
// revision: a repetition.
func PutS3Key(revision uint64, key S3Key) Command[uint64] {
	return Command[uint64]{appendS3Key(binary.BigEndian.AppendUint64(head(kindPutS3Key, 256), revision), &key)}
}

// RemoveS3Key takes out the record of an access key if the keys are at a revision. Result: the revision afterwards;
// ErrS3KeysChanged. One that is not there is no error, at any revision.
func RemoveS3Key(revision uint64, accessKey string) Command[uint64] {
	return Command[uint64]{appendText(binary.BigEndian.AppendUint64(head(kindRemoveS3Key, 64), revision), accessKey)}
}

// appendS3Key writes a record. Of too many actions so many are written that the record is still too long.
func appendS3Key(b []byte, k *S3Key) []byte {
	b = appendText(appendText(b, k.AccessKey), k.Identity)
	b = binary.BigEndian.AppendUint64(b, uint64(k.CreatedSecond))
	disabled := byte(0)
	if k.Disabled {
		disabled = 1
	}
	b = appendText(append(b, disabled), string(k.Secret))
	actions := k.Actions[:min(len(k.Actions), math.MaxUint16)]
	b = binary.BigEndian.AppendUint16(b, uint16(len(actions)))
	for _, action := range actions {
		b = appendText(b, action)
	}
	return b
}

type (
	putS3Key struct {
		revision uint64
		key      *S3Key
	}
	removeS3Key struct {
		revision  uint64
		accessKey string
	}
)

func (f *fields) putS3Key() putS3Key { return putS3Key{f.u64(), f.s3Key()} }

func (f *fields) removeS3Key() removeS3Key {
	op := removeS3Key{f.u64(), f.text()}
	f.check(func() error { return checkAccessKey(op.accessKey) })
	return op
}

func (f *fields) s3Key() *S3Key {
	length := len(f.rest)
	k := &S3Key{AccessKey: f.text(), Identity: f.text(), CreatedSecond: int64(f.u64())}
	disabled := f.u8()
	k.Disabled = disabled == 1
	secret := int(f.u16())
	if disabled > 1 || secret == 0 || secret > min(MaxS3SecretBytes, len(f.rest)) {
		f.fail("S3 key that is disabled: %d, with a secret of %d bytes", disabled, secret)
		return k
	}
	k.Secret = slices.Clone(f.take(secret))
	actions := int(f.u16())
	for i := 0; i < actions && f.err == nil; i++ {
		k.Actions = append(k.Actions, f.text())
	}
	if f.err == nil && length-len(f.rest) > MaxS3KeyBytes {
		f.fail("S3 key of %d bytes with its actions, at most %d", length-len(f.rest), MaxS3KeyBytes)
	}
	f.check(k.check)
	return k
}

func (k *S3Key) check() error {
	if err := checkAccessKey(k.AccessKey); err != nil {
		return err
	}
	if k.Identity == "" || k.CreatedSecond < 0 {
		return fmt.Errorf("%w: S3 key %s has no owner, or was created before 1970", ErrMalformed, k.AccessKey)
	}
	for _, text := range append([]string{k.Identity}, k.Actions...) {
		if err := checkText(text); err != nil {
			return err
		}
	}
	return nil
}

// checkAccessKey refuses what can't stand in a request's signature.
func checkAccessKey(key string) error {
	if key == "" || strings.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r > '~' || r == ',' }) {
		return fmt.Errorf("%w: access key %q", ErrMalformed, key)
	}
	return nil
}

func (k *S3Key) equal(other *S3Key) bool {
	return k.AccessKey == other.AccessKey && k.Identity == other.Identity && k.CreatedSecond == other.CreatedSecond &&
		k.Disabled == other.Disabled && string(k.Secret) == string(other.Secret) && slices.Equal(k.Actions, other.Actions)
}

func (op putS3Key) apply(m *Machine) any {
	now := m.live.s3keys
	i, known := now.find(op.key.AccessKey)
	switch {
	case known && now.Keys[i].equal(op.key):
		return now.Revision
	case now.Revision != op.revision:
		return ErrS3KeysChanged
	case !known && len(now.Keys) >= MaxS3Keys:
		return fmt.Errorf("%w: %d S3 keys", ErrExhausted, len(now.Keys))
	}
	keys := slices.Clone(now.Keys)
	if known {
		keys[i] = op.key
	} else {
		keys = slices.Insert(keys, i, op.key)
	}
	return m.changeS3Keys(keys)
}

func (op removeS3Key) apply(m *Machine) any {
	now := m.live.s3keys
	i, known := now.find(op.accessKey)
	switch {
	case !known:
		return now.Revision
	case now.Revision != op.revision:
		return ErrS3KeysChanged
	}
	return m.changeS3Keys(slices.Delete(slices.Clone(now.Keys), i, i+1))
}

func (m *Machine) changeS3Keys(keys []*S3Key) uint64 {
	m.live.s3keys = &S3Keys{Revision: m.live.s3keys.Revision + 1, Keys: keys}
	m.touched = true
	return m.live.s3keys.Revision
}

// s3Revision and s3Key take in what a snapshot has of S3 keys.
func (r *restoration) s3Revision(f *fields) {
	if r.live.s3keys = (&S3Keys{Revision: f.u64()}); r.live.s3keys.Revision == 0 {
		f.fail("revision 0 of S3 keys")
	}
}

func (r *restoration) s3Key(f *fields) {
	key, before := f.s3Key(), r.live.s3keys
	if n := len(before.Keys); before.Revision == 0 || n >= MaxS3Keys || n > 0 && key.AccessKey <= before.Keys[n-1].AccessKey {
		f.fail("S3 key %q has no revision, is out of order, or one too many", key.AccessKey)
		return
	}
	before.Keys = append(before.Keys, key)
}
