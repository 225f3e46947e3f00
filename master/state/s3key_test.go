package state

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

var pinnedS3Key = S3Key{AccessKey: "AK", Identity: "al", Actions: []string{"Read:b", "List"}, Secret: []byte{1, 2, 3}, CreatedSecond: 258, Disabled: true}

const pinnedS3KeyBytes = "0002414b" + "0002616c" + "0000000000000102" + "01" + "0003010203" + "0002" + "0006526561643a62" + "00044c697374"

// modelS3Keys is what S3 keys are, done naively.
type modelS3Keys struct {
	revision uint64
	keys     map[string]string
}

func (m modelS3Keys) copy() modelS3Keys { return modelS3Keys{m.revision, maps.Clone(m.keys)} }

func (m *modelS3Keys) apply(op operation, result any) string {
	if m.keys == nil {
		m.keys = map[string]string{}
	}
	var id, text string
	var revision uint64
	switch op := op.(type) {
	case putS3Key:
		id, text, revision = op.key.AccessKey, fmt.Sprint(*op.key), op.revision
	case removeS3Key:
		id, revision = op.accessKey, op.revision
	}
	refused, _ := result.(error)
	if m.keys[id] != text {
		if revision != m.revision {
			if !errors.Is(refused, ErrS3KeysChanged) {
				return fmt.Sprintf("result %v of a change for revision %d of %d", result, revision, m.revision)
			}
			return ""
		}
		m.revision++
		if m.keys[id] = text; text == "" {
			delete(m.keys, id)
		}
	}
	if result != m.revision {
		return fmt.Sprintf("result %v, want revision %d", result, m.revision)
	}
	return ""
}

func (m *modelS3Keys) differs(got *S3Keys) string {
	var texts []string
	for _, key := range got.Keys {
		texts = append(texts, fmt.Sprint(*key))
	}
	var want []string
	for _, id := range slices.Sorted(maps.Keys(m.keys)) {
		want = append(want, m.keys[id])
	}
	if got.Revision != m.revision || !slices.Equal(texts, want) {
		return fmt.Sprintf("S3 keys of revision %d are %q, want %d, %q", got.Revision, texts, m.revision, want)
	}
	return ""
}

func drawS3Key(t *rapid.T) []byte {
	id, revision := rapid.SampledFrom([]string{"A", "B", "C"}).Draw(t, "access key"), rapid.Uint64Range(0, 5).Draw(t, "revision")
	if rapid.IntRange(0, 3).Draw(t, "removed") == 0 {
		return RemoveS3Key(revision, id).Bytes()
	}
	return PutS3Key(revision, S3Key{AccessKey: id, Identity: "al", Actions: rapid.SliceOfN(rapid.SampledFrom([]string{"Read", "List:b"}), 0, 2).Draw(t, "actions"),
		Secret: []byte{rapid.Byte().Draw(t, "secret")}, CreatedSecond: 1, Disabled: rapid.Bool().Draw(t, "disabled")}).Bytes()
}

// TestS3KeysInSnapshots pins the sections, which are there only when there was a key.
func TestS3KeysInSnapshots(t *testing.T) {
	m := New()
	without := encoded(t, m)
	check := func(sections string) {
		t.Helper()
		b, err := hex.DecodeString(sections)
		if err != nil {
			t.Fatal(err)
		}
		want := reseal(append(append(slices.Clone(without[:len(without)-9]), b...), make([]byte, 9)...))
		got := encoded(t, m)
		if !bytes.Equal(got, want) {
			t.Errorf("encoded\n%swant\n%s", hex.Dump(got), hex.Dump(want))
		}
		restored := New()
		if err := restored.Restore(bytes.NewReader(got)); err != nil {
			t.Fatal(err)
		}
		if got, want := restored.S3Keys(), m.S3Keys(); got.Revision != want.Revision || len(got.Keys) != len(want.Keys) {
			t.Errorf("restored %+v of %+v", got, want)
		}
	}
	apply(t, m, PutS3Key(0, pinnedS3Key))
	check("0b" + "00000008" + "0000000000000001" + "0c" + fmt.Sprintf("%08x", len(pinnedS3KeyBytes)/2) + pinnedS3KeyBytes)
	apply(t, m, RemoveS3Key(1, "AK"))
	check("0b" + "00000008" + "0000000000000002")
	// Keys without a revision are a broken snapshot.
	b, err := hex.DecodeString("0c" + fmt.Sprintf("%08x", len(pinnedS3KeyBytes)/2) + pinnedS3KeyBytes)
	if err != nil {
		t.Fatal(err)
	}
	broken := reseal(append(append(slices.Clone(without[:len(without)-9]), b...), make([]byte, 9)...))
	if err := New().Restore(bytes.NewReader(broken)); !errors.Is(err, ErrCorrupt) {
		t.Errorf("keys without a revision: %v", err)
	}
}

// TestOneFirstS3Key: of two that are made at once for a cluster without any, one stays.
func TestOneFirstS3Key(t *testing.T) {
	m := New()
	first, second := pinnedS3Key, pinnedS3Key
	second.AccessKey = "OTHER"
	apply(t, m, PutS3Key(0, first))
	refused(t, m, PutS3Key(0, second), ErrS3KeysChanged)
	apply(t, m, PutS3Key(0, first)) // again, since its outcome was not known
	apply(t, m, RemoveS3Key(1, "AK"))
	refused(t, m, PutS3Key(0, second), ErrS3KeysChanged) // there was one
	if s := m.S3Keys(); s.Revision != 2 || len(s.Keys) != 0 {
		t.Errorf("%+v", s)
	}
}

func TestS3KeyLimits(t *testing.T) {
	m := New()
	for name, change := range map[string]func(*S3Key){
		"no access key":      func(k *S3Key) { k.AccessKey = "" },
		"blank":              func(k *S3Key) { k.AccessKey = "A K" },
		"comma":              func(k *S3Key) { k.AccessKey = "A,K" },
		"long access key":    func(k *S3Key) { k.AccessKey = strings.Repeat("a", MaxTextBytes+1) },
		"nobody":             func(k *S3Key) { k.Identity = "" },
		"control":            func(k *S3Key) { k.Identity = "a\n" },
		"control in action":  func(k *S3Key) { k.Actions = []string{"Read\x00"} },
		"no secret":          func(k *S3Key) { k.Secret = nil },
		"long secret":        func(k *S3Key) { k.Secret = make([]byte, MaxS3SecretBytes+1) },
		"before 1970":        func(k *S3Key) { k.CreatedSecond = -1 },
		"many long actions":  func(k *S3Key) { k.Actions = slices.Repeat([]string{strings.Repeat("a", 255)}, 17) },
		"many short actions": func(k *S3Key) { k.Actions = make([]string, 1<<16) },
	} {
		key := pinnedS3Key
		change(&key)
		if err, ok := m.Apply(PutS3Key(0, key).Bytes()).(error); !ok || !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for i := range MaxS3Keys {
		key := pinnedS3Key
		key.AccessKey = fmt.Sprint(i)
		apply(t, m, PutS3Key(uint64(i), key))
	}
	refused(t, m, PutS3Key(MaxS3Keys, pinnedS3Key), ErrExhausted)
	restored := New()
	if err := restored.Restore(bytes.NewReader(encoded(t, m))); err != nil || len(restored.S3Keys().Keys) != MaxS3Keys {
		t.Errorf("%d keys restored: %v", len(restored.S3Keys().Keys), err)
	}
}
