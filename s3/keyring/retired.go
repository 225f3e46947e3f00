package keyring

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/internal/security/auth"
	"weed/internal/wire"
	"weed/s3/access"
)

// What was deleted must not come back with its name. So a deletion leaves two traces, in the record retired/NN that the hash of the
// name chooses:
//
//   - The record's time of creation is the latest of all that it stands for. A new record is created later than that, even within the
//     same second. Sessions hold the times of creation of all that they depend on.
//   - The record's actions give each retired name a random suffix. The suffix is a part of the id of the name's next holder.
//
// An action is the hash of a name followed by its suffix, or a star followed by the suffix of all names that have no action. Earlier
// releases skip these records, and keep them. The records give no rights, so they are read
// without their seal. They have a seal only so that the secret.reseal of an earlier release accepts them.
const (
	retiredRecords = 64
	// maxRetiredNames fit into one record. Of all names that can be in use, about 128 belong to each record.
	maxRetiredNames = 250
	hashBytes       = 7 // in base64
	otherNames      = "*"
)

// placeOf returns the record that stands for a name, and the name's hash in that record.
func placeOf(name string) (record, hash string) {
	sum := auth.Hash(name)
	return traceName(sum[0] % retiredRecords), base64.RawURLEncoding.EncodeToString(sum[1:7])[:hashBytes]
}

func traceName(number byte) string { return fmt.Sprintf("%s%02d", wire.RetiredPrefix, number) }

// A trace is one record of deletions.
type trace struct {
	latestSecond int64
	suffixes     map[string]string // by hash, or otherNames
}

func (t trace) suffix(hash string) string {
	if suffix, found := t.suffixes[hash]; found {
		return suffix
	}
	return t.suffixes[otherNames]
}

// traces are the records of deletions, by their names.
type traces map[string]trace

func readTraces(now *wire.S3Keys) traces { return tracesAmong(withPrefix(now, wire.RetiredPrefix)) }

// tracesAmong takes records in any order.
func tracesAmong(records []wire.S3Key) traces {
	all := traces{}
	for _, k := range records {
		if !wire.IsRetired(k.AccessKey) {
			continue
		}
		t := trace{k.CreatedSecond, make(map[string]string, len(k.Actions))}
		for _, action := range k.Actions {
			if suffix, isDefault := strings.CutPrefix(action, otherNames); isDefault {
				t.suffixes[otherNames] = suffix
			} else if len(action) >= hashBytes {
				t.suffixes[action[:hashBytes]] = action[hashBytes:]
			}
		}
		all[k.AccessKey] = t
	}
	return all
}

// suffix returns "" for a name that was never retired. The name is that of a record, as heldName returns it.
func (all traces) suffix(name string) string {
	if len(all) == 0 {
		return ""
	}
	record, hash := placeOf(name)
	return all[record].suffix(hash)
}

// heldName returns the name that a record keeps in use, or "" if its name is no part of an id or a session. A user and its keys
// hold the same name.
func heldName(k *wire.S3Key) string {
	switch kind, name, _ := strings.Cut(k.AccessKey, "/"); {
	case k.AccessKey == anonymousRecord:
	case isKey(k.AccessKey):
		return User.record(k.Identity)
	case Kind(kind) == User, Kind(kind) == Provider, Kind(kind) == Policy && !strings.Contains(name, ":"):
		return k.AccessKey
	}
	return ""
}

// traceOf returns the name of the record that keeps the time of a deleted record, or "" if no session depends on that time.
func traceOf(k *wire.S3Key) (record string) {
	if name := heldName(k); name != "" {
		record, _ = placeOf(name)
	} else if strings.HasPrefix(k.AccessKey, mapping.record("")) {
		record, _ = placeOf(k.AccessKey)
	}
	return record
}

// birth returns the time of creation for a record. It is later than that of each record that has had the name.
func birth(now *wire.S3Keys, record, identity string) time.Time {
	second := time.Now().Unix()
	for _, name := range []string{record, traceOf(&wire.S3Key{AccessKey: record, Identity: identity})} {
		if earlier, missing := find(now, name); missing == nil {
			second = max(second, earlier.CreatedSecond+1)
		}
	}
	return time.Unix(second, 0)
}

// remove deletes a record of this revision, and leaves its traces.
//
// The traces are written first, so that no failure leaves a free name with its old id. For a moment the old holder then has the next
// id, and may get grants for it. So the name is retired once more after the deletion.
func (r *Records) remove(ctx context.Context, now *wire.S3Keys, gone wire.S3Key) error {
	if err := r.bury(ctx, now, &gone); err != nil {
		return err
	}
	written, err := r.retire(ctx, now, &gone)
	if err != nil && !errors.Is(err, client.ErrNoSpace) { // an earlier release has used all records: the deletion frees one
		return err
	}
	revision := now.Revision
	if written {
		revision++
	}
	if err := r.Masters.RemoveS3Key(ctx, revision, gone.AccessKey); err != nil {
		return err
	}
	return r.change(ctx, func(now *wire.S3Keys) (err error) {
		if _, missing := find(now, gone.AccessKey); missing != nil {
			_, err = r.retire(ctx, now, &gone)
		}
		return err
	})
}

// retire writes the traces of a record. Its name gets a new suffix, unless another record holds the name.
func (r *Records) retire(ctx context.Context, now *wire.S3Keys, gone *wire.S3Key) (written bool, err error) {
	record, name := traceOf(gone), heldName(gone)
	if record == "" {
		return false, nil
	}
	t := readTraces(now)[record]
	// Keys from the configuration and from the cluster's secret are root too, so no stored key is the last one of that name.
	isFree := name != "" && !(isKey(gone.AccessKey) && gone.Identity == access.Root) &&
		!slices.ContainsFunc(now.Keys, func(k wire.S3Key) bool { return k.AccessKey != gone.AccessKey && heldName(&k) == name })
	if !isFree && t.latestSecond >= gone.CreatedSecond {
		return false, nil
	}
	if isFree {
		t = t.withSpace(now, record, 1)
		_, hash := placeOf(name)
		t.suffixes[hash] = drawSuffix()
	}
	t.latestSecond = max(t.latestSecond, gone.CreatedSecond)
	err = r.putTrace(ctx, now, record, t)
	return err == nil, err
}

func (t trace) actions() (all []string) {
	for _, hash := range slices.Sorted(maps.Keys(t.suffixes)) {
		all = append(all, hash+t.suffixes[hash])
	}
	return all
}

func (r *Records) putTrace(ctx context.Context, now *wire.S3Keys, record string, t trace) error {
	stored := wire.S3Key{AccessKey: record, Identity: "retired", Actions: t.actions(), CreatedSecond: t.latestSecond, Secret: []byte{0}}
	if r.Secret != nil {
		stored.Secret = r.Secret.Seal(purpose, nil, about(&stored))
	}
	return r.Masters.PutS3Key(ctx, now.Revision, stored)
}

// withSpace returns a copy of the trace to which n entries can be added. It forgets old tombstones first, and retired names last.
func (t trace) withSpace(now *wire.S3Keys, record string, n int) trace {
	next := trace{t.latestSecond, map[string]string{}}
	if maps.Copy(next.suffixes, t.suffixes); len(t.suffixes)+n <= maxRetiredNames {
		return next
	}
	maps.DeleteFunc(next.suffixes, func(_, suffix string) bool { return isTombstone(suffix) })
	if len(next.suffixes)+n > maxRetiredNames-tombstoneSpace {
		next.suffixes = t.compacted(now, record)
	} else {
		t.keepTombstones(next.suffixes, n)
	}
	return next
}

// compacted forgets which names were retired, and retires all names that are not in use. So the trace stays bounded, no id in use
// changes, and no id is given twice. The price is that a name gets a suffix at its first use, too.
func (t trace) compacted(now *wire.S3Keys, record string) map[string]string {
	kept := map[string]string{otherNames: drawSuffix()}
	for hash := range heldHashes(now, record) {
		kept[hash] = t.suffix(hash)
	}
	t.keepTombstones(kept, 0)
	return kept
}

// heldHashes returns the hashes of the names in use that belong to one record of deletions.
func heldHashes(now *wire.S3Keys, record string) map[string]bool {
	held := map[string]bool{}
	keep := func(name string) {
		if at, hash := placeOf(name); at == record {
			held[hash] = true
		}
	}
	keep(User.record(access.Root))
	for name := range AWSPolicies {
		keep(Policy.record(name))
	}
	for i := range now.Keys {
		if name := heldName(&now.Keys[i]); name != "" {
			keep(name)
		}
	}
	return held
}

func drawSuffix() string { return strings.ToLower(rand.Text()[:access.SuffixBytes]) }
