package repo

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"

	"weed/internal/ops/backup/target"
)

// damagedRepo has one point, whose only segment has a flipped bit.
func damagedRepo(t *testing.T) *Repo {
	dir := t.TempDir()
	r := &Repo{Target: target.Dir(dir)}
	addPoint(t, r, false)
	name := filepath.Join(dir, Ref{must(r.Points(t.Context()))[0].Run, 0}.name())
	file := must(os.ReadFile(name))
	file[headerBytes] ^= 1
	check(t, os.WriteFile(name, file, 0o600))
	return r
}

func TestADamagedFileIsNotInherited(t *testing.T) {
	unlimited := func(int64) error { return nil }
	for name, find := range map[string]func(context.Context, *Repo) error{
		"by Verify": func(ctx context.Context, r *Repo) (damage error) {
			check(t, r.NewVerifier(unlimited).Check(ctx, func(*Point) {}, func(_ Entry, err error) { damage = err }))
			return damage
		},
		"by a run that fails later": func(ctx context.Context, r *Repo) error {
			run := must(r.Begin(ctx, cluster, false))
			defer run.Abort(ctx)
			damage, err := run.CheckShare(ctx, unlimited)
			if check(t, err); len(run.Draft.Volumes) != 0 {
				t.Error("the run keeps the volume")
			}
			return damage
		},
	} {
		r := damagedRepo(t)
		if err := find(t.Context(), r); !errors.Is(err, ErrDamaged) || errors.Is(err, ErrNotMarked) {
			t.Errorf("%s: %v", name, err)
		}
		addPoint(t, r, false)
		must(r.Thin(t.Context(), Keep{"": 1}, time.Now()))
		wantIntact(t, r, 1, 2)
		for file := range r.Target.List(t.Context(), damagedDir) {
			t.Errorf("%s: the mark %s outlives its file", name, file.Name)
		}
	}
}

func TestDailyRunsCheckEachFileOnceInAPeriod(t *testing.T) {
	r := &Repo{Target: target.Dir(t.TempDir())}
	run := must(r.Begin(t.Context(), cluster, false))
	var segments []Segment
	for size := range 100 {
		segments = append(segments, must(run.Put(t.Context(), make([]byte, size+1))))
	}

	run.Draft.Volumes = []Volume{{ID: 1, Log: must(run.Chain(t.Context(), segments))}}
	check(t, run.Flush())
	// The share depends on the size of the point. This chain makes the point large, and each check drops it as damaged.
	large := Chain{must(run.Put(t.Context(), packJSON(&[]Segment{}))).Ref, 1 << 50}
	check(t, run.Flush())
	reads := map[int64]int{}
	for day := range 30 {
		run.Draft.Volumes = append(run.Draft.Volumes[:1], Volume{ID: 2, Log: large})
		run.Draft.Checked.Time = time.Now().Add(-checkPeriod / 30)
		before := len(reads)
		_, err := run.CheckShare(t.Context(), func(bytes int64) error { reads[bytes]++; return nil })
		if check(t, err); len(reads) > before+25 {
			t.Errorf("day %d reads %d of 100 files", day, len(reads)-before)
		}
	}
	if len(reads) != 100 {
		t.Errorf("%d of 100 files were read", len(reads))
	}
}

func TestAKeyInUTF16(t *testing.T) {
	const text = "0123456789abcdefghijklmnopqrstuv"
	plain := must(ParseKey([]byte(text + "\n")))
	for _, order := range []unicode.Endianness{unicode.LittleEndian, unicode.BigEndian} {
		saved := must(unicode.UTF16(order, unicode.UseBOM).NewEncoder().Bytes([]byte(text + "\r\n")))
		key, misread := must(ParseKey(saved)), newKey(saved).seal(nil, firstFormat, "name", nil)
		if !bytes.Equal(key.id, plain.id) {
			t.Error("UTF-16 gives another key")
		}
		must(key.open("name", bytes.Clone(misread)))
		if order == unicode.LittleEndian { // as PowerShell saves it
			must(plain.open("name", misread))
		}
	}
	random := []byte("\x00\x91\xc7\x32\x8e\x55\x1b\xe4\x7a\xa9\x4c\x60\xb3\x2d\x97\x41\x6e\xc2\x38\x85\x5f\xab\x74\x99\x46\xbd\x63\x8a\x51\xce\x7d\x3b")
	if !bytes.Equal(must(ParseKey(random)).id, newKey(random).id) {
		t.Error("random bytes are taken for UTF-16")
	}
}
